package subscription

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"sync"
	"syscall"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/durable"
)

// File is a Document of one relay. It is safe for concurrent use.
type File struct {
	path string

	mu     sync.Mutex // guards the rest, and is held while the file is replaced
	writes int
	text   []byte // if there is no path
}

// NewFile returns the document in a file, which may be missing. Without a path, it is in memory.
func NewFile(path string) *File { return &File{path: path} }

// Read implements Document.
func (f *File) Read(_ context.Context, known string) (text []byte, version string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	version = f.version()
	if version == known {
		return nil, version, nil
	}
	text = f.text
	if f.path != "" {
		text, err = os.ReadFile(f.path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, "", err
	}
	return append([]byte{}, text...), version, nil
}

// Write implements Document. Only the relay can read the file, because a URL may be a secret.
func (f *File) Write(_ context.Context, text []byte, version string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if version != f.version() {
		return storage.ErrChanged
	}
	if f.path == "" {
		f.text = text
	} else if err := durable.ReplaceFile(f.path, text, 0o600); errors.Is(err, syscall.ENOSPC) {
		return errors.Join(storage.ErrDiskFull, err)
	} else if err != nil {
		return err
	}
	f.writes++
	return nil
}

// version returns a text that changes with each write. The caller holds f.mu.
func (f *File) version() string { return "write " + strconv.Itoa(f.writes) }
