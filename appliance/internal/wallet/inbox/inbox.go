// Package inbox keeps the envelopes of one identity in a folder, and remembers which of them were shown.
//
// An envelope arrives in new/, under a name that is derived from its bytes. Once it has been shown it moves to seen/,
// and its name gets a number. The time of its file is when it arrived at the relay, and the file shown keeps that time.
// The package opens no envelope. Two envelopes are one message only if their bytes are equal.
// All else that a later command must know of a message is a [Mark].
//
// An envelope whose header says that it is a part of a file is no entry. It waits in parts/ until a message claims it.
//
// [Inbox] lists, numbers and deletes the entries. Each other job has its own type, which a method of Inbox returns:
//
//	Store      saves the envelopes of a fetch
//	Marks      what a later command must know of an entry
//	Loose      the parts without a message
//	Claims     the parts of each message
//	Files      the saved attachments
//	Caches     the summaries and the search index
//	Mailboxes  what is left at each relay, and what was lost there
package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	newFolder  = "new"
	seenFolder = "seen"

	lockTimeout = 30 * time.Second
	lockPause   = 20 * time.Millisecond
)

// ErrBusy means that new entries were not shown, and stay new.
var ErrBusy = errors.New("the new messages are saved, but another read is still printing: stop it, and read again")

// ErrLater is what a function that shows entries returns for one that it leaves for a later call.
var ErrLater = errors.New("the entry is shown later")

// Inbox is the path of a folder with mail. Several processes may use it at the same time.
type Inbox string

// Entry is one envelope of an Inbox.
type Entry struct {
	Number  int    // from 1, in the order in which the entries were first shown here or in a sibling
	ID      string // derived from the bytes of the envelope
	Path    string // of its file
	SeenAt  string // the path that its file has once it was shown
	Arrived time.Time

	bytes int64
}

// IsNew reports whether the entry has not been shown before.
func (e Entry) IsNew() bool { return e.Path != e.SeenAt }

// IsEmptied reports whether the entry's file has no content, as after a Delete that has failed on a full disk.
func (e Entry) IsEmptied() bool { return e.bytes == 0 }

// OneOf returns a function that reports whether an entry has the id of one of these.
func OneOf(entries []Entry) func(Entry) bool {
	ids := make(map[string]bool, len(entries))
	for _, e := range entries {
		ids[e.ID] = true
	}
	return func(e Entry) bool { return ids[e.ID] }
}

func entryIDs(entries []Entry) []string {
	ids := make([]string, len(entries))
	for i, e := range entries {
		ids[i] = e.ID
	}
	return ids
}

// Seen returns the entries that were shown, by their numbers. It writes nothing.
func (in Inbox) Seen() ([]Entry, error) { return in.SeenIf(func(Entry) bool { return true }) }

// SeenIf is like Seen for the entries that wanted chooses by their Number and ID. It reads only the names of the others.
func (in Inbox) SeenIf(wanted func(Entry) bool) ([]Entry, error) {
	entries, err := in.list(seenFolder, func(name string) (Entry, bool) {
		e, ok := parseSeen(name)
		return e, ok && wanted(e)
	})
	if len(entries) == 0 {
		return nil, err
	}
	recorded, _ := in.record().find(entries...) // without it, each entry has the time of its file
	for i, e := range entries {
		entries[i].SeenAt = e.Path
		if arrived, err := time.Parse(time.RFC3339Nano, recorded[e.ID]); err == nil {
			entries[i].Arrived = arrived
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Number, b.Number) })
	return entries, err
}

// SeenAfter is like Seen for the entries above a number. Their numbers are on the disk, and no entry is missing between
// them, even while another process shows entries.
func (in Inbox) SeenAfter(number int) ([]Entry, error) {
	// A listing may miss a name that is added meanwhile and have the next, so the first one only sets the limit.
	limit := 0
	if _, err := in.SeenIf(func(e Entry) bool { limit = max(limit, e.Number); return false }); err != nil || limit <= number {
		return nil, err
	}
	if err := in.syncNames(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return in.SeenIf(func(e Entry) bool { return number < e.Number && e.Number <= limit })
}

// Position is a place among the entries that were shown. The zero value is their start.
type Position struct {
	Number   int    // of the first entry after the place
	Checksum uint32 // of the names of the entries before the place
}

// After returns the position that follows an entry.
func (p Position) After(e Entry) Position {
	return Position{e.Number + 1, p.Checksum + crc32.ChecksumIEEE([]byte(e.seenName()))}
}

// SeenFrom is like Seen, without the entries before a position. It reads only the names of those. If the names have
// changed, as after a restore, it returns all entries. It also returns the position at which the entries begin.
func (in Inbox) SeenFrom(from Position) ([]Entry, Position, error) {
	var skipped Position
	entries, err := in.SeenIf(func(e Entry) bool {
		if e.Number < from.Number {
			skipped = skipped.After(e)
		}
		return e.Number >= from.Number
	})
	if skipped.Checksum != from.Checksum {
		return in.SeenFrom(Position{})
	}
	return entries, from, err
}

// SeenExcept returns the entries that were shown, oldest first, without those with an id in skip. It writes nothing.
func (in Inbox) SeenExcept(skip map[string]bool) ([]Entry, error) {
	entries, err := in.SeenIf(func(e Entry) bool { return !skip[e.ID] })
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(a.Arrived.Compare(b.Arrived), cmp.Compare(a.Number, b.Number)) })
	return entries, err
}

// NewExcept is like SeenExcept for the entries that ShowNew would show. They have no numbers yet.
func (in Inbox) NewExcept(skip map[string]bool) ([]Entry, error) {
	return in.NewIf(func(e Entry) bool { return !skip[e.ID] })
}

// NewIf is like NewExcept for the entries that wanted chooses by their ID. It reads only the names of the others.
func (in Inbox) NewIf(wanted func(Entry) bool) ([]Entry, error) {
	entries, err := in.waitingIf(wanted)
	if err != nil || len(entries) == 0 {
		return nil, err
	}
	recorded, err := in.record().find(entries...)
	return slices.DeleteFunc(entries, func(e Entry) bool { return has(recorded, e.ID) }), err
}

// seenName returns the name of the entry's file in seen/.
func (e Entry) seenName() string { return fmt.Sprintf("%06d-%s", e.Number, e.ID) }

// parseSeen is the reverse of seenName.
func parseSeen(name string) (Entry, bool) {
	digits, id, _ := strings.Cut(name, "-")
	number, err := strconv.Atoi(digits)
	return Entry{Number: number, ID: id}, err == nil && isID(id)
}

// ShowNew calls show for each new entry, oldest first. An entry stays new until show has returned nil for it. It stops
// at the first error other than ErrLater. It returns ErrBusy if another process shows entries for long.
func (in Inbox) ShowNew(ctx context.Context, show func(Entry) error) error {
	files, err := os.ReadDir(in.path(newFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !slices.ContainsFunc(files, func(f fs.DirEntry) bool { return isEnvelope(f, f.Name()) }) {
		return nil
	}
	folder, err := in.lock(ctx)
	if err != nil {
		return err
	}
	return cmp.Or(in.showNew(ctx, show), folder.Close())
}

func (in Inbox) showNew(ctx context.Context, show func(Entry) error) error {
	waiting, err := in.waiting()
	if err != nil {
		return err
	}
	unrecorded, err := in.number(ctx, waiting, show)
	return cmp.Or(err, in.Marks().sync(), in.record().add(unrecorded))
}

// number moves new entries to seen/, each once show has returned nil for it. It returns the entries of seen/ that are not
// recorded, also with an error.
func (in Inbox) number(ctx context.Context, waiting []Entry, show func(Entry) error) ([]Entry, error) {
	if err := owned.MakeFolder(in.path(seenFolder)); err != nil {
		return nil, err
	}
	own, moved, errHistory := in.record().history()
	recorded, err := in.record().find(waiting...)
	if err := cmp.Or(errHistory, err); err != nil {
		return nil, err
	}
	siblings, isUnrecorded := in.Siblings(), OneOf(moved)
	highest, next := max(own, highestOf(siblings)), 0
	for _, e := range waiting {
		if has(recorded, e.ID) || isUnrecorded(e) { // a copy, or it was fetched again before its acknowledgement
			err = durable.Remove(e.Path)
		} else {
			if next <= highest {
				next = in.reserve(highest, siblings)
			}
			e.Number = next
			e.SeenAt = in.path(seenFolder, e.seenName())
			if err = show(e); err == nil {
				err = durable.Rename(e.Path, e.SeenAt)
			}
			switch {
			case err == nil:
				highest = next
				moved = append(moved, e)
			case errors.Is(err, ErrLater):
				err = nil
			}
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			break
		}
	}
	return moved, err
}

// waiting returns the new entries, oldest first and without numbers.
func (in Inbox) waiting() ([]Entry, error) { return in.waitingIf(func(Entry) bool { return true }) }

func (in Inbox) waitingIf(wanted func(Entry) bool) ([]Entry, error) {
	entries, err := in.list(newFolder, func(name string) (Entry, bool) { return Entry{ID: name}, wanted(Entry{ID: name}) })
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(a.Arrived.Compare(b.Arrived), cmp.Compare(a.ID, b.ID)) })
	return entries, err
}

// list returns the entries of a folder, which may be missing, in any order. It ignores files with other names.
func (in Inbox) list(folder string, parse func(name string) (Entry, bool)) (entries []Entry, err error) {
	opened, err := os.Open(in.path(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	files, err := opened.ReadDir(-1) // os.ReadDir would also sort them
	for _, f := range files {
		e, ok := parse(f.Name())
		if !ok || !isEnvelope(f, e.ID) {
			continue
		}
		if stat, err := f.Info(); err == nil { // another process may have moved it
			e.Path, e.Arrived, e.bytes = in.path(folder, f.Name()), stat.ModTime(), stat.Size()
			entries = append(entries, e)
		}
	}
	return entries, err
}

func isEnvelope(f fs.DirEntry, id string) bool {
	return isID(id) && f.Type().IsRegular()
}

func isID(name string) bool {
	_, err := uuid.Parse(name)
	return err == nil
}

// lock waits until no other process shows new mail.
func (in Inbox) lock(ctx context.Context) (*pickup.Folder, error) {
	if err := owned.MakeFolder(in.path(newFolder)); err != nil {
		return nil, err
	}
	for start := time.Now(); ; {
		folder, err := pickup.OpenFolder(in.path(newFolder), io.Discard)
		if !errors.Is(err, pickup.ErrBusy) {
			return folder, err
		}
		if time.Since(start) > lockTimeout {
			return nil, ErrBusy
		}
		if err := times.Sleep(ctx, lockPause); err != nil {
			return nil, err
		}
	}
}

// Folders returns the folders in which a name changes when an entry or a part arrives, and when an entry is shown, or gets
// or loses the mark Retry.
func (in Inbox) Folders() []string {
	return []string{in.path(newFolder), in.path(seenFolder), in.path(unopenedFolder), in.Loose().Folder()}
}

func (in Inbox) path(names ...string) string {
	return filepath.Join(append([]string{string(in)}, names...)...)
}

// HasNew reports whether there is an entry that has not been shown, or only without its content. It writes nothing.
func (in Inbox) HasNew() bool {
	waiting, _ := in.waiting() // a folder that cannot be read has nothing to show
	marks, _ := in.Marks().retries()
	return len(waiting) > 0 || len(marks) > 0
}

// readCount returns the number in a file, or 0 if that is missing or damaged.
func (in Inbox) readCount(name string) int64 {
	text, _ := os.ReadFile(in.path(name))
	count, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return count
}

// keepCount saves a number in a file, if it can. A failure only repeats a conversion or a notice.
func (in Inbox) keepCount(name string, count int64) {
	if count == 0 {
		owned.RemoveAll(in.path(name))
	} else {
		owned.ReplaceFile(in.path(name), strconv.AppendInt(nil, count, 10))
	}
}
