package journal

import (
	"cmp"
	"context"
	"errors"
	"os"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// verify returns an error if bbolt cannot read a file. After a crash bbolt reads the whole file in a
// goroutine of its own, and a damaged page would end the process there with a stack trace.
func verify(path string) error {
	if st, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err == nil && st.Size() == 0 {
		return nil // bbolt writes a new one
	}
	db, err := boltfile.Open(path, bbolt.Options{Timeout: lockTimeout, ReadOnly: true}) // locks the file
	if err != nil {
		return err
	}
	defer db.Close()
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return verifyPages(file)
}

func verifyPages(file *os.File) error {
	st, err := file.Stat()
	if err != nil {
		return err
	}
	f := pages.Open(file, st.Size())
	states, err := f.States()
	if err != nil {
		return err
	}
	if last := states[0]; last.ListsFreePages() {
		return cmp.Or(f.Complete(last), f.VerifyFree(last))
	}
	return f.Verify(context.Background(), states[0], func(err error) error { return err })
}
