package bolt

import (
	"context"
	"strconv"
	"sync"

	"github.com/holdmail/holdmail/storage"
)

// maxNoteChanges is how many changes to notes a store remembers.
const maxNoteChanges = 1024

// noteChange is the replacement or the removal of a note.
type noteChange struct {
	sequence uint64
	removed  bool
}

// noteChanges has the last changes to notes that were committed. It is safe for concurrent use.
type noteChanges struct {
	mu    sync.Mutex   // guards the rest
	count uint64       // since the store was opened
	last  []noteChange // a ring
}

func (c *noteChanges) add(change noteChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.last) < maxNoteChanges {
		c.last = append(c.last, change)
	} else {
		c.last[c.count%maxNoteChanges] = change
	}
	c.count++
}

// since returns the changes after a version, and the version now; ok is false if it does not have them all.
func (c *noteChanges) since(version string) (changes []noteChange, now string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	from, err := strconv.ParseUint(version, 10, 64)
	ok = err == nil && from <= c.count && c.count-from <= maxNoteChanges
	for i := from; ok && i < c.count; i++ {
		changes = append(changes, c.last[i%maxNoteChanges])
	}
	return changes, strconv.FormatUint(c.count, 10), ok
}

// NoteChanges returns what has happened to the notes since a version that it has returned for this open store. It knows
// the last 1024 changes, and does not read the file.
func (m *Mailbox) NoteChanges(_ context.Context, version string) (storage.NoteChanges, error) {
	changes, now, ok := m.store.noteChanges.since(version)
	all := storage.NoteChanges{Version: now, Age: m.store.age.Age(), Complete: ok}
	for _, c := range changes {
		if id := m.store.names.ID(noteOwner, c.sequence); c.removed {
			all.Removed = append(all.Removed, id)
		} else {
			all.Replaced = append(all.Replaced, id)
		}
	}
	return all, nil
}
