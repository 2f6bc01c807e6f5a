package ids

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"sync/atomic"
)

// Delivery is the id of a delivery: a sequence number and eight random bytes. After a
// crash a sequence number may be used again, if its delivery was never kept. The random
// bytes make even such ids different. That matters because the home computer drops a
// delivery if it has seen its id before.
type Delivery [16]byte

// Sequence returns the sequence number, from 1.
func (d Delivery) Sequence() uint64 { return binary.BigEndian.Uint64(d[:]) }

// String returns the id as 32 hex digits, which sort like the ids.
func (d Delivery) String() string { return hex.EncodeToString(d[:]) }

// ParseDelivery parses the result of String; ok is false for any other text.
func ParseDelivery(text string) (d Delivery, ok bool) {
	if len(text) != hex.EncodedLen(len(d)) {
		return Delivery{}, false
	}
	_, err := hex.Decode(d[:], []byte(text))
	return d, err == nil && d.String() == text && 0 < d.Sequence() && d.Sequence() <= Last
}

// Deliveries makes the ids of one store's deliveries. It is safe for concurrent use. The
// zero value begins with sequence number 1.
type Deliveries struct{ last atomic.Uint64 }

// Begin makes the first id follow the sequence number last. Call it before Next.
func (d *Deliveries) Begin(last uint64) { d.last.Store(last) }

// Pass makes the next id follow the sequence number, unless it does so already.
func (d *Deliveries) Pass(sequence uint64) {
	for last := d.Last(); last < sequence && !d.last.CompareAndSwap(last, sequence); {
		last = d.Last()
	}
}

// Next returns a new id, which sorts after all earlier ones.
func (d *Deliveries) Next() (id Delivery) {
	binary.BigEndian.PutUint64(id[:], d.last.Add(1))
	rand.Read(id[8:]) // never fails
	return id
}

// Last returns the sequence number of the newest id.
func (d *Deliveries) Last() uint64 { return d.last.Load() }

// Reserved parses an id; ok is false if Next cannot have returned it.
func (d *Deliveries) Reserved(text string) (id Delivery, ok bool) {
	id, ok = ParseDelivery(text)
	return id, ok && id.Sequence() <= d.Last()
}
