package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"time"
)

// Release 13 and earlier ones leave a file of results after a crash. It has frames that each begin a block, and those of
// earlier commits may follow.
//
//	SHA-256 of the JSON
//	length of the JSON, in four bytes
//	a list of results, as JSON
const (
	resultsSuffix = "-results" // follows the name of the journal
	frameHeadSize = sha256.Size + 4
	frameBlock    = 4096
)

// result is a newer record of a delivery in the log.
type result struct {
	Number uint64    `json:"number"`
	Saved  time.Time `json:"saved"`
	Record []byte    `json:"record"`
	// Replaces is the SHA-256 of the record in the log. No two records are equal, so a result has no effect once it
	// is committed, or on another journal.
	Replaces []byte `json:"replaces"`
}

// readResults writes the results into t, up to the first frame that is not whole, and renews their entries in the ledger.
func (j *Journal) readResults(t trees) error {
	rest, err := os.ReadFile(j.path + resultsSuffix)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	uncounted := ledger{shares: shares{}} // Open counts later
	for saved, size := parseFrame(rest); size > 0; saved, size = parseFrame(rest) {
		rest = rest[min(size, len(rest)):]
		for _, r := range saved {
			key := numberKey(r.Number)
			if !isHashOf(r.Replaces, t.log.file.Get(key)) {
				continue
			}
			t.log.set(key, r.Record)
			if e, err := j.unpack(key, r.Record); err == nil { // otherwise it belongs to another pairing key
				uncounted.record(t.ledger, &e, &e, r.Saved)
			}
		}
	}
	return err
}

// parseFrame returns the results of the frame at the start of b, and its size. That is 0 if the frame is not whole.
func parseFrame(b []byte) (saved []result, size int) {
	if len(b) < frameHeadSize {
		return nil, 0
	}
	length, text := binary.BigEndian.Uint32(b[sha256.Size:]), b[frameHeadSize:]
	if int64(length) > int64(len(text)) || !isHashOf(b[:sha256.Size], text[:length]) || json.Unmarshal(text[:length], &saved) != nil {
		return nil, 0
	}
	return saved, (frameHeadSize + int(length) + frameBlock - 1) / frameBlock * frameBlock
}

func isHashOf(hash, text []byte) bool {
	sum := sha256.Sum256(text)
	return bytes.Equal(hash, sum[:])
}
