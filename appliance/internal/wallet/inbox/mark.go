package inbox

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	unopenedFolder = "unopened"
	formerFolder   = "former"
)

// Mark is a fact about a message that outlasts a command. Its value is the path of its file, with * for the message's id.
// The message itself stays in new/ or seen/, where all releases find it. Delete removes all its marks.
//
// Any process may set or remove a mark without a lock, as the comment of each says. Only the name of a mark is durable,
// and only once ShowNew or ShowUnopened has returned. A command therefore sets the marks of a new message before its
// function for ShowNew returns. A crash may lose any other change, and the comment of each mark says what follows then.
type Mark string

const (
	// Retry makes the next read print a message that has its number already. It has three writers, and the first one wins:
	//
	//   - A read that cannot open the message for now calls SetUnopened, which writes the sender into the file.
	//   - read --after sets an empty mark from numbering the message until printing it.
	//   - SetCompleted is called when late parts complete a file, or a file is saved late. If that is lost, read NUMBER still saves the file.
	//
	// The time of the file is that of the first failure. Whoever has shown the message, or gives up on it, removes the mark.
	// If the removal is lost, the message is printed once more.
	Retry Mark = unopenedFolder + "/*"

	// Failed means that a message was listed with an error, and has not opened since, so its attachments are still to be
	// saved. It causes no retry. Whoever shows or numbers the message sets it, and removes it once the message opens.
	Failed Mark = unopenedFolder + "/*.error"

	// Unsaved means that a whole file of a message is not saved, so that the message is its only copy. Whoever saves the
	// attachments sets and removes it. If the removal is lost, the next read prints the message once more.
	Unsaved Mark = unopenedFolder + "/*" + unsavedSuffix

	// Unread means that the owner wants the inbox page to list a message as new. The page alone sets and removes it. No read
	// prints the message for it, because a bot must not act twice.
	Unread Mark = unopenedFolder + "/*" + unreadSuffix

	// Former means that a message was first shown when its sender had become a contact's former DID. Whoever numbers the
	// message sets it, and it stays.
	Former Mark = formerFolder + "/*"

	// incomplete means that a message lacked parts at its last Claim, or that this failed. Claim alone sets and removes it. If it is lost, the
	// message still claims its parts when it is opened, and before a loose part is removed.
	incomplete Mark = unopenedFolder + "/*" + partsSuffix

	// checked means that a release that takes raw parts has seen the parts of a message. Claim sets it, and it stays. Without
	// it, release 13 and Convert have the message printed once more.
	checked Mark = sendersFolder + "/*" + partsSuffix + "/checked"
)

const (
	unsavedSuffix = ".unsaved"
	unreadSuffix  = ".unread"
)

// completedText is the content of a Retry mark if late parts have completed a file, or if a file is saved late.
const completedText = "completed"

// Marks sets and finds the marks of the entries.
type Marks struct{ in Inbox }

// Marks returns the marks of the inbox.
func (in Inbox) Marks() Marks { return Marks{in} }

func (m Marks) file(e Entry, mark Mark) string {
	return m.in.path(strings.Replace(string(mark), "*", e.ID, 1))
}

// Has reports whether an entry has a mark.
func (m Marks) Has(e Entry, mark Mark) bool { return paths.IsTaken(m.file(e, mark)) }

// Set gives an entry a mark. It changes nothing if the entry has that mark.
func (m Marks) Set(e Entry, mark Mark) error { return m.setWith(e, mark, "") }

func (m Marks) setWith(e Entry, mark Mark, content string) error {
	path := m.file(e, mark)
	if err := owned.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	f, err := owned.OpenFile(path, os.O_WRONLY|os.O_EXCL)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	f.Close()
	if err != nil && content == completedText { // read --after would pass over an empty mark
		m.Remove(e, mark)
		return err
	}
	return nil // other content only saves work, so a mark that a full disk or a crash has left empty counts too
}

// Remove removes a mark of an entry, which may lack it.
func (m Marks) Remove(e Entry, mark Mark) error {
	if err := durable.Remove(m.file(e, mark)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// sync makes the names of all marks durable.
func (m Marks) sync() error {
	for _, folder := range []string{unopenedFolder, formerFolder} {
		if err := paths.SyncFolder(m.in.path(folder)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
