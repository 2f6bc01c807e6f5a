package owners

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// ErrNotListed means that a DID is not on the list.
var ErrNotListed = errors.New("not on the list")

// Allow adds an owner to the file at path, which it creates if necessary. The owner is a DID, or
// Everyone. If the owner is on the list already, Allow only changes its URL, unless url is "".
// It refuses a URL or a new DID that is mistyped.
func Allow(path, owner, url string) error {
	return edit(path, func(d *draft) error { return d.allow(owner, url) })
}

// Deny removes an owner from the file at path. It returns ErrNotListed if the file does not name
// the owner.
func Deny(path, owner string) error {
	return edit(path, func(d *draft) error { return d.deny(owner) })
}

// AllowAll is like Allow for each owner, and reads and writes the file once. It stops at the first owner that it
// refuses, which the error names. The owners before that one are added.
func AllowAll(path string, owners []string, url string) error {
	return editEach(path, owners, func(d *draft, owner string) error { return d.allow(owner, url) })
}

// DenyAll is to Deny what AllowAll is to Allow.
func DenyAll(path string, owners []string) error { return editEach(path, owners, (*draft).deny) }

func editEach(path string, owners []string, change func(d *draft, owner string) error) error {
	return edit(path, func(d *draft) error {
		for _, owner := range owners {
			if err := change(d, owner); err != nil {
				return fmt.Errorf("%s: %w", owner, err)
			}
		}
		return nil
	})
}

// edit atomically replaces the file at path with what change has made of it, also if change returns an
// error. It refuses to change a file that is not valid. Concurrent calls wait for each
// other. It replaces a symbolic link instead of its target: the relay owns the data folder, and
// must not choose which file root changes.
func edit(path string, change func(*draft) error) error {
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer folder.Close() // also ends the lock
	if err := filelock.Wait(folder, filelock.Exclusive); err != nil {
		return fmt.Errorf("locking %s: %w", folder.Name(), err)
	}
	old, err := readText(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	d, err := newDraft(string(old))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	refusal := change(d)
	switch text := d.text(); {
	case !d.changed:
		return refusal
	case len(text) > maxFile:
		return fmt.Errorf("%s would be longer than %d bytes", path, maxFile)
	default:
		return cmp.Or(replace(path, folder, text), refusal)
	}
}

// replace replaces a file, which keeps its owner and mode. A new file belongs to the owner of its
// folder: in the data folder that is the relay, although root runs the command. Others cannot read
// it, because a URL may be a secret.
func replace(path string, folder *os.File, text []byte) error {
	like, err := os.Stat(path)
	mode := fs.FileMode(0o600)
	if err == nil {
		mode = like.Mode().Perm()
	} else if like, err = folder.Stat(); err != nil {
		return err
	}
	return durable.ReplaceFileIf(path, text, mode, func(candidate string) error {
		if os.Geteuid() != 0 {
			return nil // only root can give a file away
		}
		return durable.CopyOwner(candidate, like)
	})
}

// ReadFile returns the decoded text of the list at path, once it has checked that the text is valid.
func ReadFile(path string) ([]byte, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	if err := eachEntry(string(text), func(int, entry) {}); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

func readText(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return readAll(file)
}
