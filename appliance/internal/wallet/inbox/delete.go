package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/storage/durable"
)

// ErrNotDeleted explains ErrBusy to a user who wants to delete.
var ErrNotDeleted = errors.New("nothing is deleted, because a read is still printing: stop it, and delete again")

// Messages opens the entries for Delete.
type Messages interface {
	// Links returns the argument of Claim, or nil if the envelope does not open.
	Links(Entry) [][]didcrypt.PartLink
	// SavedFiles returns the plain files in Files.Of that were lately seen to be as they were saved.
	SavedFiles(Entry) []fs.FileInfo
}

// Delete removes entries with their parts, their words in the index and their unchanged attachments in files/, and returns how many are gone.
// A new entry first gets a number. The numbers are never used again, and a copy does not bring the entries back. Delete works on a
// full disk. It returns ErrBusy if another process shows entries for long.
func (in Inbox) Delete(ctx context.Context, entries []Entry, messages Messages) (deleted int, err error) {
	if len(entries) == 0 {
		return 0, nil
	}
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	folder, err := in.lock(ctx)
	if err != nil {
		return 0, err
	}
	defer folder.Close()
	err = in.Unindex(entryIDs(entries), func() (err error) {
		deleted, err = deletion{in}.run(ctx, entries, messages)
		return err
	})
	return deleted, err
}

// deletion has the steps of Delete.
type deletion struct{ in Inbox }

// run is Delete for a caller that has the lock.
func (d deletion) run(ctx context.Context, entries []Entry, messages Messages) (deleted int, err error) {
	removeUnfinishedIn(d.in.path(filesFolder))
	isChosen, gone, parts, claims := OneOf(entries), map[string]bool{}, partSet{}, d.in.Claims()
	removeFiles := func(e Entry) error {
		if err := d.in.Files().remove(e, messages); err != nil {
			return err
		}
		held, err := claims.partsOrLoose(e, messages.Links(e))
		if err != nil {
			return err
		}
		return d.removeParts(e, held, parts)
	}
	if err := d.rememberOrEmpty(isChosen, removeFiles); err != nil {
		return 0, err
	}
	entries, err = d.in.SeenIf(isChosen)
	for _, e := range entries {
		if ctx.Err() != nil {
			break
		}
		failed := removeFiles(e) // the envelope goes last, so that another try finds the number
		if failed == nil {
			failed = owned.RemoveAll(e.Path)
		}
		if failed == nil {
			gone[e.ID] = true
		}
		err = cmp.Or(err, failed)
	}
	deleted = len(gone)
	for id := range parts {
		gone[id] = true
	}
	return deleted, cmp.Or(err, context.Cause(ctx), d.in.syncNames(), d.removeTraces(gone), claims.note(parts))
}

// remember numbers the chosen entries that are new, and records all chosen entries durably.
func (d deletion) remember(isChosen func(Entry) bool) error {
	fresh, err := d.in.waitingIf(isChosen)
	if err != nil {
		return err
	}
	if len(fresh) > 0 {
		if _, err := d.in.number(context.Background(), fresh, func(Entry) error { return nil }); err != nil {
			return err
		}
	}
	return d.in.record().addDurably(isChosen)
}

// rememberOrEmpty is like remember. On a full disk, it makes room by emptying the chosen envelopes, whose names keep the
// numbers meanwhile. It calls removeFiles while an envelope still names its parts.
func (d deletion) rememberOrEmpty(isChosen func(Entry) bool, removeFiles func(Entry) error) error {
	if err := d.remember(isChosen); !durable.IsFull(err) {
		return err
	}
	fresh, errNew := d.in.waitingIf(isChosen)
	seen, errSeen := d.in.SeenIf(isChosen)
	if err := cmp.Or(errNew, errSeen); err != nil {
		return err
	}
	for _, e := range append(fresh, seen...) {
		if err := removeFiles(e); err != nil {
			return err
		}
		f, err := owned.OpenFile(e.Path, os.O_WRONLY|os.O_TRUNC)
		if err != nil {
			return err
		}
		f.Close()
		os.Chtimes(e.Path, e.Arrived, e.Arrived) // this only matters if the entry stays
	}
	if err := d.remember(isChosen); err != nil { // the free blocks may have gone to root's reserve
		return fmt.Errorf("the messages are emptied, but stay listed; make room on the disk, and delete them again: %w", err)
	}
	return nil
}

// removeParts removes parts of a message and their folder, and adds them to removed.
func (d deletion) removeParts(message Entry, parts, removed partSet) error {
	for id, part := range parts {
		if part.Number > 0 {
			if err := owned.RemoveAll(d.in.Files().Of(part)); err != nil {
				return err
			}
		}
		if err := owned.RemoveAll(part.Path); err != nil {
			return err
		}
		removed[id] = part
	}
	return owned.RemoveAll(d.in.Claims().folderOf(message))
}

// removeTraces removes the late copies, the marks, the summaries and the senders' keys of the envelopes with these ids.
func (d deletion) removeTraces(ids map[string]bool) (err error) {
	for _, folder := range []string{newFolder, partsFolder, unopenedFolder, formerFolder, sendersFolder} {
		files, _ := os.ReadDir(d.in.path(folder)) // most inboxes lack some of them
		for _, f := range files {
			name := f.Name()
			if folder == partsFolder { // a killed fetch leaves an unfinished copy of a part
				name = strings.TrimPrefix(name, ".")
			}
			if ids[name[:min(len(name), idLength)]] {
				err = cmp.Or(err, owned.RemoveAll(d.in.path(folder, f.Name())))
			}
		}
	}
	return err
}

// Prune removes the summaries and the claimed parts without an envelope, as far as it can.
func (in Inbox) Prune() {
	orphans := withSuffix(in.path(sendersFolder), summarySuffix)
	maps.Copy(orphans, withSuffix(in.path(sendersFolder), partsSuffix))
	delete(orphans, indexID)
	if len(orphans) == 0 {
		return
	}
	found := func(e Entry) bool { delete(orphans, e.ID); return false }
	_, errNew := in.waitingIf(found) // the new entries come first, so that one that moves is in one of the lists
	if _, errSeen := in.SeenIf(found); errNew != nil || errSeen != nil {
		return
	}
	for id := range orphans {
		owned.RemoveAll(in.Caches().SummaryFile(Entry{ID: id}))
		owned.RemoveAll(in.Claims().folderOf(Entry{ID: id}))
	}
}
