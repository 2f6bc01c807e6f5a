package bolt

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/storage/ids"
	"github.com/holdmail/holdmail/storage/internal/disk"
)

// create creates an empty store at path, unless path exists. It writes a temporary file in
// the same folder and renames it when it is durable, so that a power cut never leaves a part
// of a store at path. If two processes call create at the same time, both will open the
// same store.
func create(path string) error {
	switch _, err := os.Lstat(path); {
	case err == nil:
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := checkDisk(path); err != nil {
		return err
	}
	folder := filepath.Dir(path)
	f, err := createBeside(path)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails if the file was renamed
	if err := f.Close(); err != nil {
		return err
	}
	if err := initialize(f.Name()); err != nil {
		return fmt.Errorf("creating a new store: %w", err)
	}
	err = durable.MoveNew(f.Name(), path)
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		// Another process has created the store, and may also have removed the temporary file.
		_, errStat := os.Lstat(path)
		return errors.Join(errStat, durable.SyncNames(folder))
	}
	return err
}

// temporary is added to the name of a store while it is created.
const temporary = ".new-*"

// createBeside creates an empty file with a temporary name, for a store that is to be at path.
func createBeside(path string) (*os.File, error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+temporary)
	if err == nil {
		disk.WriteInPlace(f) // removals must work on a full disk
	}
	return f, err
}

// MakeTemporaryFolder creates a folder beside the store at path, which must be closed. The caller
// removes it. If a power cut prevents that, the next Open of the store does.
func MakeTemporaryFolder(path string) (string, error) {
	return os.MkdirTemp(filepath.Dir(path), filepath.Base(path)+temporary)
}

// removeTemporary removes what a power cut left while a store was created or tried. The caller has
// the store open, so another process that is still creating one will use this store, too.
func removeTemporary(path string) {
	left, err := filepath.Glob(path + temporary)
	if err != nil {
		return // the folder's name is not a valid pattern; the files are small
	}
	for _, name := range left {
		os.RemoveAll(name)
	}
}

// initialize makes the empty or missing file at path an empty store.
func initialize(path string) error {
	o := boltOptions()
	o.OpenFile = func(name string, flag int, mode os.FileMode) (*os.File, error) {
		f, err := os.OpenFile(name, flag, mode)
		if err == nil {
			disk.WriteInPlace(f)
		}
		return f, err
	}
	db, err := bbolt.Open(path, 0o600, o)
	if err != nil {
		return err
	}
	secret := make([]byte, ids.SecretBytes)
	rand.Read(secret) // never fails
	err = db.Update(func(tx *bbolt.Tx) error {
		if err := putSchema(tx); err != nil {
			return err
		}
		if err := tx.Bucket(headBucket).Put(secretKey, secret); err != nil {
			return err
		}
		return sumHead(tx)
	})
	if err == nil {
		err = db.Sync()
	}
	return errors.Join(err, db.Close())
}
