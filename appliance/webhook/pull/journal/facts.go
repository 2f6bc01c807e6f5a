package journal

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// A record in the log has the facts about a delivery: a head that can be read without the key,
// and then the encrypted entry.
//
//	1 if the delivery waits, 2 if a target refused it or it was set aside, or 0
//	time of arrival, in Unix milliseconds
//	bytes that the delivery takes in the log
//	number of the hook
const headSize = 1 + 8 + 8 + 4

const (
	recordBytes = 600 // that a usual record takes; the log counts them for each delivery
	maxText     = 300 // bytes of a path, an error or an answer
)

var errFacts = errors.New("the key is another one, or the record is damaged")

type head struct {
	waits, failed bool
	arrived       time.Time
	bytes         int64
	hook          uint32
}

// headOf returns the head of an entry that takes so many bytes in the log.
func headOf(e *Entry, bytes int64) head {
	return head{waits: e.Waits(), failed: !e.Waits() && e.Failed(), arrived: e.Arrived, bytes: bytes, hook: hookNumber(e.HookHash)}
}

func parseHead(record []byte) (h head) {
	if len(record) < headSize {
		return h
	}
	h.waits, h.failed = record[0] == 1, record[0] == 2
	h.arrived = time.UnixMilli(int64(binary.BigEndian.Uint64(record[1:])))
	h.bytes = int64(binary.BigEndian.Uint64(record[9:]))
	h.hook = binary.BigEndian.Uint32(record[17:])
	return h
}

// text returns the head as it is in the record.
func (h head) text() []byte {
	state := byte(0)
	if h.waits {
		state = 1
	} else if h.failed {
		state = 2
	}
	text := binary.BigEndian.AppendUint64([]byte{state}, uint64(h.arrived.UnixMilli()))
	text = binary.BigEndian.AppendUint64(text, uint64(h.bytes))
	return binary.BigEndian.AppendUint32(text, h.hook)
}

// newFacts returns the cipher for the facts, with a key that follows from the pairing key.
func newFacts(key seal.Key) (cipher.AEAD, error) {
	secret, err := key.Derive("holdmail/journal/v1")
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// storedEntry is an entry as its record has it.
type storedEntry struct {
	Entry
	Targets []storedTarget `json:"targets"`
}

// storedTarget has the state Repeat in the place of Skipped, Superseded and Dropped. The releases up to e30bfcc2 lack
// these, and would hand such a delivery over in a replay.
type storedTarget struct {
	Target
	Withheld State  `json:"withheld,omitempty"` // is the real state
	Stderr   []byte `json:"stderr,omitempty"`   // is base64, so that its size does not depend on its characters
}

func store(t Target) storedTarget {
	s := storedTarget{Target: t, Stderr: []byte(t.Stderr)}
	if t.State == Skipped || t.State == Superseded || t.State == Dropped {
		s.State, s.Withheld = Repeat, t.State
	}
	return s
}

func (s storedTarget) target() Target {
	t := s.Target
	t.State, t.Stderr = cmp.Or(s.Withheld, s.State), string(s.Stderr)
	return t
}

// pack returns the record of an entry. The number binds it to its place in the log.
func (j *Journal) pack(e *Entry, number []byte, h head) ([]byte, error) {
	short := storedEntry{Entry: *e, Targets: make([]storedTarget, len(e.Targets))}
	short.Path, short.Type = shorten(e.Path), shorten(e.Type)
	for i, t := range e.Targets {
		t.Error, t.Answer = shorten(t.Error), shorten(t.Answer)
		short.Targets[i] = store(t)
	}
	text, err := json.Marshal(short)
	if err != nil {
		return nil, err
	}
	return j.facts.Seal(h.text(), nil, text, number), nil
}

// unpack returns the entry in a record.
func (j *Journal) unpack(number, record []byte) (e Entry, err error) {
	if len(record) < headSize {
		return e, errFacts
	}
	text, err := j.facts.Open(nil, nil, record[headSize:], number)
	if err != nil {
		return e, errFacts
	}
	var stored storedEntry
	if err := json.Unmarshal(text, &stored); err != nil {
		return e, fmt.Errorf("reading a record of the log: %w", err)
	}
	e = stored.Entry
	e.Targets = make([]Target, len(stored.Targets))
	for i, t := range stored.Targets {
		e.Targets[i] = t.target()
	}
	e.Number, e.LogBytes = binary.BigEndian.Uint64(number), parseHead(record).bytes
	return e, nil
}

func shorten(text string) string {
	if len(text) > maxText {
		return text[:maxText]
	}
	return text
}
