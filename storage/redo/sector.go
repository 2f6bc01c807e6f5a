package redo

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"hash"
)

// A sector begins with magic and a head, and ends with a checksum of all before it. A part of a record is in between.
// So no content can take the place of a head.
const (
	sectorBytes  = 512
	blockSectors = BlockBytes / sectorBytes

	magic     = "\x00log"
	headBytes = len(magic) + len(ID{}) + 2 + 2 + 8 + 2 + 4
	sumBytes  = 8
	partBytes = sectorBytes - headBytes - sumBytes
)

// head says where a sector belongs.
type head struct {
	log     ID
	sectors int // the length of the log
	index   int // the place of this sector in it
	record  record
}

// record is what all sectors of one record say about it. It is zero in a sector that has never had one.
type record struct {
	commit uint64 // the commit that it follows
	first  int    // the index of its first sector
	bytes  int
}

// end returns the index of the first sector behind the last block of the record.
func (r record) end() int {
	const perBlock = blockSectors * partBytes
	return r.first + (r.bytes+perBlock-1)/perBlock*blockSectors
}

func (h head) put(sector []byte) {
	b := append(append(sector[:0], magic...), h.log[:]...)
	b = binary.BigEndian.AppendUint16(b, uint16(h.sectors))
	b = binary.BigEndian.AppendUint16(b, uint16(h.index))
	b = binary.BigEndian.AppendUint64(b, h.record.commit)
	b = binary.BigEndian.AppendUint16(b, uint16(h.record.first))
	binary.BigEndian.AppendUint32(b, uint32(h.record.bytes))
}

// parseHead returns the head of a sector; ok is false if no log can have it.
func parseHead(sector []byte) (h head, ok bool) {
	b, ok := bytes.CutPrefix(sector, []byte(magic))
	if !ok {
		return h, false
	}
	b = b[copy(h.log[:], b):]
	short := func(at int) int { return int(binary.BigEndian.Uint16(b[at:])) }
	h.sectors, h.index = short(0), short(2)
	h.record = record{binary.BigEndian.Uint64(b[4:]), short(12), int(min(binary.BigEndian.Uint32(b[14:]), Size))}
	r := h.record
	isInRecord := r.first%blockSectors == 0 && r.first <= h.index && h.index < r.end() && r.end() <= h.sectors
	isInLog := h.index < h.sectors && h.sectors <= Size/sectorBytes && h.sectors%blockSectors == 0
	return h, isInLog && (isInRecord || r == record{})
}

// summer computes the checksums of sectors. Nobody can do that without the secret.
type summer struct {
	mac hash.Hash
	buf []byte
}

func newSummer(secret []byte) *summer {
	return &summer{mac: hmac.New(sha256.New, append([]byte(magic), secret...))}
}

// of returns the checksum that a sector must end with. It is valid until the next call.
func (s *summer) of(sector []byte) []byte {
	s.mac.Reset()
	s.mac.Write(sector[:sectorBytes-sumBytes])
	s.buf = s.mac.Sum(s.buf[:0])
	return s.buf[:sumBytes]
}

func (s *summer) seal(sector []byte) { copy(sector[sectorBytes-sumBytes:], s.of(sector)) }

func (s *summer) isRight(sector []byte) bool {
	return hmac.Equal(sector[sectorBytes-sumBytes:], s.of(sector))
}
