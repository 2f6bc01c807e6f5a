package journal

import (
	"bytes"
	"errors"
	"iter"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// pageEntries is how many entries are read in one transaction. The file cannot grow meanwhile.
const pageEntries = 100

// Oldest yields the deliveries in the log in the order in which they came. It leaves out the deliveries of another
// pairing key, and ends after an error. No transaction is open while the caller uses an entry.
func (j *Journal) Oldest() iter.Seq2[Entry, error] { return j.list(direction{}) }

// Newest is like Oldest in the opposite order.
func (j *Journal) Newest() iter.Seq2[Entry, error] { return j.list(direction{backwards: true}) }

// Waiting is like Oldest for the deliveries that wait for a target.
func (j *Journal) Waiting() iter.Seq2[Entry, error] { return j.list(direction{onlyWaiting: true}) }

// direction says which entries to read in which order.
type direction struct{ backwards, onlyWaiting bool }

func (j *Journal) list(d direction) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for last, more := []byte(nil), true; more; {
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
		for ; key != nil && len(page) < pageEntries; key, record = d.next(c) {
			last, record = bytes.Clone(key), recent.latest(key, record)
			if d.onlyWaiting && !parseHead(record).waits {
				continue
			}
			e, err := j.unpack(key, record)
			if err == nil {
				page = append(page, e)
			} else if !errors.Is(err, errFacts) {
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
