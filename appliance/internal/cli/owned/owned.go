// Package owned creates and removes the private files of a wallet, as package durable does. What root creates in another
// user's folder belongs to that user, and a link there leads root only where that user can write.
//
// It never changes the user of the process, and does not know what the files contain.
package owned

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// OpenFile opens a file, and creates it with mode 0600 if it is missing.
func OpenFile(path string, flag int) (*os.File, error) {
	f, err := foreignFolder(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	if f == nil {
		return durable.OpenFile(path, flag|os.O_CREATE, 0o600)
	}
	defer f.Close()
	return f.open(filepath.Base(path), flag, 0o600)
}

// CreateDocument is like durable.CreateDocument.
func CreateDocument(path string, content []byte) error {
	return change(path, func() error { return durable.CreateDocument(path, content) },
		func(f *folder, name string) error { return f.put(name, content, nil, f.renameNew) })
}

// ReplaceFile is like durable.ReplaceFile with mode 0600.
func ReplaceFile(path string, content []byte) error {
	return change(path, func() error { return durable.ReplaceFile(path, content, 0o600) },
		func(f *folder, name string) error { return f.put(name, content, nil, f.Rename) })
}

// ReplaceFileIf is like durable.ReplaceFileIf with mode 0600.
func ReplaceFileIf(path string, content []byte, check func(candidate string) error) error {
	return change(path, func() error { return durable.ReplaceFileIf(path, content, 0o600, check) },
		func(f *folder, name string) error { return f.put(name, content, check, f.Rename) })
}

// RemoveAll is like os.RemoveAll. On Windows it waits for a file as durable.Remove does.
func RemoveAll(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return change(path, func() error {
		durable.Remove(path) // RemoveAll reports what stays
		return os.RemoveAll(path)
	}, (*folder).RemoveAll)
}

// Mkdir is like os.Mkdir with mode 0700. A mail folder belongs to the owner of the identity file beside it.
func Mkdir(path string) error {
	if os.Geteuid() != 0 {
		return os.Mkdir(path, 0o700)
	}
	f, err := openFolder(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer f.Close()
	name := filepath.Base(path)
	if stem, isMail := strings.CutSuffix(name, ".mail"); isMail {
		f.takeOwnerOf(stem)
		f.takeOwnerOf(stem + ".json")
	}
	if err := f.adopt(name, func() error { return f.Mkdir(name, 0o700) }); err != nil {
		return &fs.PathError{Op: "mkdir", Path: path, Err: errors.Unwrap(err)}
	}
	return nil
}

// MakeFolder is like durable.MakeFolder.
func MakeFolder(path string) error {
	path = filepath.Clean(path)
	parent := filepath.Dir(path)
	if os.Geteuid() == 0 && !paths.IsTaken(path) && parent != path {
		if err := MakeFolder(parent); err != nil {
			return err
		}
		if err := Mkdir(path); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		return paths.SyncFolder(parent)
	}
	if err := durable.MakeFolder(path); err != nil {
		return err
	}
	f, err := foreignFolder(path)
	if f == nil {
		return err
	}
	return f.Close()
}

// Create calls create, which must leave a file at path, and may be called again after a failure. If a new file is to
// replace another in its folder, replaced is the path of that one, and both get the same owner.
func Create(path, replaced string, create func(path string) error) error {
	if os.Geteuid() != 0 || !paths.Exists(filepath.Dir(path)) {
		return create(path)
	}
	f, err := openFolder(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer f.Close()
	if replaced != "" {
		f.takeOwnerOf(filepath.Base(replaced))
	}
	return f.adopt(filepath.Base(path), func() error { return create(path) })
}

// change calls foreign if root is at work in another user's folder, and otherwise usual.
func change(path string, usual func() error, foreign func(f *folder, name string) error) error {
	f, err := foreignFolder(filepath.Dir(path))
	if err != nil {
		return err
	}
	if f == nil {
		return usual()
	}
	defer f.Close()
	return foreign(f, filepath.Base(path))
}
