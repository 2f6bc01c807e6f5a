package owners

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/storage/durable"
)

// checkInterval is the minimum time between two checks for a changed file.
const checkInterval = time.Second

// File provides the list in a file, and reads the file again when it changes. It is safe for
// concurrent use.
type File struct {
	path string
	log  *slog.Logger

	mu      sync.Mutex // guards the rest; held while the file is read
	list    List
	stat    hang.Latest[fs.FileInfo]
	read    fs.FileInfo       // of the file that list was read from
	sum     [sha256.Size]byte // of its text
	settled bool              // whether the file was read again after it was first seen so
	checked time.Time         // when the file was last checked
	problem string            // that was logged last, or "" if the file was valid at the last check
}

// OpenFile reads the list in the file at path.
func OpenFile(path string, log *slog.Logger) (*File, error) {
	f := &File{path: path, log: log, checked: time.Now()}
	if err := f.load(); err != nil {
		return nil, err
	}
	return f, nil
}

// List returns the list. It checks at most once a second whether the file has changed. If the new
// file is missing or not valid, or its disk hangs, List returns the old list, and checks again a second later.
func (f *File) List() List {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.checked) < checkInterval {
		return f.list
	}
	f.checked = time.Now()
	now, answered := f.stat.Call(hang.GlanceLimit, func() fs.FileInfo {
		found, _ := os.Stat(f.path) // load gets the error again
		return found
	})
	if !answered {
		return f.list
	}
	if now != nil && f.settled && unchanged(f.read, now) {
		f.problem = ""
		return f.list
	}
	before := f.sum
	if err := f.load(); err != nil {
		if err.Error() != f.problem {
			f.log.Warn("the list of owners cannot be read; keeping the old list", "cause", err)
		}
		f.problem = err.Error()
		return f.list
	}
	f.problem = ""
	if f.sum != before {
		f.log.Info("list of owners reloaded", "owners", f.list.Len())
	}
	return f.list
}

// Keeps calls Keeps on the current list.
func (f *File) Keeps(id did.ID) bool { return f.List().Keeps(id) }

// Names calls Names on the current list.
func (f *File) Names(id did.ID) bool { return f.List().Names(id) }

// URL calls URL on the current list.
func (f *File) URL(mailbox string) string { return f.List().URL(mailbox) }

// Len calls Len on the current list.
func (f *File) Len() int { return f.List().Len() }

// All calls All of the present list.
func (f *File) All() iter.Seq[did.ID] { return f.List().All() }

// unchanged also compares the time of the inode's last change, which cp -p cannot set back.
func unchanged(old, now fs.FileInfo) bool {
	return os.SameFile(old, now) && old.Size() == now.Size() && old.ModTime().Equal(now.ModTime()) &&
		old.Sys().(*syscall.Stat_t).Ctim == now.Sys().(*syscall.Stat_t).Ctim
}

// load replaces the list with that in the file. It takes the time of the last change before it
// reads, so that a later change is found at the next check. A change in place may keep the size and fall into the
// same tick of the file system's clock, so each version of the file is read twice.
func (f *File) load() error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return err
	}
	text, err := readAll(file)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(text)
	if f.read != nil && sum == f.sum {
		f.read, f.settled = stat, unchanged(f.read, stat)
		return nil
	}
	list, err := Parse(text)
	if err != nil {
		return fmt.Errorf("%s: %w", f.path, err)
	}
	for _, warning := range f.list.warnings(text) {
		f.log.Warn("an entry of the list of owners is probably wrong", "file", f.path, "cause", warning)
	}
	f.list, f.read, f.sum, f.settled = list, stat, sum, false
	return nil
}

// readAll reads and decodes a file of at most maxFile bytes.
func readAll(file *os.File) ([]byte, error) {
	text, err := durable.ReadText(file, maxFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name(), err)
	}
	return []byte(text), nil
}
