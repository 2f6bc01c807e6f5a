package contacts

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// maxFile is the size limit of the file, in bytes.
const maxFile = 8 << 20

// ErrTaken is the error of Add for a name that belongs to another DID.
var ErrTaken = errors.New("already has a different DID")

// Read returns the contacts in the file at path, without the blocked ones. A missing file is an empty list.
func Read(path string) (List, error) {
	list, _, err := readWithBlocked(path)
	return list, err
}

func readWithBlocked(path string) (list, blocked List, err error) {
	list, errList := readAll(path)
	blocked, errBlocked := ReadBlocked(path)
	if err := cmp.Or(errList, errBlocked); err != nil {
		return nil, blocked, err
	}
	return slices.DeleteFunc(list, func(c Contact) bool { _, ok := blocked.Of(c.DID); return ok }), blocked, nil
}

// readAll is like Read, and includes the blocked contacts.
func readAll(path string) (List, error) {
	list := listBuilder{byName: map[string]Contact{}}
	if err := readEntries(path, list.add); err != nil {
		return nil, err
	}
	return list.List, nil
}

// readEntries calls add with each entry of a file, until the first error. A missing file has no entries.
func readEntries(path string, add func(entry string) error) error {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	text, err := durable.ReadText(f, maxFile)
	if err == nil {
		err = durable.EachEntry(text, func(_ int, entry string) error { return add(entry) })
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// listBuilder collects the contacts of a file.
type listBuilder struct {
	List
	byName map[string]Contact // by foldCase of the name
}

func (l *listBuilder) add(entry string) error {
	c, err := parse(entry)
	if err != nil {
		return err
	}
	name := foldCase(c.Name)
	switch earlier, ok := l.byName[name]; {
	case !ok:
		l.byName[name] = c
		l.List = append(l.List, c)
	case earlier.DID.Canonical() != c.DID.Canonical() || earlier.Private != c.Private:
		return fmt.Errorf("the name %s is already used on an earlier line", c.Name)
	}
	return nil
}

// Add adds a contact to the file at path. It never gives a name another DID. All other lines stay as they are.
// For a contact that the file has, it ends the announcement.
func Add(path string, c Contact) error {
	return edit(path, func(list List) (change, error) { return list.adding(path, c) })
}

// change returns the new text of a file.
type change func(text string) string

func (l List) adding(path string, c Contact) (change, error) {
	if err := checkNotBlocked(path, c.DID); err != nil {
		return nil, err
	}
	old, known := l.Named(c.Name)
	switch {
	case known && !isSame(old.DID, c.DID):
		return nil, fmt.Errorf("%s %w: add --replace if that person has a new address, or choose another name", old.Name, ErrTaken)
	case known:
		if c.DID.IsShort() { // only the long form has the keys and the endpoint
			c.DID = old.DID
		}
		return replacing(old, c), decline(path, c)
	}
	return func(text string) string {
		if text != "" && !strings.HasSuffix(text, "\n") {
			text += "\n"
		}
		return text + c.String() + "\n"
	}, nil
}

func replacing(old, c Contact) change {
	return func(text string) string {
		return changeLines(text, old, func(line string) string { return durable.ReplaceEntry(line, c.String()) })
	}
}

// Replace is like Add, but gives a known name the new DID, and keeps the old one as a former DID. It refuses the DID of
// another person, because the two would share their conversations from then on.
func Replace(path string, c Contact) error {
	return edit(path, func(list List) (change, error) {
		old, known := list.Named(c.Name)
		if !known || isSame(old.DID, c.DID) {
			return list.adding(path, c)
		}
		moves, err := readMoves(formerFile(path))
		if err := cmp.Or(err, checkNotBlocked(path, c.DID)); err != nil {
			return nil, err
		}
		book := Book{List: list, moves: moves}
		other, taken := list.Of(c.DID)
		if taken && !book.wereOne(old, other) {
			return nil, fmt.Errorf("the contact %s has this DID: if that is the same person as %s, remove %[1]s first", other.Name, old.Name)
		}
		c.Name, c.DID = old.Name, book.Long(c.DID)
		return replacing(old, c), book.recordMove(path, old, c.DID)
	})
}

// Remove removes the contact with a name from the file at path, and its former DIDs. It also ends the block of a name or a DID.
func Remove(path, name string) error {
	return edit(path, func(list List) (change, error) {
		if _, err := readMoves(formerFile(path)); err != nil {
			return nil, err
		}
		unblocked, err := unblock(path, name)
		c, ok := list.Named(name)
		switch {
		case err != nil, !ok && len(unblocked) > 0:
			return nil, err
		case !ok:
			return nil, fmt.Errorf("no contact has the name %s", displayname.Quote(name))
		}
		return func(text string) string { return changeLines(text, c, func(string) string { return "" }) }, nil
	})
}

// changeLines replaces the lines of a contact.
func changeLines(text string, old Contact, change func(line string) string) string {
	var changed strings.Builder
	for line := range strings.Lines(text) {
		entry, _ := durable.CutComment(line)
		if c, err := parse(entry); err == nil && sameName(c.Name, old.Name) && c.DID.Canonical() == old.DID.Canonical() {
			line = change(line)
		}
		changed.WriteString(line)
	}
	return changed.String()
}

// edit makes the change that plan returns for the present contacts, if it is not nil. It locks the folder, so that no change of another
// command is lost.
func edit(path string, plan func(List) (change, error)) error {
	if err := owned.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	folder, err := filelock.OpenFolder(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer folder.Close()
	if err := filelock.Wait(folder, filelock.Exclusive); err != nil {
		return fmt.Errorf("locking %s: %w", folder.Name(), err)
	}
	list, err := readAll(path)
	if err != nil {
		return err
	}
	change, err := plan(list)
	if err != nil || change == nil {
		return err
	}
	if err := save(path, change); err != nil {
		return err
	}
	forgetAnnouncements(path, list)
	forgetMoves(path) // Lines that belong to no contact have no effect, and the next edit removes them.
	return nil
}

// save changes or creates a file. A new file is for its owner alone.
func save(path string, change change) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return owned.CreateDocument(path, []byte(change("")))
	}
	return durable.TextFile{Path: path}.Edit(change)
}
