package file

import (
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
)

// Damages remembers what was found damaged since the start, so that it is logged once and not at each use. While it
// has any, each batch is a commit.
type Damages struct {
	log *slog.Logger

	mu    sync.Mutex // guards the fields below
	check int        // number of the last check
	found map[string]foundDamage
}

type foundDamage struct {
	cause string
	check int // the number of the last check that has found it
}

// maxDamages limits the memory of Damages, and how much they fill the log.
const maxDamages = 1000

// Add logs a damage unless it is known. The name identifies what is damaged.
func (d *Damages) Add(name string, err error) {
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
	d.log.Error("some of the mail is damaged; run holdmail check", "what", name, "cause", err)
}

// Count returns the number of known damages.
func (d *Damages) Count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.found)
}

// BeginCheck begins a check that finds all damage anew.
func (d *Damages) BeginCheck() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.check++
}

// EndCheck forgets what the check has not found again, and returns the rest.
func (d *Damages) EndCheck() (found []string) {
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
			w.file.Damages.Add("a page that a change needs", err)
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

// tryDespiteDamage turns the upkeep of the tables off if only that needs a damaged page.
func (w *writer) tryDespiteDamage(t *task, results []error) (failed int, err error) {
	failed, err = w.tryCommit([]*task{t}, results)
	if !errors.Is(err, guard.ErrPage) || w.noUpkeep {
		return failed, err
	}
	w.noUpkeep = true
	if failed, err = w.tryCommit([]*task{t}, results); errors.Is(err, guard.ErrPage) {
		w.noUpkeep = false // it was not the reason
	} else {
		w.file.Damages.Add("a page beside expired mail, which therefore stays", guard.ErrPage)
	}
	return failed, err
}
