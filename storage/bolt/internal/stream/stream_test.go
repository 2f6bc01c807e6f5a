package stream_test

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/internal/stream"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill adds random keys and buckets to b, and a line for each to lines.
func fill(random *rand.Rand, b *stream.Bucket, depth int, lines *[]string) (err error) {
	padding := random.IntN(300) // long keys make more levels of branches
	for i := range random.IntN(1 << random.IntN(11-3*depth)) {
		key := fmt.Appendf(nil, "%04d%*s", i, padding, "")
		if depth == 0 && i < 3 || depth < 3 && random.IntN(20) == 0 {
			*lines = append(*lines, fmt.Sprintf("%s: bucket %d", key, i))
			err = cmp.Or(err, b.Nest(key, uint64(i), func(b *stream.Bucket) error { return fill(random, b, depth+1, lines) }))
			continue
		}
		value := bytes.Repeat([]byte{byte(i)}, random.IntN(1<<random.IntN(15)))
		*lines = append(*lines, fmt.Sprintf("%s = %x", key, crc32.ChecksumIEEE(value)))
		err = cmp.Or(err, b.Put(key, value))
	}
	return err
}

// empty removes every key of b, and adds a line for each to lines, as fill does.
func empty(b *bbolt.Bucket, lines *[]string) (err error) {
	for key, value := b.Cursor().First(); key != nil && err == nil; key, value = b.Cursor().First() {
		if inner := b.Bucket(key); inner != nil {
			*lines = append(*lines, fmt.Sprintf("%s: bucket %d", key, inner.Sequence()))
			err = cmp.Or(empty(inner, lines), b.DeleteBucket(key))
		} else {
			*lines = append(*lines, fmt.Sprintf("%s = %x", key, crc32.ChecksumIEEE(value)))
			err = b.Delete(key)
		}
	}
	return err
}

func TestBboltReadsAndChangesWhatWasWritten(t *testing.T) {
	for seed := range uint64(60) {
		f, err := os.Create(filepath.Join(t.TempDir(), "file.db"))
		check(t, err)
		var want, got []string
		check(t, stream.Write(f, func(root *stream.Bucket) error {
			return root.Nest([]byte("top"), 0, func(b *stream.Bucket) error { return fill(rand.New(rand.NewPCG(seed, 1)), b, 0, &want) })
		}))
		verify(t, f)
		check(t, f.Close())
		db, err := bbolt.Open(f.Name(), 0o600, &bbolt.Options{NoSync: true})
		check(t, err)
		check(t, db.View(func(tx *bbolt.Tx) error { return <-tx.Check() }))
		check(t, db.Update(func(tx *bbolt.Tx) error { return empty(tx.Bucket([]byte("top")), &got) }))
		check(t, db.View(func(tx *bbolt.Tx) error { return <-tx.Check() }))
		check(t, db.Close())
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: bbolt reads %d keys, which are not the %d that were written", seed, len(got), len(want))
		}
	}
}

func verify(t *testing.T, f *os.File) {
	t.Helper()
	st, err := f.Stat()
	check(t, err)
	file := pages.Open(f, st.Size())
	states, err := file.States()
	check(t, err)
	check(t, file.Verify(t.Context(), states[len(states)-1], func(err error) error { return err }))
}
