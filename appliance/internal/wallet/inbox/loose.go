package inbox

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// partsFolder has the loose parts, which no message has claimed. The time of each file is when this computer last received it.
	partsFolder = "parts"
	// reportedFile has the size of the loose parts that the owner knows of, in bytes.
	reportedFile = "parts-reported"
)

// maxSingleLookups is the number of links up to which looking for each is cheaper than listing the loose parts.
const maxSingleLookups = 1000

// Loose keeps the parts that no message has claimed.
type Loose struct{ in Inbox }

// Loose returns the keeper of the loose parts.
func (in Inbox) Loose() Loose { return Loose{in} }

// LooseParts are the parts that no message has claimed, oldest first.
type LooseParts []LoosePart

// LoosePart is a file in parts/.
type LoosePart struct {
	ID    string
	Saved time.Time
	Bytes int64
}

// Bytes returns the size of the files.
func (parts LooseParts) Bytes() (sum int64) {
	for _, p := range parts {
		sum += p.Bytes
	}
	return sum
}

// Size describes the size of the files, rounded up.
func (parts LooseParts) Size() string { return fmt.Sprint((parts.Bytes()+1e6-1)/1e6, " MB") }

// Folder returns the folder of the loose parts.
func (l Loose) Folder() string { return l.in.path(partsFolder) }

// List returns the loose parts. It first removes the copies of claimed parts, which a second relay may have brought,
// and what killed fetches have left.
func (l Loose) List() (parts LooseParts, err error) {
	removeAbandoned(l.Folder(), time.Now())
	entries, err := l.listIf(func(Entry) bool { return true })
	if err != nil || len(entries) == 0 {
		return nil, err
	}
	isClaimed, err := l.in.Claims().Claimed(entryIDs(entries))
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if isClaimed(e.ID) {
			owned.RemoveAll(e.Path) // the next call tries again
		} else {
			parts = append(parts, LoosePart{e.ID, e.Arrived, e.bytes})
		}
	}
	slices.SortFunc(parts, func(a, b LoosePart) int { return cmp.Or(a.Saved.Compare(b.Saved), cmp.Compare(a.ID, b.ID)) })
	return parts, nil
}

func (l Loose) listIf(wanted func(Entry) bool) ([]Entry, error) {
	return l.in.list(partsFolder, func(name string) (Entry, bool) { return Entry{ID: name}, wanted(Entry{ID: name}) })
}

// Remove removes loose parts, and returns those that are gone. It does not remember them, because another relay may
// still bring them with their message.
func (l Loose) Remove(parts LooseParts) (removed LooseParts, err error) {
	for _, p := range parts {
		if failed := owned.RemoveAll(l.in.path(partsFolder, p.ID)); failed != nil {
			err = cmp.Or(err, failed)
		} else {
			removed = append(removed, p)
		}
	}
	return removed, err
}

// ReportedBytes returns the size that KeepReportedBytes has saved, or 0.
func (l Loose) ReportedBytes() int64 { return l.in.readCount(reportedFile) }

// KeepReportedBytes saves the size of the loose parts that the owner knows of.
func (l Loose) KeepReportedBytes(bytes int64) { l.in.keepCount(reportedFile, bytes) }

// Describe tells the owner of loose parts. It holds after any fetch, because a wallet cannot tell an upload from junk.
func (l Loose) Describe(parts LooseParts) string {
	return fmt.Sprintf("%s of parts of files wait in %s for their message", parts.Size(), l.Folder())
}

// Explain adds to the error of a full disk how much of it the loose parts take. It returns other errors, and nil, as they are.
func (l Loose) Explain(err error) error {
	if !durable.IsFull(err) {
		return err
	}
	if parts, _ := l.List(); len(parts) > 0 {
		return fmt.Errorf("%w; %s", err, l.Describe(parts))
	}
	return err
}

// Has reports whether the inbox has a part that no message has claimed.
func (l Loose) Has(id string) bool { return paths.IsTaken(l.in.path(partsFolder, id)) }

// among returns the loose parts that have one of the ids.
func (l Loose) among(ids map[string]bool) (partSet, error) {
	found := partSet{}
	if len(ids) > maxSingleLookups {
		loose, err := l.listIf(func(e Entry) bool { return ids[e.ID] })
		for _, e := range loose {
			found[e.ID] = e
		}
		return found, err
	}
	for id := range ids {
		path := l.in.path(partsFolder, id)
		if stat, err := os.Lstat(path); err == nil && stat.Mode().IsRegular() {
			found[id] = Entry{ID: id, Path: path}
		}
	}
	return found, nil
}
