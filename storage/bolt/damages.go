package bolt

import (
	"bytes"
	"log/slog"
	"sync"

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
	check int // that has found it last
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
	behind := pages.Open(space.File(), space.Size()).Behind(pages.At(pages.ID(t.Root())), key)
	if bytes.Compare(behind, key) <= 0 {
		return nil
	}
	return behind
}
