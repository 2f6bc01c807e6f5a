package inbox

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/contentid"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/storage/durable"
)

// partsSuffix follows the id of a message in the name of the folder with the parts that it has claimed. That folder is in
// senders/, so that each release's Delete removes it.
const partsSuffix = ".parts"

// claimedFile lists the ids of all parts that messages have claimed. A copy of one is not saved, and belongs to no message.
const claimedFile = "claimed"

// Claims finds the parts of messages, in a time that depends on their links and not on the size of the inbox.
type Claims struct {
	// Lacks, unless it is nil, is called for each part that a message still lacks after Claim.
	Lacks func(message Entry, part string)

	inbox Inbox
	// numbered has the parts that an older release has shown as messages. Only Convert sets it.
	numbered partSet
}

// Claims returns new Claims for the inbox.
func (in Inbox) Claims() *Claims { return &Claims{inbox: in} }

// Claim moves the parts that a message links to into its folder, and returns the path of each part that it has. files has
// the links of each attachment. A part belongs to one message and to one link, so that a small message cannot stand for
// large files. The path for any other link is "". The paths are valid with an error too.
//
// If the parts complete a file that may have been shown without them, the message gets the mark Retry.
func (c *Claims) Claim(message Entry, files [][]didcrypt.PartLink) (places [][]string, err error) {
	marks, ids := c.inbox.Marks(), idsOf(files)
	held := c.heldBy(message)
	lacking := idsWithout(ids, held)
	if message.IsNew() || marks.Has(message, incomplete) { // a crash or a full disk may have cut the last claim short
		if err := c.note(held); err != nil {
			return placesOf(ids, held), err
		}
	}
	if len(lacking) == 0 {
		marks.Remove(message, incomplete) // a mark that stays only costs a look
		return placesOf(ids, held), nil
	}
	wasListed := !message.IsNew() || marks.Has(message, incomplete)
	found, err := c.unclaimed(lacking)
	if len(found) > 0 && wasListed && completesFile(ids, held, found) {
		err = marks.SetCompleted(message) // this comes first, because a later claim would find nothing new
	}
	if err == nil {
		err = c.take(message, found)
	}
	held = c.heldBy(message) // another process may have claimed some for the same message
	lacking = idsWithout(ids, held)
	if c.Lacks != nil {
		for id := range lacking {
			c.Lacks(message, id)
		}
	}
	if len(lacking) == 0 && err == nil {
		marks.Remove(message, incomplete)
	} else {
		marks.Set(message, incomplete) // without it, the message still claims before a part is removed
	}
	return placesOf(ids, held), err
}

// Incomplete returns the entries that were shown, and lacked parts at their last Claim.
func (c *Claims) Incomplete() ([]Entry, error) {
	lacks := withSuffix(c.inbox.path(unopenedFolder), partsSuffix)
	if len(lacks) == 0 {
		return nil, nil
	}
	return c.inbox.SeenIf(func(e Entry) bool { return lacks[e.ID] })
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
			if id := contentid.Of(link.Digest); !isUsed[id] {
				ids[i][j], isUsed[id] = id, true
			}
		}
	}
	return ids
}

// PartIDs returns the ids of the parts that the argument of Claim links to.
func PartIDs(files [][]didcrypt.PartLink) []string {
	return slices.Collect(maps.Keys(idsWithout(idsOf(files), nil)))
}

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

// folderOf returns the folder for the parts of a message.
func (c *Claims) folderOf(message Entry) string {
	return c.inbox.path(sendersFolder, message.ID+partsSuffix)
}

// heldBy returns the parts that a message has claimed.
func (c *Claims) heldBy(message Entry) partSet {
	held, folder := partSet{}, c.folderOf(message)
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

// unclaimed returns those of the wanted parts that no message has claimed.
func (c *Claims) unclaimed(wanted map[string]bool) (partSet, error) {
	found, err := c.inbox.Loose().among(wanted)
	if err != nil {
		return nil, err
	}
	for id := range wanted {
		if c.numbered.has(id) {
			found[id] = c.numbered[id]
		}
	}
	isClaimed, err := c.Claimed(slices.Collect(maps.Keys(found)))
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(found, func(id string, _ Entry) bool { return isClaimed(id) })
	return found, nil
}

// take moves parts into the folder of a message, and remembers them.
func (c *Claims) take(message Entry, parts partSet) error {
	if len(parts) == 0 {
		return nil
	}
	folder := c.folderOf(message)
	if err := owned.MakeFolder(folder); err != nil {
		return err
	}
	c.inbox.Marks().Set(message, checked) // a failure costs what a loss does
	for _, part := range parts {
		err := durable.Rename(part.Path, filepath.Join(folder, filepath.Base(part.Path)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another process may have claimed it
			return err
		}
	}
	if err := paths.SyncFolder(folder); err != nil {
		return err
	}
	return c.note(parts)
}

func (c *Claims) log() idLog { return idLog(c.inbox.path(claimedFile)) }

// Claimed returns a function that reports whether a message, even a deleted one, has claimed one of these parts.
func (c *Claims) Claimed(ids []string) (isClaimed func(id string) bool, err error) {
	claimed, err := c.log().find(ids...)
	return func(id string) bool { return has(claimed, id) }, err
}

// note durably adds to claimedFile the parts that it lacks.
func (c *Claims) note(parts partSet) error {
	ids := slices.Collect(maps.Keys(parts))
	isClaimed, err := c.Claimed(ids)
	if ids = slices.DeleteFunc(ids, isClaimed); err != nil || len(ids) == 0 {
		return err
	}
	return c.log().add([]byte("\n"+strings.Join(ids, "\n")), true)
}

// partsOrLoose returns the parts of a message, and those that it could claim. It needs no free space.
func (c *Claims) partsOrLoose(message Entry, files [][]didcrypt.PartLink) (partSet, error) {
	parts := c.heldBy(message)
	if len(files) == 0 {
		return parts, nil
	}
	found, err := c.unclaimed(idsWithout(idsOf(files), nil))
	maps.Copy(parts, found)
	return parts, err
}
