package inbox

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

const (
	filesFolder  = "files"
	maxNamesakes = 1000
)

// Attachment is what a message says of an attachment, without the content.
type Attachment struct {
	Inbox    Inbox
	Entry    Entry
	Index    int       // among the attachments of the message
	Name     string    // the name that the sender wants
	Modified time.Time // by the sender's word; zero for none
}

// Inline is an attachment that is in the envelope of its message.
type Inline struct {
	Attachment
	Content []byte
}

// Save writes the content to a file in folder, and returns its path. The name is a harmless form of the one that the sender
// wants. It replaces no file and follows no link: if the name is in use for other content, it gets a number.
// The disk decides whether a name is in use, so that also holds where it ignores case or the Unicode normalization form.
func (a Inline) Save(folder string) (string, error) {
	if path := a.findFormer(folder, 0, hasContent(a.Content)); path != "" {
		return path, nil
	}
	return saveNamesake(folder, a.namesake, hasContent(a.Content), a.create)
}

func (a Inline) create(path string) error {
	f, err := createUnfinished(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer f.remove()
	if err := writeDownload(f.File, bytes.NewReader(a.Content), a.Modified); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	return f.move(path)
}

// Find returns the path of the file that Save has written, or "" if it is gone or changed.
func (a Inline) Find(folder string) string { return a.find(folder, hasContent(a.Content)) }

func (a Attachment) namesake(n int) string { return namesake(a.Name, n) }

// find looks beyond as many missing files as the message has earlier attachments, each of which may have had the same name.
func (a Attachment) find(folder string, holds holdsFunc) string {
	if path := findNamesake(folder, a.namesake, a.Index, holds); path != "" {
		return path
	}
	return a.findFormer(folder, a.Index, holds)
}

// findFormer returns the path at which an earlier release has saved the attachment under another name, or "".
func (a Attachment) findFormer(folder string, gaps int, holds holdsFunc) string {
	former := func(n int) string { return formerNamesake(a.Name, n) }
	if a.Entry.IsNew() || former(2) == a.namesake(2) {
		return ""
	}
	return findNamesake(folder, former, gaps, holds)
}

// writeDownload fills a new file, and gives it the sender's time and the mark that a browser sets. With that mark, the system
// and other programs warn before they run the file.
func writeDownload(f *os.File, content io.WriterTo, modified time.Time) error {
	_ = markDownload(f) // FAT and some shares keep no mark, and the attachment is still wanted there
	if _, err := content.WriteTo(f); err != nil {
		return err
	}
	if isPast(modified) {
		_ = setModified(f, modified) // on a disk that refuses, the file has the time at which it was saved
	}
	return nil
}

// isPast reports whether a sender's time is one that a file can have had.
func isPast(t time.Time) bool { return t.Unix() > 0 && t.Before(time.Now()) }

// holdsFunc reports whether a file has the content of an attachment.
type holdsFunc func(path string, stat fs.FileInfo) bool

// saveNamesake returns the first name that holds the attachment, or at which create makes it.
func saveNamesake(folder string, name func(n int) string, holds holdsFunc, create func(path string) error) (string, error) {
	if err := owned.MakeFolder(folder); err != nil {
		return "", err
	}
	for n := 1; n <= maxNamesakes; n++ {
		path := filepath.Join(folder, name(n))
		if !paths.IsTaken(path) {
			if err := create(path); !errors.Is(err, fs.ErrExist) { // another command may be saving it too
				return path, err
			}
		}
		if stat, err := os.Lstat(path); err == nil && holds(path, stat) {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s has too many files named like %s", folder, name(1))
}

func findNamesake(folder string, name func(n int) string, gaps int, holds holdsFunc) string {
	for n := 1; ; n++ {
		path := filepath.Join(folder, name(n))
		switch stat, err := os.Lstat(path); {
		case err == nil && holds(path, stat):
			return path
		case err != nil && n > gaps:
			return ""
		}
	}
}

func hasContent(content []byte) holdsFunc {
	return func(path string, stat fs.FileInfo) bool {
		if !stat.Mode().IsRegular() || stat.Size() != int64(len(content)) {
			return false
		}
		held, err := os.ReadFile(path)
		return err == nil && bytes.Equal(held, content)
	}
}
