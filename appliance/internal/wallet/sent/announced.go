package sent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/storage/durable"
)

// The names of the files of Announcements begin with one of these, and end with a hash of two DIDs.
const (
	signedMark = "from-"  // the header that an old identity has signed
	toldMark   = "to-"    // the header that letters to a DID carry
	heardMark  = "heard-" // the same file, once that DID has written

	searchedMark = "searched-" // the position of the first message that may be from a DID
)

// Announcements remembers the from_prior headers of one identity, and who gets them. Several processes may use it at
// the same time.
type Announcements struct {
	folder string
	self   did.ID
}

// AnnouncementsOf returns the Announcements of an identity, which are in the folder with its mail.
func AnnouncementsOf(self did.ID, mail string) Announcements {
	return Announcements{filepath.Join(mail, "announced"), self}
}

func (a Announcements) path(mark string, other did.ID) string {
	return filepath.Join(a.folder, mark+pairOf(a.self, other))
}

// Signed returns the header with which prior names the identity. It calls sign only if none is saved.
func (a Announcements) Signed(prior did.ID, sign func() (string, error)) (string, error) {
	path := a.path(signedMark, prior)
	if header, err := readHeader(path); !errors.Is(err, fs.ErrNotExist) {
		return header, err
	}
	header, err := sign()
	if err != nil {
		return "", err
	}
	if err := owned.MakeFolder(a.folder); err != nil {
		return "", err
	}
	if err := owned.CreateDocument(path, []byte(header)); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return readHeader(path) // another command may have been first
}

// Tell makes a header the one for later letters to a DID.
func (a Announcements) Tell(to did.ID, header string) error {
	if err := owned.MakeFolder(a.folder); err != nil {
		return err
	}
	return owned.ReplaceFile(a.path(toldMark, to), []byte(header))
}

// Header returns the header for a letter to a person with these DIDs, and the first of the DIDs that was told. The header
// is "" if none was told, or if one has written since.
func (a Announcements) Header(ids ...did.ID) (header string, told did.ID, err error) {
	hasWritten := func(id did.ID) bool {
		_, err := os.Lstat(a.path(heardMark, id))
		return err == nil
	}
	if stat, err := os.Stat(a.folder); err != nil || !stat.IsDir() || slices.ContainsFunc(ids, hasWritten) {
		return "", "", nil
	}
	for _, id := range ids {
		if header, err := readHeader(a.path(toldMark, id)); !errors.Is(err, fs.ErrNotExist) {
			return header, id, err
		}
	}
	return "", "", nil
}

// Heard notes that a proved sender has written to the identity, so that letters to that sender no longer carry a header.
// For a sender that was not told, it costs one system call and writes nothing.
func (a Announcements) Heard(sender did.ID) error {
	told := a.path(toldMark, sender)
	if _, err := os.Lstat(told); err != nil {
		return nil
	}
	if err := durable.Rename(told, a.path(heardMark, sender)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil // another command has been first
}

// Unsearched returns the position of the first message that may be from one of these DIDs. That is the start of the
// mail, unless one search has covered them all.
func (a Announcements) Unsearched(ids ...did.ID) (first inbox.Position) {
	for i, id := range ids {
		var p inbox.Position
		text, _ := readFile(a.path(searchedMark, id))
		if _, err := fmt.Sscan(string(text), &p.Number, &p.Checksum); err != nil || i > 0 && p != first {
			return inbox.Position{}
		}
		first = p
	}
	return first
}

// Searched notes that no message before a position is from one of these DIDs. It neither syncs nor reports an error,
// because a note that is lost or damaged only makes a search longer.
func (a Announcements) Searched(before inbox.Position, ids ...did.ID) {
	for _, id := range ids {
		if f, err := owned.OpenFile(a.path(searchedMark, id), os.O_WRONLY|os.O_TRUNC); err == nil {
			fmt.Fprintln(f, before.Number, before.Checksum)
			f.Close()
		}
	}
}

func readHeader(path string) (string, error) {
	text, err := readFile(path)
	if err == nil && strings.Count(string(text), ".") != 2 {
		return "", errors.New(path + " is damaged: delete it, and announce the address again")
	}
	return string(text), err
}
