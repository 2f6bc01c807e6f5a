package layered

import (
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"go.etcd.io/bbolt"
)

// The file grows with each commit. Without a large mapping, bbolt maps it anew several times.
func TestReadersSeeEachCommitThatHasEndedAndNeverGoBack(t *testing.T) {
	for name, mapBytes := range map[string]int{"readers share a transaction": 64 << 20, "readers wait": 0} {
		t.Run(name, func(t *testing.T) {
			var f *os.File
			db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bbolt.Options{
				InitialMmapSize: mapBytes, MaxSize: 32 << 20,
				OpenFile: func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
					f, err = os.OpenFile(name, flag, mode)
					return f, err
				},
			})
			must(t, err)
			defer db.Close()
			db.AllocSize = 0
			if got := MappedBytes(db); got == 0 || got < int64(mapBytes) {
				t.Fatalf("bbolt has mapped %d bytes, want at least %d", got, max(mapBytes, 1))
			}
			var d Durable
			var ended atomic.Uint64
			var readers sync.WaitGroup
			const commits = 40
			name := []byte("b")
			must(t, Update(db, func(tx *Tx) error { _, err := tx.Top().CreateBucket(name); return err }))
			for range 3 {
				readers.Go(func() {
					for last := uint64(0); last < commits && !t.Failed(); {
						least := max(last, ended.Load())
						err := d.View(db, func(tx *Tx) error { last = tx.Bucket(name).Sequence(); return nil })
						if err != nil || last < least {
							t.Errorf("got commit %d, %v; want at least %d", last, err, least)
						}
					}
				})
			}
			for n := uint64(1); n <= commits; n++ {
				tx, err := Begin(db, nil)
				must(t, err)
				_, err = tx.ToFile(f)
				must(t, err)
				must(t, tx.Bucket(name).Put(strconv.AppendUint(nil, n, 10), make([]byte, 10_000)))
				must(t, tx.Bucket(name).SetSequence(n))
				must(t, d.Commit(tx))
				ended.Store(n)
			}
			readers.Wait()
		})
	}
}
