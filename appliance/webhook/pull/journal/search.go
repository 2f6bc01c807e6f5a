package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"iter"
	"math"
	"slices"
	"time"
)

// A search reads windows of numbers, each in one transaction and forwards, which is several times faster than backwards.
// The first is small, because most searches end there.
const (
	firstWindow = 64
	maxWindow   = 2048
)

// Search is like Newest, with optional filters: numbers below before, the hook's name, and, with troubled, only deliveries
// that wait or have failed. A zero value disables a filter. It decodes only matching entries, one at a time as the caller
// iterates.
func (j *Journal) Search(before uint64, hook string, troubled bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		s := search{journal: j, before: cmp.Or(before, math.MaxUint64), only: func(h head) bool { return !troubled || h.isTroubled() }}
		if hook != "" {
			name, _ := json.Marshal(hook) // cannot fail for a string
			s.member = append([]byte(`"hook":`), name...)
		}
		s.run(func(candidate) bool { return true }, yield)
	}
}

// maxSamples is how many deliveries of one kind Samples yields.
const maxSamples = 10

// Samples yields the newest ten deliveries of each kind that some hooks have, the newest first, and decodes no others. Kinds
// differ in the method, the type of event, and in being a test, a challenge, a failure or skipped. It may also yield some of other hooks.
func (j *Journal) Samples(hookHashes []string) iter.Seq2[Entry, error] {
	hooks := map[uint32]bool{}
	for _, hash := range hookHashes {
		hooks[hookNumber(hash)] = true
	}
	return func(yield func(Entry, error) bool) {
		s, counts := search{journal: j, before: math.MaxUint64, only: func(h head) bool { return hooks[h.hook] }}, map[kind]int{}
		s.run(func(c candidate) bool {
			k := kindOf(parseHead(c.record), s.decrypt(c.key, c.record))
			counts[k]++
			return counts[k] <= maxSamples
		}, yield)
	}
}

type kind struct {
	hook              uint32
	method, eventType string
	trial, challenge  bool
	failed, skipped   bool
}

// kindOf classifies an entry by scanning its JSON, without decoding it. It ignores the type of a failure, which a stranger
// may have chosen.
func kindOf(h head, text []byte) kind {
	value := func(start string) string {
		_, rest, _ := bytes.Cut(text, []byte(start))
		value, _, _ := bytes.Cut(rest, []byte(`"`))
		return string(value)
	}
	k := kind{hook: h.hook, method: value(`method":"`), trial: value(`trial":"`) != "", failed: h.failed, skipped: value(`withheld":"`) == string(Skipped)}
	k.challenge = bytes.Contains(text, []byte(`challenge":true`))
	if !h.failed {
		k.eventType = value(`type":"`)
	}
	return k
}

// run yields the entries that the search wants, and that keep then accepts.
func (s *search) run(keep func(candidate) bool, yield func(Entry, error) bool) {
	s.window, s.resumed = firstWindow, time.Now()
	for s.before > 1 {
		found, err := s.next()
		if err != nil {
			yield(Entry{}, err)
			return
		}
		for _, f := range slices.Backward(found) {
			if !keep(f) {
				continue
			}
			e, err := s.journal.unpack(f.key, f.record)
			if !errors.Is(err, errRecord) && (!yield(e, err) || err != nil) {
				return
			}
		}
	}
}

// search is a Search in progress.
type search struct {
	journal *Journal
	before  uint64 // the lowest number that has been read
	window  uint64
	only    func(head) bool
	member  []byte    // the name of the hook as the JSON of an entry has it, or nil
	text    []byte    // a buffer for that JSON
	resumed time.Time // the end of the last pause
}

type candidate struct{ key, record []byte }

// next returns the records of the next window that are wanted, the oldest first.
func (s *search) next() (found []candidate, err error) {
	s.resumed = s.journal.giveWay(s.resumed)
	err = s.journal.view(func(t trees) error {
		var top []byte
		for top = range t.log.walk(backwards, numberKey(s.before)) {
			break
		}
		if len(top) != 8 {
			s.before = 0
			return nil
		}
		end := binary.BigEndian.Uint64(top) + 1
		s.before, s.window = end-min(end, s.window), min(2*s.window, maxWindow)
		for key, record := range t.log.walk(forwards, numberKey(max(s.before, 1)-1)) {
			if bytes.Compare(key, top) > 0 {
				break
			}
			if s.wants(key, record) {
				found = append(found, candidate{bytes.Clone(key), bytes.Clone(record)})
			}
		}
		return nil
	})
	return found, err
}

// wants reports whether a record matches the search. It finds the hook's name by substring, without decoding the JSON. A
// sender's text cannot fake a match, because its quotes are escaped.
func (s *search) wants(key, record []byte) bool {
	if len(record) < headSize || !s.only(parseHead(record)) {
		return false
	}
	return s.member == nil || bytes.Contains(s.decrypt(key, record), s.member)
}

// decrypt returns the JSON in a record, or nil if it cannot be decrypted. The result is valid until the next call.
func (s *search) decrypt(key, record []byte) []byte {
	s.text, _ = s.journal.cipher.Open(s.text[:0], nil, record[headSize:], key)
	return s.text
}

// event returns the JSON of Entry.Event in a record, which is empty if it has none. The result is valid until the next call.
func (s *search) event(key, record []byte) []byte {
	if len(record) < headSize {
		return nil
	}
	_, rest, _ := bytes.Cut(s.decrypt(key, record), []byte(`,"event":`))
	return rest[:bytes.IndexByte(rest, ']')+1]
}

// hasState reports whether a target has a state, in the record that was decrypted last.
func (s *search) hasState(state State) bool {
	return bytes.Contains(s.text, []byte(`"state":"`+state+`"`))
}
