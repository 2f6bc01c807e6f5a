package sent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// maxText is how much of a text a copy has, in bytes.
	maxText = 64 << 10
	// maxFile is more than the size of a copy with the longest text and 1,000 names, in bytes.
	maxFile = 8 << 20
	// copyType is the type of the message that a copy is stored as.
	copyType = "holdmail/sent-copy/1"
	// unfinishedMark begins the name of a file that is still being written.
	unfinishedMark = ".new-"
)

// Copy is what a sender keeps of a letter.
type Copy struct {
	ID     string `json:"id,omitzero"`     // the message's id, if it is known
	Thread string `json:"thread,omitzero"` // a stranger's text
	Text   string `json:"text"`
	Cut    bool   `json:"cut,omitzero"` // the letter has a longer text
	Files  []File `json:"files,omitzero"`
}

// File describes an attachment. Its content is not kept.
type File struct {
	Name      string `json:"name"`
	MediaType string `json:"mediaType,omitzero"`
	Bytes     int    `json:"bytes"`
}

// Open decrypts a copy with the secrets of its sender.
func (e Entry) Open(secrets []didcrypt.Secret) (Copy, error) {
	sealed := e.sealed
	if sealed == nil {
		var err error
		if sealed, err = readFile(e.Path); err != nil {
			return Copy{}, err
		}
	}
	opened, err := didcrypt.Open(sealed, secrets, did.ID.Party)
	if err == nil && opened.Message.Type != copyType {
		err = errors.New("it is no copy, or from a later release")
	}
	var c Copy
	if err := cmp.Or(err, json.Unmarshal(opened.Message.Body, &c)); err != nil {
		return Copy{}, fmt.Errorf("opening %s: %w", e.Path, err)
	}
	return c, nil
}

func readFile(path string) ([]byte, error) {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sealed, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return nil, err
	}
	return sealed, nil
}

// Seal encrypts a message for its own sender.
func Seal(m didcrypt.Message, self *identity.Identity) ([]byte, error) {
	if self == nil || self.AgreementKey() == nil {
		return nil, errors.New("there is no key to encrypt it with")
	}
	key := did.AgreementKey{ID: self.KeyID(), Curve: did.X25519, Key: self.AgreementKey().PublicKey()}
	m.From, m.To = "", []string{string(self.DID())}
	return didcrypt.Anoncrypt(m, did.Party{ID: self.DID(), Agreement: []did.AgreementKey{key}})
}

// shortened returns the copy with at most maxText bytes of its text, which end with a whole character.
func (c Copy) shortened() Copy {
	if len(c.Text) <= maxText {
		return c
	}
	end := maxText
	for end > 0 && !utf8.RuneStart(c.Text[end]) {
		end--
	}
	c.Text, c.Cut = c.Text[:end], true
	return c
}

// Slot is the place for the copy of one letter in the outbox. Its user must have the lock of that letter. All methods
// but Keep, Start and Open do nothing if the letter has no copy.
type Slot struct {
	folder Folder
	letter string
}

// Slot returns the place for the copy of the letter with this id in the outbox.
func (f Folder) Slot(letter string) Slot { return Slot{f, letter} }

// find returns the name of the copy. A folder that cannot be listed has none, and Keep reports its error.
func (s Slot) find() (name, bool) {
	names, _ := namesIn(s.folder.pending())
	i := slices.IndexFunc(names, func(n name) bool { return n.letter == s.letter })
	if i < 0 {
		return name{}, false
	}
	return names[i], true
}

// HasCopy reports whether the letter has a copy.
func (s Slot) HasCopy() bool {
	_, ok := s.find()
	return ok
}

// Open decrypts the copy with the secrets of its sender. It needs no lock.
func (s Slot) Open(secrets []didcrypt.Secret) (Copy, error) {
	n, ok := s.find()
	if !ok {
		return Copy{}, fs.ErrNotExist
	}
	return Entry{Path: s.folder.pathOf(n)}.Open(secrets)
}

// Keep saves the copy of a letter that has none, with one sync.
func (s Slot) Keep(c Copy, from *identity.Identity, to did.ID) error {
	u, err := s.Start(c, from, to)
	if err != nil {
		return err
	}
	return u.Finish()
}

// Unfinished is a copy that is written, and has neither a sync nor its name. Its user must call Finish or Discard.
type Unfinished struct {
	file *os.File
	path string // for the finished copy
}

// Start does the first half of Keep, for a caller that is about to sync the letter. A file system with a journal then
// records both files in one commit, which spares an SD card two scattered writes.
func (s Slot) Start(c Copy, from *identity.Identity, to did.ID) (*Unfinished, error) {
	// The outbox has made the mail folder. These two are not worth a sync.
	for _, folder := range []string{string(s.folder), s.folder.pending()} {
		if err := owned.Mkdir(folder); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	s.folder.tidy()
	body, err := json.Marshal(c.shortened())
	if err != nil {
		return nil, err
	}
	sealed, err := Seal(didcrypt.Message{Type: copyType, Body: body}, from)
	if err != nil {
		return nil, err
	}
	n := name{pair: pairOf(from.DID(), to), written: time.Now(), state: Unknown, letter: s.letter}
	f, err := owned.OpenFile(filepath.Join(s.folder.pending(), unfinishedMark+s.letter), os.O_WRONLY|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	u := &Unfinished{f, s.folder.pathOf(n)}
	_, err = f.Write(sealed)
	if err := cmp.Or(err, writeOut(f)); err != nil {
		u.Discard()
		return nil, err
	}
	return u, nil
}

// Finish gives the copy its name once its content is on the disk. It does not sync the folder.
func (u *Unfinished) Finish() error {
	err := errors.Join(u.file.Sync(), u.file.Close())
	if err == nil {
		err = durable.Rename(u.file.Name(), u.path)
	}
	if err != nil {
		os.Remove(u.file.Name()) // tidy removes one that stays
	}
	return err
}

// Discard removes the file.
func (u *Unfinished) Discard() {
	u.file.Close()
	os.Remove(u.file.Name()) // tidy removes one that stays
}

// Remove deletes the copy.
func (s Slot) Remove() error {
	n, ok := s.find()
	if !ok {
		return nil
	}
	return durable.Remove(s.folder.pathOf(n))
}

// Close records how a letter has ended that leaves the outbox.
func (s Slot) Close(state State) error {
	n, ok := s.find()
	if !ok {
		return nil
	}
	return s.folder.close(n, state)
}

func (f Folder) close(n name, state State) error {
	return durable.Rename(f.pathOf(n), f.pathOf(name{pair: n.pair, written: n.written, state: state}))
}

func (f Folder) pathOf(n name) string {
	if n.letter == "" {
		return filepath.Join(string(f), n.String())
	}
	return filepath.Join(f.pending(), n.String())
}

// tidy removes from pending/ what killed commands have left there. A later call makes up for a failure.
func (f Folder) tidy() {
	box := f.outbox()
	isGone := func(id string) bool { return !paths.Exists(box.Files(id)[0]) && !box.IsBusy(id) }
	files, _ := os.ReadDir(f.pending())
	for _, file := range files {
		if n, ok := parseName(file.Name()); ok && isGone(n.letter) {
			f.close(n, n.state)
		} else if id, ok := strings.CutPrefix(file.Name(), unfinishedMark); ok && !box.IsBusy(id) {
			os.Remove(filepath.Join(f.pending(), file.Name()))
		}
	}
}
