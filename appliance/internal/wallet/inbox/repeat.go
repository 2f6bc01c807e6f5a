package inbox

import (
	"bufio"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/storage/durable"
)

// repeatsFolder has the envelopes that name an earlier one with the same message, until SortOutRepeats.
const repeatsFolder = "repeats"

// SortOutRepeats makes a new entry of each saved repeat, unless the owner has deleted the envelope that it names, or has one
// for which opens returns true. Such a repeat is removed, and the parts that partsOf returns for it count as claimed.
func (in Inbox) SortOutRepeats(opens func(Entry) bool, partsOf func(Entry) []string) error {
	repeats, err := in.repeats()
	if err != nil || len(repeats) == 0 {
		return err
	}
	removeAbandoned(in.path(repeatsFolder), time.Now())
	originals, err := in.originals()
	if err := cmp.Or(err, owned.MakeFolder(in.path(newFolder))); err != nil {
		return err
	}
	var claimed claimedIDs
	for _, r := range namedFirst(repeats) {
		e := r.Entry
		if original, ok := originals[r.original]; ok && (original.IsEmptied() || opens(original)) {
			parts := partSet{}
			for _, id := range partsOf(e) {
				parts[id] = Entry{}
			}
			claimed.add(in, parts) // after a failure, they expire as loose parts
			err = durable.Remove(e.Path)
			e = Entry{}
		} else {
			e.Path = in.path(newFolder, e.ID)
			err = durable.Rename(r.Path, e.Path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another process may have sorted it
			return err
		}
		originals[r.ID] = e
	}
	return in.syncNames()
}

// repeat is an entry with the id of the envelope that it names.
type repeat struct {
	Entry
	original string
}

// namedFirst returns the repeats, each after any other that it names.
func namedFirst(entries []Entry) (ordered []repeat) {
	left := make(map[string]Entry, len(entries))
	for _, e := range entries {
		left[e.ID] = e
	}
	var add func(id string)
	add = func(id string) {
		if e, ok := left[id]; ok {
			delete(left, id)
			original := originalOf(e)
			add(original)
			ordered = append(ordered, repeat{e, original})
		}
	}
	for _, e := range entries {
		add(e.ID)
	}
	return ordered
}

// HasRepeats reports whether SortOutRepeats has work.
func (in Inbox) HasRepeats() bool {
	repeats, err := in.repeats()
	return len(repeats) > 0 || err != nil
}

func (in Inbox) repeats() ([]Entry, error) {
	return in.list(repeatsFolder, func(name string) (Entry, bool) { return Entry{ID: name}, true })
}

// originals returns all entries by their ids. A deleted one is empty.
func (in Inbox) originals() (map[string]Entry, error) {
	recorded, errRecord := in.recorded()
	fresh, errNew := in.waiting() // the new entries come first, so that one that moves is in one of the lists
	seen, errSeen := in.Seen()
	entries := map[string]Entry{}
	for id := range recorded.lines {
		entries[id] = Entry{}
	}
	for _, e := range slices.Concat(fresh, seen) {
		entries[e.ID] = e
	}
	return entries, cmp.Or(errRecord, errNew, errSeen)
}

// originalOf returns the id of the envelope that a repeat names, or "".
func originalOf(repeat Entry) string {
	f, err := durable.OpenFile(repeat.Path, os.O_RDONLY, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	digest, ok := didcrypt.Repeats(bufio.NewReader(f))
	if !ok {
		return ""
	}
	return idOfDigest(digest)
}
