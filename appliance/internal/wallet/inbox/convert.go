package inbox

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// versionFile has the version of the folder. Releases up to 13 ignore it, and their folders have the version 0.
	versionFile = "version"
	version     = 1

	// repeatsFolder has the envelopes that release 13 has not yet compared with the messages that they may repeat.
	repeatsFolder = "repeats"
	// searchedFile has the number up to which releases 11 to 13 have marked each message that lacks parts.
	searchedFile = "parts-searched"
)

// CheckVersion returns an error if a later release has converted the folder.
func (in Inbox) CheckVersion() error {
	if found := in.readCount(versionFile); found > version {
		return fmt.Errorf("the mail folder %s has version %d, and this holdmail knows only version %d: upgrade holdmail", in, found, version)
	}
	return nil
}

// create makes the folder new/. A folder that has never had mail needs no conversion.
func (in Inbox) create() error {
	hadMail := in.hasHadMail()
	err := owned.MakeFolder(in.path(newFolder))
	if err == nil && !hadMail {
		in.keepCount(versionFile, version)
	}
	return err
}

func (in Inbox) hasHadMail() bool {
	return paths.IsTaken(in.path(newFolder)) || paths.IsTaken(in.path(seenFolder))
}

// Convert brings the folder of an older release up to date, and sets its version last. Each step can be repeated, also by
// two processes at once. After an error the folder can be used, and the next call goes on. links is like Messages.Links.
func (in Inbox) Convert(ctx context.Context, links func(Entry) [][]didcrypt.PartLink) error {
	in.record().log().reindex() // an older release adds lines without it
	in.Claims().log().reindex()
	c := conversion{in}
	errRepeats := c.adoptRepeats() // whatever the version says, because release 13 may have run since
	if in.readCount(versionFile) >= version {
		return errRepeats
	}
	for _, name := range []string{"repeated", "deleted-whole"} {
		owned.RemoveAll(in.path(name)) // what stays only takes up space
	}
	if !in.hasHadMail() { // create sets the version
		return errRepeats
	}
	if err := cmp.Or(errRepeats, in.create(), c.sortOutParts(), c.claimOldParts(ctx, links), in.Marks().sync()); err != nil {
		return err
	}
	in.keepCount(versionFile, version)
	owned.RemoveAll(in.path(searchedFile))
	return nil
}

// conversion has the steps of Convert.
type conversion struct{ in Inbox }

// adoptRepeats makes new entries of the envelopes in repeatsFolder.
func (c conversion) adoptRepeats() error {
	folder := c.in.path(repeatsFolder)
	if !paths.IsTaken(folder) {
		return nil
	}
	repeats, err := c.in.list(repeatsFolder, func(name string) (Entry, bool) { return Entry{ID: name}, true })
	if err := cmp.Or(err, c.moveTo(newFolder, repeats)); err != nil {
		return err
	}
	removeAbandoned(folder, time.Now())
	os.Remove(folder) // this fails if release 13 is still saving an envelope there
	return nil
}

// sortOutParts makes loose parts of those that releases up to 10 have saved as new entries.
func (c conversion) sortOutParts() error {
	fresh, err := c.in.waiting()
	parts := slices.DeleteFunc(fresh, func(e Entry) bool { return !isPart(e) })
	for _, e := range parts {
		os.Chtimes(e.Path, time.Now(), time.Now()) // after a failure, the week counts from its arrival at the relay
	}
	return cmp.Or(err, c.moveTo(partsFolder, parts))
}

// moveTo durably moves the files of entries to a folder, as many as it can.
func (c conversion) moveTo(folder string, entries []Entry) error {
	if len(entries) == 0 {
		return nil
	}
	err := owned.MakeFolder(c.in.path(folder))
	for _, e := range entries {
		failed := durable.Rename(e.Path, c.in.path(folder, e.ID))
		if paths.IsTaken(e.Path) { // another process may have moved it
			err = cmp.Or(err, failed)
		}
	}
	return cmp.Or(err, paths.SyncFolder(c.in.path(folder)))
}

// claimOldParts lets the messages claim that an older release has shown without joining their files. Releases up to 10 show
// each part as a message. It opens no message unless the folder has such parts.
func (c conversion) claimOldParts(ctx context.Context, links func(Entry) [][]didcrypt.PartLink) error {
	fresh, errNew := c.in.waiting()
	seen, errSeen := c.in.Seen()
	loose, errLoose := c.in.Loose().List()
	if err := cmp.Or(errNew, errSeen, errLoose); err != nil {
		return err
	}
	claims := Claims{inbox: c.in, numbered: partSet{}}
	for _, e := range seen {
		if isPart(e) {
			claims.numbered[e.ID] = e
		}
	}
	if len(claims.numbered) > 0 {
		if err := c.in.record().addDurably(func(Entry) bool { return true }); err != nil { // their numbers stay used
			return err
		}
	}
	hasStrays, searched := len(loose)+len(claims.numbered) > 0, int(c.in.readCount(searchedFile))
	for _, e := range append(seen, fresh...) {
		isUnsearched := e.IsNew() || e.Number > searched
		mayClaim := hasStrays && isUnsearched
		isUnchecked := paths.IsTaken(c.in.Claims().folderOf(e)) && !c.in.Marks().Has(e, checked)
		var err error
		if mayClaim || isUnchecked {
			err = claims.claimOld(e, links(e), isUnchecked)
		}
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// claimOld is Claim for a message that may lack the mark checked. Release 12 keeps raw parts and calls their file
// damaged, so such a message gets the mark Retry.
func (c *Claims) claimOld(e Entry, files [][]didcrypt.PartLink, isUnchecked bool) error {
	if isUnchecked {
		held := c.heldBy(e)
		raw := maps.Clone(held)
		maps.DeleteFunc(raw, func(_ string, part Entry) bool { return !hasHeader(part, didcrypt.IsRawPart) })
		if !e.IsNew() && completesFile(idsOf(files), held, raw) {
			if err := c.inbox.Marks().SetCompleted(e); err != nil {
				return err
			}
		}
		if err := c.inbox.Marks().Set(e, checked); err != nil {
			return err
		}
	}
	if files == nil {
		return nil
	}
	_, err := c.Claim(e, files)
	return err
}

// isPart reports whether the file of an entry has the header of a part.
func isPart(e Entry) bool { return hasHeader(e, didcrypt.IsPart) }

func hasHeader(e Entry, matches func(envelope io.Reader) bool) bool {
	f, err := durable.OpenFile(e.Path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the flag saves package os four system calls
	if err != nil {
		return false
	}
	defer f.Close()
	return matches(bufio.NewReader(f))
}
