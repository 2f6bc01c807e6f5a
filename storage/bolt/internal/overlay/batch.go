package overlay

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// Batch makes a new Layer of an earlier one, which stays as it is. It keeps none of the arguments of its methods.
type Batch struct {
	self    *identity
	top     *Layer
	changes []byte
}

// identity stands for a batch in its layers, which outlive it. It is not empty, so that each has another address.
type identity struct{ _ byte }

// Begin begins a batch on top of earlier changes, which may be nil.
func Begin(top *Layer) *Batch { return &Batch{self: new(identity), top: top} }

// Top returns all changes so far, including the earlier ones.
func (b *Batch) Top() *Layer { return b.top }

// Record returns the changes of this batch for Replay. It is empty if there are none.
func (b *Batch) Record() []byte { return b.changes }

// A change in a record is an op, the length of the path, and then the names, the key and the value, each after its length.
type op byte

const (
	opPut op = 1 + iota
	opRemove
	opCreate
	opSequence
)

// Put sets the value of a key.
func (b *Batch) Put(p Path, key, value []byte) { b.change(opPut, p, key, value) }

// Create puts an empty bucket at a key.
func (b *Batch) Create(p Path, key []byte) { b.change(opCreate, p, key, nil) }

// SetSequence sets the sequence of a bucket.
func (b *Batch) SetSequence(p Path, n uint64) {
	b.change(opSequence, p, nil, binary.BigEndian.AppendUint64(nil, n))
}

// Remove removes a value or a bucket. isBelow says whether the key exists without the changes. If not, no item stays.
func (b *Batch) Remove(p Path, key []byte, isBelow bool) {
	l := b.change(opRemove, p, key, nil)
	if !isBelow {
		i, _ := l.Search(key)
		l.items = slices.Delete(l.items, i, i+1)
	}
}

func (b *Batch) change(o op, p Path, key, value []byte) *Layer {
	b.changes = append(b.changes, byte(o), byte(len(p)))
	for _, name := range p {
		b.appendField(name)
	}
	b.appendField(key)
	b.appendField(value)

	l := b.open(p)
	switch o {
	case opPut:
		l.set(&Item{Key: bytes.Clone(key), Value: append([]byte{}, value...)})
	case opRemove:
		l.set(&Item{Key: bytes.Clone(key)})
	case opCreate:
		l.set(&Item{Key: bytes.Clone(key), Inner: &Layer{isNew: true, batch: b.self}})
	case opSequence:
		l.sequence, l.hasSequence = binary.BigEndian.Uint64(value), true
	}
	return l
}

func (b *Batch) appendField(field []byte) {
	b.changes = append(binary.AppendUvarint(b.changes, uint64(len(field))), field...)
}

// open returns the layer of a bucket. It first copies those on the way that belong to an earlier batch.
func (b *Batch) open(p Path) *Layer {
	b.top = b.own(b.top)
	l := b.top
	for _, name := range p {
		var before *Layer
		if item := l.Find(name); item != nil {
			before = item.Inner
		}
		inner := b.own(before)
		if inner != before {
			l.set(&Item{Key: bytes.Clone(name), Inner: inner})
		}
		l = inner
	}
	return l
}

func (b *Batch) own(l *Layer) *Layer {
	const spare = 8 // items that most batches add at most
	switch {
	case l == nil:
		return &Layer{batch: b.self}
	case l.batch == b.self:
		return l
	}
	own := *l
	own.items, own.batch = append(make([]*Item, 0, len(l.items)+spare), l.items...), b.self
	return &own
}

var errRecord = errors.New("a record of changes cannot be read")

// Replay returns the changes of records in their order. After an error it has those that could be read.
func Replay(records [][]byte) (top *Layer, err error) {
	b := Begin(nil)
	for _, record := range records {
		for ok := true; ok && len(record) > 0; {
			if record, ok = b.replayOne(record); !ok {
				err = errRecord
			}
		}
	}
	return b.top, err
}

// maxPath is more than any bucket of a store is deep.
const maxPath = 8

func (b *Batch) replayOne(record []byte) (rest []byte, ok bool) {
	if len(record) < 2 || record[1] > maxPath {
		return nil, false
	}
	o, depth, rest := op(record[0]), int(record[1]), record[2:]
	fields := make([][]byte, depth+2)
	for i := range fields {
		n, width := binary.Uvarint(rest)
		if width <= 0 || n > uint64(len(rest)-width) {
			return nil, false
		}
		fields[i], rest = rest[width:][:n], rest[width:][n:]
	}
	key, value := fields[depth], fields[depth+1]
	isOfKey := o >= opPut && o <= opCreate && len(key) > 0
	isSequence := o == opSequence && len(value) == 8
	if !isOfKey && !isSequence {
		return nil, false
	}
	b.change(o, fields[:depth], key, value)
	return rest, true
}
