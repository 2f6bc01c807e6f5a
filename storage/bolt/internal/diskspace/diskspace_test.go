package diskspace

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// The free end of the file is filled with a mark, so that the zeros show.
func TestZerosAreWrittenOnlyAheadOfSmallCommits(t *testing.T) {
	for size, wantZeros := range map[int]bool{3000: true, 100 << 10: false} {
		path := filepath.Join(t.TempDir(), "db")
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pages.Size, NoSync: true, NoGrowSync: true})
		check(t, err)
		defer db.Close()
		d, err := New(path, 0)
		check(t, err)
		defer d.Close()
		_, err = d.file.WriteAt(bytes.Repeat([]byte("M"), 8<<20), d.Size())
		check(t, err)
		check(t, d.Open(path))
		d.lastUsed = d.Size() // the step of the first commit does not count

		value := bytes.Repeat([]byte("v"), size)
		for i := range uint64(30) {
			check(t, db.Update(func(tx *bbolt.Tx) error {
				b, err := tx.CreateBucket(binary.BigEndian.AppendUint64(nil, i))
				check(t, err)
				check(t, b.Put([]byte("key"), value))
				return d.WriteAhead(tx.Size())
			}))
		}
		check(t, db.View(func(tx *bbolt.Tx) error {
			file, err := os.ReadFile(path)
			check(t, err)
			if zeros := bytes.IndexByte(file[tx.Size():], 'M'); zeros > 0 != wantZeros || zeros > aheadBytes {
				t.Errorf("values of %d bytes: %d zeros follow the pages", size, zeros)
			}
			return tx.ForEach(func(name []byte, b *bbolt.Bucket) error {
				if !bytes.Equal(b.Get([]byte("key")), value) {
					t.Errorf("values of %d bytes: that of commit %x has changed", size, name)
				}
				return nil
			})
		}))
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
