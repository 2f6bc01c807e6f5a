package inbox

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

// waitedFile in unopenedFolder has the time at which a reader last waited long in vain.
const waitedFile = "waited"

// Unopened is an entry in seen/ with the mark Retry.
type Unopened struct {
	Entry
	Sender did.ID // whose keys it needs; "" if that is unknown
	Since  time.Time
	// IsCompleted means that the entry has opened before, and that one of its files has been completed or saved since.
	IsCompleted bool
}

// SetUnopened is like Set with Retry, for an entry that needs the keys of a sender, which may be "".
func (m Marks) SetUnopened(e Entry, sender did.ID) error {
	return m.setWith(e, Retry, string(sender))
}

// SetCompleted is like Set with Retry, for an entry that has a file which it lacked when it was shown.
func (m Marks) SetCompleted(e Entry) error { return m.setWith(e, Retry, completedText) }

// UnsavedIDs returns the ids of the entries that have the mark Unsaved.
func (m Marks) UnsavedIDs() map[string]bool {
	return withSuffix(m.in.path(unopenedFolder), unsavedSuffix)
}

// UnreadIDs returns the ids of the entries that have the mark Unread.
func (m Marks) UnreadIDs() map[string]bool {
	return withSuffix(m.in.path(unopenedFolder), unreadSuffix)
}

// Unopened returns the entries in seen/ that have the mark Retry, by their numbers. It removes that mark of deleted messages.
func (m Marks) Unopened() (unopened []Unopened, err error) {
	marks, err := m.retries()
	if err != nil || len(marks) == 0 {
		return nil, err
	}
	isMarked := map[string]bool{}
	for _, mark := range marks {
		isMarked[mark.ID] = true
	}
	waiting, err := m.in.waiting() // before seen/, so that an entry that moves is in one of the two
	seen, seenErr := m.in.SeenIf(func(e Entry) bool { return isMarked[e.ID] })
	if err := cmp.Or(err, seenErr); err != nil {
		return nil, err
	}
	byID := map[string]Entry{}
	for _, e := range slices.Concat(waiting, seen) {
		byID[e.ID] = e
	}
	for _, mark := range marks {
		switch e, exists := byID[mark.ID]; {
		case !exists:
			m.Remove(mark, Retry) // one that stays only takes up space
		case !e.IsNew():
			text, _ := os.ReadFile(mark.Path) // without it, the sender is unknown
			sender, _ := did.Parse(string(text))
			unopened = append(unopened, Unopened{e, sender, mark.Arrived, string(text) == completedText})
		}
	}
	slices.SortFunc(unopened, func(a, b Unopened) int { return cmp.Compare(a.Number, b.Number) })
	return unopened, nil
}

func (m Marks) retries() ([]Entry, error) {
	return m.in.list(unopenedFolder, func(name string) (Entry, bool) { return Entry{ID: name}, true })
}

// ShowUnopened calls show for those of the entries that still have their mark, and removes it once show has returned
// nil. Otherwise it is like ShowNew, with which it shares a lock, so only one process shows an entry.
func (m Marks) ShowUnopened(ctx context.Context, entries []Unopened, show func(Unopened) error) error {
	if len(entries) == 0 {
		return nil
	}
	folder, err := m.in.lock(ctx)
	if err != nil {
		return err
	}
	for _, u := range entries {
		if !m.Has(u.Entry, Retry) {
			continue
		}
		switch err = show(u); {
		case err == nil:
			err = m.Remove(u.Entry, Retry)
		case errors.Is(err, ErrLater):
			err = nil
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			break
		}
	}
	return cmp.Or(err, m.sync(), folder.Close())
}

// Waited returns the time of the last NoteWait, or zero.
func (m Marks) Waited() time.Time {
	stat, err := os.Stat(m.in.path(unopenedFolder, waitedFile))
	if err != nil {
		return time.Time{}
	}
	return stat.ModTime()
}

// NoteWait records that a reader has waited long for the keys of unopened entries, and has not got them.
func (m Marks) NoteWait() error {
	return owned.ReplaceFile(m.in.path(unopenedFolder, waitedFile), nil)
}
