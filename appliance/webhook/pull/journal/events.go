package journal

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"iter"
	"sync/atomic"
)

// OfEvents is like Oldest for the deliveries with one of these values of Entry.Event. It decodes no others.
func (j *Journal) OfEvents(events iter.Seq[[32]byte]) iter.Seq2[Entry, error] {
	return j.list(direction{has: j.hasEvent(events)})
}

// hasEvent returns a function that reports whether a record is of one of these events.
func (j *Journal) hasEvent(events iter.Seq[[32]byte]) func(key, record []byte) bool {
	wanted, sums := map[string]bool{}, map[uint32]bool{}
	for event := range events {
		text, _ := json.Marshal(event) // cannot fail for an array
		wanted[string(text)], sums[crc32.ChecksumIEEE(text)] = true, true
	}
	s := search{journal: j}
	return func(key, record []byte) bool {
		return sums[s.eventSum(key, record)] && wanted[string(s.event(key, record))]
	}
}

// eventSums caches the checksum of each record's event, so that only a process's first search decrypts the whole log. The
// delivery's number chooses a slot, which has the start of the record's nonce and then the checksum. Each write of a record
// draws a new nonce, so no slot needs clearing, and all journals can share them. They suffice for a full log of the default size.
var eventSums [1 << 19]atomic.Uint64

// eventSum returns the checksum of what event returns.
func (s *search) eventSum(key, record []byte) uint32 {
	if len(key) != 8 || len(record) < headSize+4 {
		return 0
	}
	slot := &eventSums[binary.BigEndian.Uint64(key)%uint64(len(eventSums))]
	nonce := uint64(binary.BigEndian.Uint32(record[headSize:]))
	if cached := slot.Load(); cached>>32 == nonce {
		return uint32(cached)
	}
	sum := crc32.ChecksumIEEE(s.event(key, record))
	if s.text != nil { // otherwise another pairing key may decrypt it
		slot.Store(nonce<<32 | uint64(sum))
	}
	return sum
}
