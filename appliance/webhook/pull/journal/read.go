package journal

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"time"
)

// Find returns the delivery with a number. It returns ErrNotFound if the log does not have it any more, or if it was
// encrypted with another pairing key.
func (j *Journal) Find(number uint64) (e Entry, err error) {
	key := numberKey(number)
	err = j.view(func(t trees) error {
		e, err = j.unpack(key, t.log.get(key))
		if err != nil {
			return ErrNotFound
		}
		return nil
	})
	return e, err
}

// Sealed returns the request of a delivery as the relay sealed it: for the pairing key, and
// bound to the ID and the time Received of its Entry. It returns ErrNotFound if the log does not
// have it any more.
func (j *Journal) Sealed(number uint64) (sealed []byte, err error) {
	err = j.view(func(t trees) error {
		sealed = bytes.Clone(t.requests.get(numberKey(number)))
		if sealed == nil {
			return ErrNotFound
		}
		return nil
	})
	return sealed, err
}

// pageEntries is how many entries are read in one transaction. The file cannot grow meanwhile.
const pageEntries = 100

// Oldest yields the deliveries in the log in the order in which they came. It leaves out the deliveries of another
// pairing key, and ends after an error. No transaction is open while the caller uses an entry.
func (j *Journal) Oldest() iter.Seq2[Entry, error] { return j.list(direction{}) }

// Newest is like Oldest in the opposite order.
func (j *Journal) Newest() iter.Seq2[Entry, error] { return j.list(direction{order: backwards}) }

// Waiting is like Oldest for the deliveries that wait for a target.
func (j *Journal) Waiting() iter.Seq2[Entry, error] {
	return j.list(direction{only: func(h head) bool { return h.waits }})
}

// OfHook is like Oldest for the deliveries of the hook with a hash.
func (j *Journal) OfHook(hookHash string) iter.Seq2[Entry, error] {
	number, s, member := hookNumber(hookHash), search{journal: j}, []byte(`"hookHash":"`+hookHash+`"`)
	return j.list(direction{
		only: func(h head) bool { return h.hook == number },
		has: func(key, record []byte) bool {
			return len(record) >= headSize && bytes.Contains(s.decrypt(key, record), member)
		},
	})
}

// Troubled is like Oldest for the deliveries that wait or have failed.
func (j *Journal) Troubled() iter.Seq2[Entry, error] { return j.list(direction{only: head.isTroubled}) }

func (h head) isTroubled() bool { return h.waits || h.failed }

// direction says which entries to read in which order.
type direction struct {
	order order                         // 0 means forwards
	only  func(head) bool               // nil means all
	has   func(key, record []byte) bool // like only, for what the head does not tell
}

func (j *Journal) list(d direction) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		resumed := time.Now()
		for last, more := []byte(nil), true; more; {
			resumed = j.giveWay(resumed)
			var page []Entry
			var err error
			page, last, err = j.page(d, last)
			for _, e := range page {
				if !yield(e, nil) {
					return
				}
			}
			if err != nil {
				yield(Entry{}, err)
			}
			more = last != nil && err == nil
		}
	}
}

// page returns the entries that follow the key after, and the key of the last one that it looked
// at. That is nil at the end of the log.
func (j *Journal) page(d direction, after []byte) (page []Entry, last []byte, err error) {
	err = j.view(func(t trees) error {
		left := maxWindow
		for key, record := range t.log.walk(cmp.Or(d.order, forwards), after) {
			if d.wants(key, record) {
				e, err := j.unpack(key, record)
				if err == nil {
					page = append(page, e)
				} else if !errors.Is(err, errRecord) {
					return err
				}
			}
			left--
			if len(page) == pageEntries || left == 0 {
				last = bytes.Clone(key)
				break
			}
		}
		return nil
	})
	return page, last, err
}

func (d direction) wants(key, record []byte) bool {
	if d.only != nil && !d.only(parseHead(record)) {
		return false
	}
	return d.has == nil || d.has(key, record)
}

// A long list or search of a journal from OpenReadOnly pauses, so that a process that waits in Open gets the file. bbolt tries the
// lock every 50 milliseconds.
const (
	searchTurn  = lockTimeout / 4
	searchPause = 100 * time.Millisecond
)

// giveWay sleeps for searchPause if a read-only scan has run for searchTurn since resumed. It returns when the scan last resumed.
func (j *Journal) giveWay(resumed time.Time) time.Time {
	if !j.isReadOnly() || time.Since(resumed) <= searchTurn {
		return resumed
	}
	time.Sleep(searchPause)
	return time.Now()
}
