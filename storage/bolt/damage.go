package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// damages remembers what was found damaged since the start, so that it is logged once and not at each fetch.
type damages struct {
	mu    sync.Mutex // guards the fields below
	check int        // number of the last check: see Store.Check
	found map[string]foundDamage
}

type foundDamage struct {
	cause string
	check int // the number of the last check that has found it
}

// maxDamages limits the memory of damages, and how much they fill the log.
const maxDamages = 1000

// add logs a damage unless it is known. The name identifies what is damaged.
func (d *damages) add(log *slog.Logger, name string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, known := d.found[name]
	if !known && len(d.found) == maxDamages {
		return
	}
	if d.found == nil {
		d.found = map[string]foundDamage{}
	}
	d.found[name] = foundDamage{err.Error(), d.check}
	if known {
		return
	}
	log.Error("some of the mail is damaged; run holdmail check", "what", name, "cause", err)
}

func (d *damages) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.found)
}

func (s *Store) damaged(name string, err error) { s.damages.add(s.opts.Log, name, err) }

// keyBehind returns the first key behind the page that has the place of key, or nil at the end of t. It is always
// greater than key, so a loop over damaged pages ends.
func (s *Store) keyBehind(t tree, key []byte) []byte {
	space := s.writer.space
	behind := pages.Open(space.File(), space.Size()).Behind(pages.At(t.Root()), key)
	if bytes.Compare(behind, key) <= 0 {
		return nil
	}
	return behind
}

// removeBody frees the pages of a record's body. If a damaged page leads to the pages of other mail, that mail would be
// lost, so removeBody reads the body first, and leaves it in the file unless it is the one that was deposited.
func (l *recordLog) removeBody(key []byte, r format.Record) error {
	if err := l.checkBodyBucket(key, r); err != nil {
		l.store.damaged(fmt.Sprintf("the body of removed record %x, which stays in the file", key), err)
		return nil
	}
	return l.records.DeleteBucket(format.BodyKey(key))
}

// checkBodyBucket returns an error if a body in a bucket of its own is damaged.
func (l *recordLog) checkBodyBucket(key []byte, r format.Record) (err error) {
	defer guard.Recover(&err)
	body := l.records.Bucket(format.BodyKey(key))
	if !body.Exists() {
		return format.ErrNoBody
	}
	check, size := format.BodyCheck{Record: r}, 0
	err = body.ForEach(func(k, v []byte) error {
		if v == nil {
			return format.ErrBody // a bucket, with pages of other mail
		}
		if bytes.Equal(k, format.SharersKey) {
			return nil
		}
		size += len(v)
		return check.Add(v)
	})
	if err == nil && size != int(r.Size) {
		err = format.ErrBody
	}
	return errors.Join(err, check.Err())
}

// commitDespiteDamage commits the overlay, and then each task by itself, after bbolt could not read a page that their common
// commit needed. Nothing was written. Only the tasks that need the page themselves fail.
func (w *writer) commitDespiteDamage(tasks []*task) {
	if err := w.leaveRedo(); err != nil && !isNoSpace(err) {
		w.fail(tasks, err)
		return
	}
	for _, t := range tasks {
		if broken := w.broken.Load(); broken != nil {
			t.answer(broken.err)
			continue
		}
		results := make([]error, 1)
		failed, err := w.tryDespiteDamage(t, results)
		switch {
		case err == nil:
			t.answer(results[0])
		case errors.Is(err, guard.ErrPage):
			w.store.damaged("a page that a change needs", err)
			t.answer(err)
		case isNoSpace(err):
			t.answer(w.noSpaceError(t))
		case failed >= 0:
			t.answer(err)
		default:
			w.failWrite([]*task{t}, results, err)
		}
	}
}

// tryDespiteDamage leaves expired mail in the file if its removal needs a damaged page.
func (w *writer) tryDespiteDamage(t *task, results []error) (failed int, err error) {
	failed, err = w.tryCommit([]*task{t}, results)
	if !errors.Is(err, guard.ErrPage) || w.store.keepExpired {
		return failed, err
	}
	w.store.keepExpired = true
	if failed, err = w.tryCommit([]*task{t}, results); errors.Is(err, guard.ErrPage) {
		w.store.keepExpired = false // it was not the reason
	} else {
		w.store.damaged("a page beside expired mail, which therefore stays", guard.ErrPage)
	}
	return failed, err
}

// beginCheck begins a check that finds all damage anew.
func (d *damages) beginCheck() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.check++
}

// endCheck forgets what the check has not found again, and returns the rest.
func (d *damages) endCheck() (found []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, f := range d.found {
		if f.check != d.check {
			delete(d.found, name)
			continue
		}
		found = append(found, name+": "+f.cause)
	}
	slices.Sort(found)
	return found
}
