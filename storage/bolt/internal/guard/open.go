package guard

import (
	"os"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/filelock"
	"github.com/holdmail/holdmail/storage/internal/disk"
)

// Open opens a bbolt file with a CommitAborter as its logger. It also returns the file that bbolt has opened. A new file
// has no copy-on-write.
func Open(path string, o bbolt.Options) (db *bbolt.DB, f *os.File, err error) {
	openFile := o.OpenFile
	if openFile == nil {
		openFile = os.OpenFile
	}
	o.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		f, err = openFile(name, flag, mode)
		if err == nil && flag&os.O_CREATE != 0 {
			disk.WriteInPlace(f)
		}
		return f, err
	}
	aborter := NewCommitAborter(path)
	o.Logger = aborter
	err = Do(func() (err error) {
		db, err = bbolt.Open(path, 0o600, &o)
		return err
	})
	if err != nil {
		unlock(f)
		return nil, nil, err
	}
	aborter.Enable()
	return db, f, nil
}

// unlock allows other processes to open a file that bbolt could not open. After a panic bbolt has not closed it.
func unlock(f *os.File) {
	if f != nil && filelock.Unlock(f) == nil {
		f.Close()
	}
}
