package journal

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// changes are new values, each under the prefix of its tree and its key. A deleted key has nil.
type changes map[string][]byte

const ledgerPrefix, logPrefix, requestPrefix = "e", "l", "r"

// overlay has the changes that are in the redo log, and not yet in the file. It does not change once readers have it.
type overlay struct {
	commit  int // the commit that the changes follow
	changes changes
}

// after returns the changes that a commit lacks. Each commit includes the overlay of the one before it.
func (o *overlay) after(commit int) changes {
	if o == nil || o.commit != commit {
		return nil
	}
	return o.changes
}

// trees are the parts of the journal in a transaction.
type trees struct{ ledger, log, requests tree }

// tree is a bucket of the file with the changes on top of it. Writing to it leaves the file alone.
type tree struct {
	file   boltfile.Tree
	prefix string
	all    changes // the overlay and own
	own    changes // the changes of this transaction
}

func treesOf(tx *bbolt.Tx, all, own changes) trees {
	of := func(name []byte, prefix string) tree { return tree{boltfile.TreeOf(tx, name), prefix, all, own} }
	return trees{of(ledgerTree, ledgerPrefix), of(logTree, logPrefix), of(requestTree, requestPrefix)}
}

// get returns the value of a key, or nil.
func (t tree) get(key []byte) []byte {
	if value, ok := t.all[t.prefix+string(key)]; ok {
		return value
	}
	return t.file.Get(key)
}

// set sets the value of a key, or deletes the key if value is nil.
func (t tree) set(key, value []byte) {
	t.file.CheckChange(key) // the redo log must not take what a damaged page would keep out of the file
	place := t.prefix + string(key)
	t.all[place], t.own[place] = value, value
}

// lastNumber returns the highest number that a delivery in the log has had.
func (t trees) lastNumber() uint64 {
	last := t.log.file.Sequence()
	for place := range t.log.all {
		if key, ok := strings.CutPrefix(place, logPrefix); ok && len(key) == 8 {
			last = max(last, binary.BigEndian.Uint64([]byte(key)))
		}
	}
	return last
}

// order is the sign of bytes.Compare for a key and the one before it in a walk.
type order int

const (
	forwards  order = 1
	backwards order = -1
)

// walk yields the keys and values that follow the key last, which need not exist, or all if last is nil.
func (t tree) walk(o order, last []byte) iter.Seq2[[]byte, []byte] {
	compare := func(a, b []byte) int { return int(o) * bytes.Compare(a, b) }
	return func(yield func(key, value []byte) bool) {
		var changed [][]byte
		for place := range t.all {
			key, isOwn := strings.CutPrefix(place, t.prefix)
			follows := last == nil || compare([]byte(key), last) > 0
			if isOwn && follows {
				changed = append(changed, []byte(key))
			}
		}
		slices.SortFunc(changed, compare)
		c := t.file.Cursor()
		for key, value := o.start(c, last); key != nil || len(changed) > 0; {
			k, v := key, value
			isNext := len(changed) > 0 && compare(changed[0], key) <= 0
			if key == nil || isNext {
				k, v, changed = changed[0], t.get(changed[0]), changed[1:]
			}
			if v != nil && !yield(k, v) {
				return
			}
			if bytes.Equal(k, key) {
				key, value = o.next(c)
			}
		}
	}
}

// start moves to the key that follows last, or to the first one if last is nil.
func (o order) start(c *boltfile.Cursor, last []byte) (key, value []byte) {
	if o == backwards && last == nil {
		return c.Last()
	}
	key, value = c.Seek(last)
	switch {
	case key == nil && o == backwards:
		return c.Last()
	case key == nil:
		return nil, nil
	case o == backwards, bytes.Equal(key, last):
		return o.next(c)
	}
	return key, value
}

func (o order) next(c *boltfile.Cursor) (key, value []byte) {
	if o == backwards {
		return c.Prev()
	}
	return c.Next()
}

// appendFill is how full a page is before bbolt begins another. The log grows only at its end.
const appendFill = 0.95

// writeTo makes the changes in the file.
func (c changes) writeTo(tx *bbolt.Tx) (err error) {
	if len(c) == 0 { // a new file lacks the trees
		return nil
	}
	t := treesOf(tx, c, nil)
	t.log.file.FillPercent, t.requests.file.FillPercent = appendFill, appendFill
	files := map[string]boltfile.Tree{ledgerPrefix: t.ledger.file, logPrefix: t.log.file, requestPrefix: t.requests.file}
	for _, place := range slices.Sorted(maps.Keys(c)) {
		if file, key := files[place[:1]], []byte(place[1:]); c[place] == nil {
			err = file.Delete(key)
		} else {
			err = file.Put(key, c[place])
		}
		if err != nil {
			return err
		}
	}
	if last := t.lastNumber(); last > t.log.file.Sequence() {
		return t.log.file.SetSequence(last)
	}
	return nil
}

// A record of the redo log has these fields for each change.
//
//	length of the prefix and the key, in two bytes
//	length of the value plus one, or 0 for a deleted key, in four bytes
//	the prefix, the key and the value
const changeHeadSize = 2 + 4

// size returns the length of the record.
func (c changes) size() (bytes int) {
	for place, value := range c {
		bytes += changeHeadSize + len(place) + len(value)
	}
	return bytes
}

func (c changes) record() []byte {
	record := make([]byte, 0, c.size())
	for place, value := range c {
		length := 0
		if value != nil {
			length = len(value) + 1
		}
		record = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(record, uint16(len(place))), uint32(length))
		record = append(append(record, place...), value...)
	}
	return record
}

// add adds the changes in a record that has passed its checksums, and keeps its memory.
func (c changes) add(record []byte) {
	for len(record) > 0 {
		placeEnd, length := changeHeadSize+int(binary.BigEndian.Uint16(record)), int(binary.BigEndian.Uint32(record[2:]))
		place := string(record[changeHeadSize:placeEnd])
		c[place], record = nil, record[placeEnd:]
		if length > 0 {
			c[place], record = record[:length-1], record[length-1:]
		}
	}
}
