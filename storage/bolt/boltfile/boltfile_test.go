package boltfile_test

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newFile returns a file with so many keys in the bucket b, and the number of the bucket's first page.
func newFile(t *testing.T, keys int) (db *bbolt.DB, root int) {
	t.Helper()
	db, err := boltfile.Open(filepath.Join(t.TempDir(), "file.db"), bbolt.Options{PageSize: pages.Size, NoSync: true})
	check(t, err)
	t.Cleanup(func() { db.Close() })
	check(t, boltfile.Update(db, func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucket([]byte("b"))
		for i := range keys {
			err = cmp.Or(err, boltfile.TreeOf(tx, []byte("b")).Put(fmt.Appendf(nil, "%0200d", i), []byte("value")))
		}
		return err
	}))
	check(t, boltfile.View(db, func(tx *bbolt.Tx) error { root = int(tx.Bucket([]byte("b")).Root()); return nil }))
	return db, root
}

// count counts the keys from the first one on, or backwards from the last.
func count(db *bbolt.DB, backwards bool) (n int, err error) {
	err = boltfile.View(db, func(tx *bbolt.Tx) error {
		c := boltfile.TreeOf(tx, []byte("b")).Cursor()
		start, move := c.First, c.Next
		if backwards {
			start, move = c.Last, c.Prev
		}
		for k, _ := start(); k != nil; k, _ = move() {
			n++
		}
		return nil
	})
	return n, err
}

func TestACursorFindsAllKeysInBothDirections(t *testing.T) {
	for _, keys := range []int{0, 1, 10, 100, 2000} { // inline, a leaf, one level of branches, and more
		db, _ := newFile(t, keys)
		for _, backwards := range []bool{false, true} {
			if n, err := count(db, backwards); n != keys || err != nil {
				t.Errorf("backwards %v: %d keys, %v; want %d", backwards, n, err, keys)
			}
		}
	}
}

// Whichever page a branch leads to instead of its child, a cursor ends, and says that keys are missing.
func TestAWrongChildIsDamageInBothDirections(t *testing.T) {
	db, root := newFile(t, 2000)
	file, err := os.OpenFile(db.Path(), os.O_RDWR, 0)
	check(t, err)
	defer file.Close()
	whole := make([]byte, pages.Size)
	_, err = file.ReadAt(whole, int64(root)*pages.Size)
	check(t, err)
	children := int(binary.LittleEndian.Uint16(whole[10:]))
	place := func(child int) int { return 16 + 16*child + 8 }
	for child := range children {
		for _, wrong := range []uint64{uint64(root), 1, 1 << 40, binary.LittleEndian.Uint64(whole[place((child+1)%children):])} {
			page := bytes.Clone(whole)
			binary.LittleEndian.PutUint64(page[place(child):], wrong)
			_, err := file.WriteAt(page, int64(root)*pages.Size)
			check(t, err)
			for _, backwards := range []bool{false, true} {
				if n, err := count(db, backwards); !errors.Is(err, storage.ErrDamaged) {
					t.Errorf("child %d is page %d, backwards %v: %d keys, %v; want %v", child, wrong, backwards, n, err, storage.ErrDamaged)
				}
			}
		}
	}
}
