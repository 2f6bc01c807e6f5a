package inbox

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/owned"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
)

const (
	// unopenedFolder has a mark for each entry that may open later. Its name is the entry's id, its content the sender,
	// and its time that of the first failure. The entry itself is in seen/, where all releases find it.
	unopenedFolder = "unopened"
	// waitedFile in unopenedFolder has the time at which a reader last waited long in vain.
	waitedFile = "waited"
	// completedMark stands in place of the sender if late parts have completed a file of the entry.
	completedMark = "completed"
)

// Unopened is an entry that was listed without its content, for a reason that may pass.
type Unopened struct {
	Entry
	Sender did.ID // whose keys it needs; "" if that is unknown
	Since  time.Time
	// IsCompleted means that the entry has opened before, and that late parts have completed one of its files since.
	IsCompleted bool
}

// MarkUnopened records that an entry needs another try. It changes nothing if the entry has a mark. ShowNew makes the mark
// durable before the entry's move.
func (in Inbox) MarkUnopened(e Entry, sender did.ID) error { return in.mark(e, string(sender)) }

func (in Inbox) mark(e Entry, content string) error {
	if err := owned.MakeFolder(in.path(unopenedFolder)); err != nil {
		return err
	}
	f, err := owned.OpenFile(in.path(unopenedFolder, e.ID), os.O_WRONLY|os.O_EXCL)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	f.WriteString(content) // it only saves work, so a mark that a full disk or a crash has left empty counts too
	f.Close()
	return nil
}

// IsUnopened reports whether an entry has a mark.
func (in Inbox) IsUnopened(e Entry) bool {
	_, err := os.Lstat(in.path(unopenedFolder, e.ID))
	return err == nil
}

// Unmark records that an entry needs no further try.
func (in Inbox) Unmark(e Entry) error {
	if err := durable.Remove(in.path(unopenedFolder, e.ID)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Unopened returns the entries in seen/ that have a mark, by their numbers. It removes the marks of deleted messages.
func (in Inbox) Unopened() (unopened []Unopened, err error) {
	marks, err := in.marks()
	if err != nil || len(marks) == 0 {
		return nil, err
	}
	isMarked := map[string]bool{}
	for _, mark := range marks {
		isMarked[mark.ID] = true
	}
	waiting, err := in.waiting() // before seen/, so that an entry that moves is in one of the two
	seen, seenErr := in.SeenIf(func(e Entry) bool { return isMarked[e.ID] })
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
			in.Unmark(mark) // one that stays only takes up space
		case !e.IsNew():
			text, _ := os.ReadFile(mark.Path) // without it, the sender is unknown
			sender, _ := did.Parse(string(text))
			unopened = append(unopened, Unopened{e, sender, mark.Arrived, string(text) == completedMark})
		}
	}
	slices.SortFunc(unopened, func(a, b Unopened) int { return cmp.Compare(a.Number, b.Number) })
	return unopened, nil
}

func (in Inbox) marks() ([]Entry, error) {
	return in.list(unopenedFolder, func(name string) (Entry, bool) { return Entry{ID: name}, true })
}

// ShowUnopened calls show for those of the entries that still have a mark, and removes the mark once show has returned
// nil. Otherwise it is like ShowNew, with which it shares a lock, so only one process shows an entry.
func (in Inbox) ShowUnopened(ctx context.Context, entries []Unopened, show func(Unopened) error) error {
	if len(entries) == 0 {
		return nil
	}
	folder, err := in.lock(ctx)
	if err != nil {
		return err
	}
	for _, u := range entries {
		if !in.IsUnopened(u.Entry) {
			continue
		}
		switch err = show(u); {
		case err == nil:
			err = in.Unmark(u.Entry)
		case errors.Is(err, ErrLater):
			err = nil
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			break
		}
	}
	return cmp.Or(err, in.syncMarks(), folder.Close())
}

func (in Inbox) syncMarks() error {
	for _, folder := range []string{unopenedFolder, formerFolder} {
		if err := paths.SyncFolder(in.path(folder)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Waited returns the time of the last NoteWait, or zero.
func (in Inbox) Waited() time.Time {
	stat, err := os.Stat(in.path(unopenedFolder, waitedFile))
	if err != nil {
		return time.Time{}
	}
	return stat.ModTime()
}

// NoteWait records that a reader has waited long for the keys of unopened entries, and has not got them.
func (in Inbox) NoteWait() error {
	return owned.ReplaceFile(in.path(unopenedFolder, waitedFile), nil)
}
