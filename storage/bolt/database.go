package bolt

import (
	"errors"
	"os"
	"time"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

const pageBytes = pages.Size // on every machine: a card can move to a board with larger pages

// lockTimeout is how long Open waits for another process to close the file.
const lockTimeout = time.Second

func boltOptions() *bbolt.Options {
	return &bbolt.Options{
		Timeout:        lockTimeout,
		PageSize:       pageBytes,
		FreelistType:   bbolt.FreelistMapType,
		NoFreelistSync: true, // Close writes the list: see docs/storage.md
	}
}

// openCurrent opens a file for writing.
func openCurrent(path string, openFile func(string, int, os.FileMode) (*os.File, error)) (*bbolt.DB, error) {
	o := boltOptions()
	o.OpenFile = openFile
	return openLocked(path, o)
}

// openLocked opens a file. While it waits for the file's lock, a restore or a compaction may put another file at
// path. It then returns an error, because the file that it has opened is no longer the store.
func openLocked(path string, o *bbolt.Options) (*bbolt.DB, error) {
	openFile := o.OpenFile
	if openFile == nil {
		openFile = os.OpenFile
	}
	var f *os.File
	o.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		f, err = openFile(name, flag, mode)
		return f, err
	}
	log := newCommitErrors(path)
	o.Logger = log
	var db *bbolt.DB
	err := guarded(func() (err error) {
		db, err = bbolt.Open(path, 0o600, o)
		return err
	})
	if err != nil {
		unlock(f)
		return nil, explainOpen(err)
	}
	log.enabled = true
	if err := isFileAt(f, path); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// unlock allows other processes to open a file that bbolt could not open. After a panic bbolt has not closed it.
func unlock(f *os.File) {
	if f != nil && unix.Flock(int(f.Fd()), unix.LOCK_UN) == nil {
		f.Close()
	}
}

// update is like bbolt's Update. After a failed write it does not scan the file: see commitErrors.
func update(db *bbolt.DB, fn func(*bbolt.Tx) error) error {
	return guarded(func() error {
		tx, err := db.Begin(true)
		if err != nil {
			return err
		}
		defer tx.Rollback() // fails after the commit
		if err := fn(tx); err != nil {
			return err
		}
		return tx.Commit()
	})
}
