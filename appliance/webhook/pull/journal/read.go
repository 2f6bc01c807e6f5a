package journal

import (
	"bytes"
	"errors"
	"iter"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// Find returns the delivery with a number. It returns ErrNotFound if the log does not have it any more, or if it was
// encrypted with another pairing key.
func (j *Journal) Find(number uint64) (e Entry, err error) {
	key, recent := numberKey(number), j.recentResults()
	err = j.view(func(tx *bbolt.Tx) error {
		e, err = j.unpack(key, recent.latest(key, boltfile.TreeOf(tx, logTree).Get(key)))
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
	err = j.view(func(tx *bbolt.Tx) error {
		sealed = bytes.Clone(boltfile.TreeOf(tx, requestTree).Get(numberKey(number)))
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
func (j *Journal) Newest() iter.Seq2[Entry, error] { return j.list(direction{backwards: true}) }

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
	backwards bool
	only      func(head) bool               // nil means all
	has       func(key, record []byte) bool // like only, for what the head does not tell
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

// page returns the entries that follow the key last, and the key of the last one that it looked
// at. That is nil at the end of the log.
func (j *Journal) page(d direction, last []byte) (page []Entry, _ []byte, err error) {
	recent := j.recentResults()
	err = j.view(func(tx *bbolt.Tx) error {
		c := boltfile.TreeOf(tx, logTree).Cursor()
		key, record := d.start(c, last)
		for left := maxWindow; key != nil && len(page) < pageEntries && left > 0; key, record = d.next(c) {
			left--
			last, record = append(last[:0], key...), recent.latest(key, record)
			if (d.only != nil && !d.only(parseHead(record))) || (d.has != nil && !d.has(key, record)) {
				continue
			}
			e, err := j.unpack(key, record)
			if err == nil {
				page = append(page, e)
			} else if !errors.Is(err, errRecord) {
				return err
			}
		}
		if key == nil {
			last = nil
		}
		return nil
	})
	return page, last, err
}

// start returns the entry that follows the key last, which may have been removed. It returns
// the first entry if last is nil.
func (d direction) start(c *boltfile.Cursor, last []byte) (key, record []byte) {
	if last == nil {
		last = numberKey(0)
		if d.backwards {
			return c.Last()
		}
	}
	key, record = c.Seek(last)
	switch {
	case d.backwards && key == nil:
		return c.Last()
	case d.backwards, bytes.Equal(key, last):
		return d.next(c)
	}
	return key, record
}

func (d direction) next(c *boltfile.Cursor) (key, record []byte) {
	if d.backwards {
		return c.Prev()
	}
	return c.Next()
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
