package pages_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/pages"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

// write returns a bbolt file with many keys, values of several pages, and buckets in a bucket.
func write(t testing.TB, synced bool) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pages.Size, NoFreelistSync: !synced})
	if err != nil {
		t.Fatal(err)
	}
	for round := range 3 { // the later ones leave free pages
		err = db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte("many"))
			for i := 0; i < 5000 && err == nil; i++ {
				err = b.Put(fmt.Appendf(nil, "key %05d", i), bytes.Repeat([]byte{byte(round)}, i%500))
			}
			for i := 0; i < 20 && err == nil; i++ {
				var large *bbolt.Bucket
				if large, err = b.CreateBucketIfNotExists(fmt.Appendf(nil, "large %02d", i)); err == nil {
					err = large.Put([]byte("body"), make([]byte, 1+i*5000))
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func open(raw []byte) *pages.File { return pages.Open(bytes.NewReader(raw), int64(len(raw))) }

// verify returns the first damage that Verify finds in the last state.
func verify(t testing.TB, raw []byte) error {
	t.Helper()
	f := open(raw)
	states, err := f.States()
	if err != nil {
		t.Fatal(err)
	}
	return f.Verify(t.Context(), states[0], func(err error) error { return err })
}

func TestVerifyAcceptsWhatBboltWrites(t *testing.T) {
	for _, synced := range []bool{true, false} {
		if err := verify(t, write(t, synced)); err != nil {
			t.Errorf("with a list of free pages %v: %v", synced, err)
		}
	}
}

func TestFindReturnsWhatBboltHasKept(t *testing.T) {
	f := open(write(t, false))
	states, err := f.States()
	if err != nil {
		t.Fatal(err)
	}
	many, ok, _, err := f.Find(states[0].Root, []byte("many"))
	if !ok || err != nil || many.Bucket == nil {
		t.Fatalf("Find = %+v, %v, %v; want a bucket", many, ok, err)
	}
	for _, i := range []int{0, 1, 2500, 4999} {
		e, ok, _, err := f.Find(*many.Bucket, fmt.Appendf(nil, "key %05d", i))
		if !ok || err != nil || len(e.Value) != i%500 {
			t.Errorf("key %d: %d bytes, %v, %v; want %d", i, len(e.Value), ok, err, i%500)
		}
	}
	for _, key := range []string{"", "key", "key 00000x", "zzz"} {
		if _, ok, _, err := f.Find(*many.Bucket, []byte(key)); ok || err != nil {
			t.Errorf("key %q: %v, %v; want nothing", key, ok, err)
		}
	}
}

// branch returns the place of the largest branch of the file, and of its children's numbers.
func branch(t testing.TB, raw []byte) (at, children int) {
	t.Helper()
	for i := 2 * pages.Size; i < len(raw); i += pages.Size {
		if binary.LittleEndian.Uint64(raw[i:]) != uint64(i/pages.Size) || binary.LittleEndian.Uint16(raw[i+8:]) != 1 {
			continue
		}
		if n := int(binary.LittleEndian.Uint16(raw[i+10:])); n > children {
			at, children = i, n
		}
	}
	if children < 10 {
		t.Fatal("the file has no large branch")
	}
	return at, children
}

// bbolt would follow such pages for ever.
func TestVerifyEndsInACircle(t *testing.T) {
	whole := write(t, false)
	for _, tt := range []struct {
		name  string
		child func(at int) int // page that the branch at this place leads to
	}{
		{"a branch that leads to itself", func(at int) int { return at / pages.Size }},
		{"a page that is used twice", func(at int) int { return int(binary.LittleEndian.Uint64(whole[at+16+8:])) }},
		{"a page behind the end", func(int) int { return len(whole) }},
		{"the first page", func(int) int { return 0 }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			raw := bytes.Clone(whole)
			free := 0 // old versions of the branch are still in the file
			for at := 2 * pages.Size; at < len(raw); at += pages.Size {
				if raw[at+8] != 1 || binary.LittleEndian.Uint16(raw[at+10:]) < 10 {
					continue
				}
				binary.LittleEndian.PutUint64(raw[at+16+5*16+8:], uint64(tt.child(at)))
				free++
			}
			if err := verify(t, raw); !errors.Is(err, storage.ErrDamaged) || free == 0 {
				t.Errorf("Verify = %v, want %v", err, storage.ErrDamaged)
			}
		})
	}
}

func TestVerifyFindsAPageInUseInTheListOfFreePages(t *testing.T) {
	raw := write(t, true)
	at, _ := branch(t, raw)
	changed := false
	for i := 2 * pages.Size; i < len(raw); i += pages.Size {
		if raw[i+8] == 0x10 && binary.LittleEndian.Uint16(raw[i+10:]) > 0 {
			binary.LittleEndian.PutUint64(raw[i+16:], uint64(at/pages.Size))
			changed = true
		}
	}
	if err := verify(t, raw); !errors.Is(err, storage.ErrDamaged) || !changed {
		t.Errorf("Verify = %v, want %v", err, storage.ErrDamaged)
	}
}

// The list of a large file is checked without reading the other pages. It is sorted, so most damage shows.
func TestVerifyFreeFindsAnotherOrder(t *testing.T) {
	raw := write(t, true)
	states, err := open(raw).States()
	if err == nil {
		err = open(raw).VerifyFree(states[0])
	}
	if err != nil {
		t.Fatal(err)
	}
	for i := 2 * pages.Size; i < len(raw); i += pages.Size {
		if raw[i+8] == 0x10 {
			raw[i+16+8+2] ^= 1 // the second page in the list
		}
	}
	if err := open(raw).VerifyFree(states[0]); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("VerifyFree = %v, want %v", err, storage.ErrDamaged)
	}
}

func TestVerifyEndsWithItsContext(t *testing.T) {
	f := open(write(t, false))
	states, err := f.States()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.Verify(ctx, states[0], func(err error) error { return err }); !errors.Is(err, context.Canceled) {
		t.Errorf("Verify = %v, want %v", err, context.Canceled)
	}
}

// All that is behind a damaged page can still be found.
func TestWalkGoesOnBehindADamagedPage(t *testing.T) {
	raw := write(t, false)
	f := open(raw)
	states, err := f.States()
	if err != nil {
		t.Fatal(err)
	}
	many, _, _, err := f.Find(states[0].Root, []byte("many"))
	if err != nil {
		t.Fatal(err)
	}
	at, _ := branch(t, raw)
	child := binary.LittleEndian.Uint64(raw[at+16+5*16+8:])
	clear(raw[child*pages.Size:][:pages.Size])

	var keys int
	var from, to []byte
	err = f.Walk(t.Context(), *many.Bucket, pages.Visitor{
		Element: func(pages.Element) error { keys++; return nil },
		Damaged: func(a, b []byte, _ error) error { from, to = bytes.Clone(a), bytes.Clone(b); return nil },
	})
	if err != nil || from == nil || keys < 4500 || keys >= 5020 {
		t.Fatalf("Walk found %d keys and damage from %q to %q, %v", keys, from, to, err)
	}
	if _, _, behind, err := f.Find(*many.Bucket, from); !errors.Is(err, storage.ErrDamaged) || !bytes.Equal(behind, to) {
		t.Errorf("Find = %v, and goes on with %q; want %q", err, behind, to)
	}
}

// Any bytes in any place: Verify returns, and what it accepts bbolt can read.
func FuzzVerify(f *testing.F) {
	whole := write(f, true)
	f.Add(uint32(0), []byte{1})
	f.Add(uint32(3*pages.Size+8), []byte{1, 0, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, at uint32, change []byte) {
		raw := bytes.Clone(whole)
		copy(raw[int(at)%len(raw):], change)
		file := open(raw)
		states, err := file.States()
		if err != nil || len(states) < 2 { // bbolt needs both
			return
		}
		if file.Verify(t.Context(), states[0], func(err error) error { return err }) != nil {
			return
		}
		path := filepath.Join(t.TempDir(), "db")
		if err := sparsetest.WriteFile(path, raw); err != nil {
			t.Fatal(err)
		}
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pages.Size, ReadOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		// Reading ends, without a panic.
		err = db.View(func(tx *bbolt.Tx) error {
			for err := range tx.Check() {
				if !strings.Contains(err.Error(), "unreachable unfreed") { // such a page is lost, and no mail
					t.Error(err)
				}
			}
			return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error { return readAll(b) })
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func readAll(b *bbolt.Bucket) error {
	return b.ForEach(func(k, v []byte) error {
		if inner := b.Bucket(k); v == nil && inner != nil {
			return readAll(inner)
		}
		return nil
	})
}
