package journal

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"iter"
	"math"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// A search reads windows of numbers, each in one transaction and forwards, which is several times faster than backwards.
// The first is small, because most searches end there.
const (
	firstWindow = 64
	maxWindow   = 2048
)

// A long search of a journal from OpenReadOnly pauses, so that a process that waits in Open gets the file. bbolt tries the
// lock every 50 milliseconds.
const (
	searchTurn  = lockTimeout / 4
	searchPause = 100 * time.Millisecond
)

// Search is like Newest for the deliveries with a number below before, unless that is 0, and of the hook with a name, unless
// that is "". If troubled is set, it yields only those that wait or have failed. It decodes no others, and none ahead of
// its caller.
func (j *Journal) Search(before uint64, hook string, troubled bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		s := search{journal: j, before: before, window: firstWindow, troubled: troubled, turn: time.Now()}
		if before == 0 {
			s.before = math.MaxUint64
		}
		if hook != "" {
			name, _ := json.Marshal(hook) // cannot fail for a string
			s.member = append([]byte(`"hook":`), name...)
		}
		for s.before > 1 {
			found, err := s.next()
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, f := range slices.Backward(found) {
				e, err := j.unpack(f.key, f.record)
				if !errors.Is(err, errFacts) && (!yield(e, err) || err != nil) {
					return
				}
			}
		}
	}
}

// search is a Search in progress.
type search struct {
	journal  *Journal
	before   uint64 // is the lowest number that has been read
	window   uint64
	troubled bool
	member   []byte    // is the name of the hook as the JSON of an entry has it, or nil
	text     []byte    // is a buffer for that JSON
	turn     time.Time // is the end of the last pause
}

type candidate struct{ key, record []byte }

// next returns the records of the next window that are wanted, the oldest first.
func (s *search) next() (found []candidate, err error) {
	if s.journal.isReadOnly() && time.Since(s.turn) > searchTurn {
		time.Sleep(searchPause)
		s.turn = time.Now()
	}
	recent := s.journal.recentResults()
	err = s.journal.view(func(tx *bbolt.Tx) error {
		c := boltfile.TreeOf(tx, logTree).Cursor()
		top, _ := direction{backwards: true}.start(c, numberKey(s.before))
		if len(top) != 8 {
			s.before = 0
			return nil
		}
		end := binary.BigEndian.Uint64(top) + 1
		s.before, s.window = end-min(end, s.window), min(2*s.window, maxWindow)
		for key, record := c.Seek(numberKey(s.before)); key != nil && bytes.Compare(key, top) <= 0; key, record = c.Next() {
			if record = recent.latest(key, record); s.wants(key, record) {
				found = append(found, candidate{bytes.Clone(key), bytes.Clone(record)})
			}
		}
		return nil
	})
	return found, err
}

// wants finds the hook without decoding the JSON. No text of a sender can look like the member, because its quotes are escaped.
func (s *search) wants(key, record []byte) bool {
	if h := parseHead(record); len(record) < headSize || s.troubled && !h.waits && !h.failed {
		return false
	}
	if s.member == nil {
		return true
	}
	text, err := s.journal.facts.Open(s.text[:0], nil, record[headSize:], key)
	s.text = text
	return err == nil && bytes.Contains(text, s.member)
}
