package inbox

import (
	"bufio"
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/owned"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
)

const (
	// partsSuffix follows the id of a letter in two names. Its folder in senders/ has the parts that it has claimed, so that
	// each release's Delete removes them. Its mark in unopened/ says that it lacks parts.
	partsSuffix = ".parts"
	// claimedFile lists the ids of all parts that letters have claimed. A copy of one is not saved, and belongs to no letter.
	claimedFile = "claimed"
)

// Claim moves the parts that a letter links to into its folder, and returns the path of each part that it has. files has
// the links of each attachment. A part belongs to one letter and to one link, so that a small letter cannot stand for
// large files. The path for any other link is "". The paths are valid with an error too.
//
// If the parts complete a file that may have been shown without them, the letter gets a mark as unopened.
func (in Inbox) Claim(letter Entry, files [][]didcrypt.PartLink) (places [][]string, err error) {
	ids := idsOf(files)
	held := in.heldBy(letter)
	lacking := idsWithout(ids, held)
	if len(lacking) == 0 {
		in.Unmark(lackMark(letter)) // a mark that stays only costs a look
		return placesOf(ids, held), nil
	}
	wasListed := !letter.IsNew() || in.IsUnopened(lackMark(letter))
	found, err := in.unclaimed(lacking)
	if len(found) > 0 && wasListed && completesFile(ids, held, found) {
		err = in.mark(letter, completedMark) // this comes first, because a later claim would find nothing new
	}
	if err == nil {
		err = in.take(letter, found)
	}
	held = in.heldBy(letter) // another process may have claimed some for the same letter
	if len(idsWithout(ids, held)) == 0 {
		in.Unmark(lackMark(letter))
	} else {
		in.mark(lackMark(letter), "") // without it, the letter still claims before a part is removed
	}
	return placesOf(ids, held), err
}

func lackMark(letter Entry) Entry { return Entry{ID: letter.ID + partsSuffix} }

// Incomplete returns the entries that were shown, and lacked parts at their last Claim.
func (in Inbox) Incomplete() ([]Entry, error) {
	lacks := withSuffix(in.path(unopenedFolder), partsSuffix)
	if len(lacks) == 0 {
		return nil, nil
	}
	return in.SeenIf(func(e Entry) bool { return lacks[e.ID] })
}

// withSuffix returns the names in a folder that have a suffix, without it.
func withSuffix(folder, suffix string) map[string]bool {
	stems := map[string]bool{}
	files, _ := os.ReadDir(folder) // most inboxes lack it
	for _, f := range files {
		if stem, ok := strings.CutSuffix(f.Name(), suffix); ok {
			stems[stem] = true
		}
	}
	return stems
}

// idsOf returns the id of the part for each link, or "" if an earlier link has that part.
func idsOf(files [][]didcrypt.PartLink) [][]string {
	isUsed := map[string]bool{}
	ids := make([][]string, len(files))
	for i, links := range files {
		ids[i] = make([]string, len(links))
		for j, link := range links {
			if id := PartID(link); !isUsed[id] {
				ids[i][j], isUsed[id] = id, true
			}
		}
	}
	return ids
}

// PartID returns the id of the envelope that a link names.
func PartID(link didcrypt.PartLink) string { return idOfDigest(link.Digest) }

// partSet has parts by their ids. A part has a number if an older release has shown it as a message.
type partSet map[string]Entry

func (s partSet) has(id string) bool { return s[id].Path != "" }

func idsWithout(ids [][]string, held partSet) map[string]bool {
	lacking := map[string]bool{}
	for _, id := range slices.Concat(ids...) {
		if id != "" && !held.has(id) {
			lacking[id] = true
		}
	}
	return lacking
}

func placesOf(ids [][]string, held partSet) [][]string {
	places := make([][]string, len(ids))
	for i, file := range ids {
		for _, id := range file {
			places[i] = append(places[i], held[id].Path)
		}
	}
	return places
}

// completesFile reports whether found has all the parts that one of the files lacks.
func completesFile(ids [][]string, held, found partSet) bool {
	isMissing := func(id string) bool { return !held.has(id) && !found.has(id) }
	return slices.ContainsFunc(ids, func(file []string) bool {
		return slices.ContainsFunc(file, found.has) && !slices.ContainsFunc(file, isMissing)
	})
}

// partsOf returns the folder for the parts of a letter.
func (in Inbox) partsOf(letter Entry) string { return in.path(sendersFolder, letter.ID+partsSuffix) }

// heldBy returns the parts that a letter has claimed.
func (in Inbox) heldBy(letter Entry) partSet {
	held, folder := partSet{}, in.partsOf(letter)
	files, _ := os.ReadDir(folder) // a part that cannot be listed counts as missing
	for _, f := range files {
		e, hasNumber := parseSeen(f.Name())
		if !hasNumber {
			e = Entry{ID: f.Name()}
		}
		if isEnvelope(f, e.ID) {
			e.Path = filepath.Join(folder, f.Name())
			held[e.ID] = e
		}
	}
	return held
}

// unclaimed returns those of the wanted parts that no letter has claimed. It also looks among the messages, where older
// releases put parts. An envelope there counts only with the header of a part, so that no letter can take other mail.
func (in Inbox) unclaimed(wanted map[string]bool) (partSet, error) {
	isWanted := func(e Entry) bool { return wanted[e.ID] }
	fresh, errNew := in.waitingIf(isWanted)
	loose, errLoose := in.looseIf(isWanted)
	seen, errSeen := in.SeenIf(isWanted)
	candidates := slices.Concat(loose, slices.DeleteFunc(slices.Concat(fresh, seen), func(e Entry) bool { return !isPart(e) }))
	if err := cmp.Or(errNew, errLoose, errSeen); err != nil || len(candidates) == 0 {
		return nil, err
	}
	claimed, err := in.claimed()
	if err != nil {
		return nil, err
	}
	found := partSet{}
	for _, e := range candidates {
		if !claimed[e.ID] {
			found[e.ID] = e
		}
	}
	return found, nil
}

// isPart reports whether the file of an entry has the header of a part.
func isPart(e Entry) bool {
	f, err := durable.OpenFile(e.Path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // the flag saves package os four system calls
	if err != nil {
		return false
	}
	defer f.Close()
	return didcrypt.IsPart(bufio.NewReader(f))
}

// take moves parts into the folder of a letter, and remembers them.
func (in Inbox) take(letter Entry, parts partSet) error {
	if len(parts) == 0 {
		return nil
	}
	folder := in.partsOf(letter)
	if err := owned.MakeFolder(folder); err != nil {
		return err
	}
	hasNumber := func(e Entry) bool { return e.Number > 0 }
	if slices.ContainsFunc(slices.Collect(maps.Values(parts)), hasNumber) {
		if err := in.recordDurably(); err != nil { // the number stays used
			return err
		}
	}
	for _, part := range parts {
		err := durable.Rename(part.Path, filepath.Join(folder, filepath.Base(part.Path)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another process may have claimed it
			return err
		}
	}
	if err := paths.SyncFolder(folder); err != nil {
		return err
	}
	return in.remember(parts)
}

// claimed reads claimedFile, which may be missing.
func (in Inbox) claimed() (map[string]bool, error) {
	saved, err := os.ReadFile(in.path(claimedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	ids := map[string]bool{}
	for id := range strings.FieldsSeq(string(saved)) {
		ids[id] = true
	}
	return ids, nil
}

// remember adds to claimedFile the parts that it lacks.
func (in Inbox) remember(parts partSet) error {
	if len(parts) == 0 {
		return nil
	}
	claimed, err := in.claimed()
	var lines []byte
	for id := range parts {
		if !claimed[id] {
			lines = append(lines, "\n"+id...) // a full disk may have cut the line before
		}
	}
	if err != nil || len(lines) == 0 {
		return err
	}
	f, err := owned.OpenFile(in.path(claimedFile), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return err
	}
	_, err = f.Write(lines)
	return cmp.Or(err, f.Sync(), f.Close())
}

// removeParts removes the parts of a letter, and those that it could claim. It adds them to removed. It needs no free space.
func (in Inbox) removeParts(letter Entry, files [][]didcrypt.PartLink, removed partSet) error {
	parts := in.heldBy(letter)
	if len(files) > 0 {
		found, err := in.unclaimed(idsWithout(idsOf(files), nil))
		if err != nil {
			return err
		}
		maps.Copy(parts, found)
	}
	for id, part := range parts {
		if part.Number > 0 {
			if err := owned.RemoveAll(in.FilesOf(part)); err != nil {
				return err
			}
		}
		if err := owned.RemoveAll(part.Path); err != nil {
			return err
		}
		removed[id] = part
	}
	return owned.RemoveAll(in.partsOf(letter))
}
