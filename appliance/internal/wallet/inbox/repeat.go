package inbox

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/contentid"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// repeatsFolder has the envelopes that name an earlier one with the same message, and those that a kept repeat has
	// named, until SortOutRepeats.
	repeatsFolder = "repeats"
	// repeatedFile has a line "ORIGINAL DIGEST ID" for each repeat that has become an entry.
	repeatedFile = "repeated"
	// wholeFile has the id of each entry that was whole when it was deleted. Like repeatedFile, it has at most a line for each
	// of recordFile. If a line of either is missing, a message is at worst shown twice.
	wholeFile = "deleted-whole"
)

// Repeat is what an envelope in repeatsFolder opens to.
type Repeat struct {
	// Digest is equal for all envelopes of a message, and only their sender can make one that has it. It may be "".
	Digest string
	Parts  []string // ids
	// IsIn reports whether an entry with the same Digest is whole, and has the files that are inside the envelope.
	IsIn func(Entry) bool
}

// SortOutRepeats makes a new entry of each envelope in repeatsFolder, unless another entry stands for it. That is the original
// that the envelope names, or a repeat of the same original with the same Digest. The entry must be whole, or have been whole
// when the owner deleted it. The envelope is then removed, and its parts count as claimed.
func (in Inbox) SortOutRepeats(open func(Entry) Repeat, isWhole func(Entry) bool) error {
	repeats, err := in.repeats()
	if err != nil || len(repeats) == 0 {
		return err
	}
	removeAbandoned(in.path(repeatsFolder), time.Now())
	entries, err := in.allEntries()
	if err := cmp.Or(err, owned.MakeFolder(in.path(newFolder))); err != nil {
		return err
	}
	var known keptRepeats
	known.update(in)
	wasWhole := sync.OnceValue(in.deletedWhole)
	standsIn := func(id string, suffices func(Entry) bool) bool {
		e, ok := entries[id]
		if ok && e.IsEmptied() {
			return wasWhole()[id]
		}
		return ok && suffices(e)
	}
	var claimed claimedIDs
	for _, e := range repeats {
		r, original, path := open(e), cmp.Or(originalOf(e), e.ID), e.Path
		_, isCopy := entries[e.ID] // it shares its parts with that entry, and ShowNew drops it
		if !isCopy && (standsIn(original, isWhole) || standsIn(known.ids[original][r.Digest], r.IsIn)) {
			if err = durable.Remove(path); err == nil {
				parts := partSet{}
				for _, id := range r.Parts {
					parts[id] = Entry{}
				}
				claimed.add(in, parts) // after a failure, they expire as loose parts
			}
		} else {
			e.Path = in.path(newFolder, e.ID)
			entries[e.ID], err = e, durable.Rename(path, e.Path)
			if err == nil && !isCopy && original != e.ID && r.Digest != "" {
				known.add(original, r.Digest, e.ID)
				in.note(repeatedFile, original+" "+r.Digest+" "+e.ID)
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another process may have sorted it
			return err
		}
	}
	return in.syncNames()
}

// keptRepeats is the content of repeatedFile. The zero value has read none of it.
type keptRepeats struct {
	ids  map[string]map[string]string // the id of the last repeat, by its original and its digest
	file growingFile
}

func (r *keptRepeats) add(original, digest, id string) {
	if r.ids == nil {
		r.ids = map[string]map[string]string{}
	}
	if r.ids[original] == nil {
		r.ids[original] = map[string]string{}
	}
	r.ids[original][digest] = id
}

// update reads what has been added to the file, as far as it can.
func (r *keptRepeats) update(in Inbox) {
	added, _ := r.file.added(in.path(repeatedFile))
	for line := range strings.Lines(added) {
		if fields := strings.Fields(line); len(fields) == 3 {
			r.add(fields[0], fields[1], fields[2])
		}
	}
}

// deletedWhole reads wholeFile, as far as it can.
func (in Inbox) deletedWhole() map[string]bool {
	text, _ := os.ReadFile(in.path(wholeFile))
	ids := map[string]bool{}
	for id := range strings.FieldsSeq(string(text)) {
		ids[id] = true
	}
	return ids
}

// note adds lines to a file, as far as it can: a full disk must stop neither reading nor deleting.
func (in Inbox) note(file string, lines ...string) {
	if len(lines) == 0 {
		return
	}
	if f, err := owned.OpenFile(in.path(file), os.O_WRONLY|os.O_APPEND); err == nil {
		f.WriteString("\n" + strings.Join(lines, "\n")) // a full disk may have cut the line before
		f.Sync()
		f.Close()
	}
}

// isIntact reports whether the file of an entry still has the content that its id was made from.
func isIntact(id string, e Entry) bool {
	f, err := durable.OpenFile(e.Path, os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, f)
	return err == nil && contentid.Of([sha256.Size]byte(hash.Sum(nil))) == id
}

// HasRepeats reports whether SortOutRepeats has work.
func (in Inbox) HasRepeats() bool {
	repeats, err := in.repeats()
	return len(repeats) > 0 || err != nil
}

func (in Inbox) repeats() ([]Entry, error) {
	return in.list(repeatsFolder, func(name string) (Entry, bool) { return Entry{ID: name}, true })
}

// allEntries returns all entries by their ids. A deleted one is empty.
func (in Inbox) allEntries() (map[string]Entry, error) {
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
	return contentid.Of(digest)
}
