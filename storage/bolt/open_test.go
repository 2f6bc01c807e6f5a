package bolt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

func smallOptions() Options {
	return Options{
		Caps:       storage.Caps{RecipientBytes: 64 << 20, TotalBytes: 64 << 20, RecipientMessages: 1 << 20, TotalMessages: 1 << 20, Challenges: 10},
		MessageTTL: time.Hour, ChallengeTTL: time.Minute, Clock: clock.NewFake(time.Now()),
		Hooks:   storage.HookCaps{Deliveries: 1 << 20, Bytes: 64 << 20, HookDeliveries: 1 << 20, HookBytes: 64 << 20},
		HookTTL: time.Hour, Policies: storage.PolicyCaps{Bytes: 4 << 20, SourceBytes: 1 << 20}, DiskTimeout: 10 * time.Minute}
}

func mustOpen(t testing.TB, path string, o Options) *Store {
	t.Helper()
	s, err := Open(path, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// newStoreFile returns the path of a store with some mail. It was closed in order, or it is a
// copy of the open file, as a crash would leave it.
func newStoreFile(t testing.TB, closed bool) string {
	t.Helper()
	return newStoreFileWith(t, smallOptions(), closed)
}

// newStoreFileWith is newStoreFile with other options. If they allow a redo log, a crash leaves the last messages in it.
func newStoreFileWith(t testing.TB, o Options, closed bool) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, o)
	for i := range 50 {
		if i == 47 {
			s.commitOverlay(t)
		}
		s.mustAdd(t, bytes.Repeat([]byte{byte('a' + i%26)}, 100*i), fmt.Sprint("ann", i%7))
	}
	s.wantOverlay(t)
	if closed {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		return path
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	crashed := path + "-crashed"
	if err := sparsetest.WriteFile(crashed, raw); err != nil {
		t.Fatal(err)
	}
	return crashed
}

func TestOpenRefuses(t *testing.T) {
	write := func(raw []byte) func(*testing.T) string {
		return func(t *testing.T) string {
			path := filepath.Join(t.TempDir(), "holdmail.db")
			if err := sparsetest.WriteFile(path, raw); err != nil {
				t.Fatal(err)
			}
			return path
		}
	}
	for _, tt := range []struct {
		name string
		make func(*testing.T) string
		want string // a part of the error
	}{
		{"an empty file", write(nil), "empty"},
		{"a file of another kind", write(bytes.Repeat([]byte("mail "), 10_000)), "not a bbolt file"},
		{"a short file", write([]byte("x")), "not a bbolt file"},
		{"a folder", func(t *testing.T) string { return t.TempDir() }, "not a regular file"},
		{"another program's bbolt file", func(t *testing.T) string {
			path := filepath.Join(t.TempDir(), "theirs.db")
			db, err := bbolt.Open(path, 0o600, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if err := db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte("theirs")); return err }); err != nil {
				t.Fatal(err)
			}
			return path
		}, "another program"},
		{"a newer store", func(t *testing.T) string {
			path := newStoreFile(t, true)
			db, err := bbolt.Open(path, 0o600, boltOptions())
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if err := db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(format.HeadBucket).Put(format.SchemaKey, []byte("13")) }); err != nil {
				t.Fatal(err)
			}
			return path
		}, "version 13, and this holdmail reads version 12"},
		{"a truncated store", func(t *testing.T) string {
			path := newStoreFile(t, false)
			if err := os.Truncate(path, 5*pageBytes); err != nil {
				t.Fatal(err)
			}
			return path
		}, "truncated"},
		{"a truncated store without a log", func(t *testing.T) string {
			path := newStoreFileWith(t, OptionsWithoutLog(smallOptions()), false)
			must(t, os.Truncate(path, 5*pageBytes))
			return path
		}, "truncated"},
		{"a path in a missing folder", func(t *testing.T) string {
			return filepath.Join(t.TempDir(), "nowhere", "holdmail.db")
		}, "no such file"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := tt.make(t)
			before, _ := os.ReadFile(path)
			s, err := Open(path, smallOptions())
			if err == nil {
				s.Close()
				t.Fatal("Open succeeded")
			}
			if !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), path) {
				t.Errorf("Open: %v; want %q and the path in it", err, tt.want)
			}
			if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
				t.Error("the file was changed")
			}
		})
	}
}

// A power cut can overwrite pages on a bad SD card. Open returns an error, or succeeds if the
// page was not in use. It never panics.
func TestOpenOfDamagedPages(t *testing.T) { bothWays(t, testOpenOfDamagedPages) }

func testOpenOfDamagedPages(t *testing.T, o Options) {
	path := newStoreFileWith(t, o, false)
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	refused := 0
	for _, page := range pagesToDamage(raw) {
		for _, fill := range []byte{0, 0xff} {
			bad := bytes.Clone(raw)
			copy(bad[page*pageBytes:], bytes.Repeat([]byte{fill}, pageBytes))
			if err := sparsetest.WriteFile(path, bad); err != nil {
				t.Fatal(err)
			}
			s, err := Open(path, o)
			if err != nil {
				refused++
				continue
			}
			for range s.Mailbox().List(t.Context(), "ann1", "") {
			}
			s.Close()
		}
	}
	if refused == 0 {
		t.Error("Open refused no damaged file")
	}
}

func listIDs(t testing.TB, s *Store, recipient string) (ids []string) {
	t.Helper()
	for m, err := range s.Mailbox().List(t.Context(), recipient, "") {
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, m.ID)
	}
	return ids
}

func TestFailedTaskDoesNotFailItsBatch(t *testing.T) {
	bothWays(t, testFailedTaskDoesNotFailItsBatch)
}

func testFailedTaskDoesNotFailItsBatch(t *testing.T, o Options) {
	synctest.Test(t, func(t *testing.T) {
		s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
		s.beginOverlay(t)
		want := []error{nil, nil, errors.New("this task fails"), nil, nil}
		var works []func(*txn) error
		for i, outcome := range want {
			works = append(works, func(x *txn) error {
				_, err := x.mail.append(newAddition("ann", fmt.Append(nil, "message ", i)))
				return cmp.Or(err, outcome)
			})
		}
		if got := s.together(t, works...); !slices.Equal(got, want) {
			t.Errorf("got the outcomes %v, want %v", got, want)
		}
		if got, err := s.Recount(t.Context()); err != nil || got.Messages != 4 {
			t.Errorf("the totals are %+v, %v; want 4 messages", got, err)
		}
	})
}

func TestBodyRemovedWhileItIsRead(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	ids := s.mustAdd(t, make([]byte, 10*format.PieceBytes), "ann")
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		n, err := m.Body.WriteTo(writerFunc(func(p []byte) (int, error) {
			if _, err := s.Mailbox().Remove(t.Context(), "ann", ids); err != nil {
				t.Error(err)
			}
			return len(p), nil
		}))
		if !errors.Is(err, storage.ErrGone) || n != format.PieceBytes {
			t.Errorf("WriteTo = %d, %v; want %d and %v", n, err, format.PieceBytes, storage.ErrGone)
		}
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// An open transaction would keep freed pages from being used again, and the file would grow.
func TestNoTransactionIsOpenWhileTheCallerHasAMessage(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	s.mustAdd(t, make([]byte, 1<<20), "ann")
	for range s.Mailbox().List(t.Context(), "ann", "") {
		for range 200 {
			ids := s.mustAdd(t, make([]byte, 64<<10), "bob")
			if _, err := s.Mailbox().Remove(t.Context(), "bob", ids); err != nil {
				t.Fatal(err)
			}
		}
	}
	if size := s.file.Space().Size(); size > 8<<20 {
		t.Errorf("the file grew to %d bytes for 1 MiB of mail", size)
	}
}

func newAddition(recipient string, body []byte) addition {
	owners := []format.Owner{format.OwnerOf(recipient)}
	return addition{owners: owners, persons: owners, body: body, checksum: format.Checksum(body)}
}

// damage changes the bytes of a file.
func damage(t testing.TB, path string, change func(raw []byte) []byte) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err == nil {
		err = sparsetest.WriteFile(path, change(raw))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// A Refusal ends the service, so it must say what to do, and the file must stay as it is.
func TestOpenSaysWhatToDoAboutADamagedFile(t *testing.T) {
	bothWays(t, testOpenSaysWhatToDoAboutADamagedFile)
}

func testOpenSaysWhatToDoAboutADamagedFile(t *testing.T, o Options) {
	for name, change := range map[string]func(raw []byte) []byte{
		"truncated":              func(raw []byte) []byte { return raw[:5*pageBytes] },
		"zeros instead of pages": func(raw []byte) []byte { clear(raw[2*pageBytes:]); return raw },
		"zeros instead of the first page": func(raw []byte) []byte {
			clear(raw[:pageBytes])
			return raw
		},
		"wrong magic numbers": func(raw []byte) []byte {
			raw[16], raw[pageBytes+16] = 0, 0
			return raw
		},
		"branches that lead to themselves": func(raw []byte) []byte {
			for at := 2 * pageBytes; at < len(raw); at += pageBytes {
				if isBranchPage(raw, at/pageBytes) {
					binary.LittleEndian.PutUint64(raw[at+16+8:], uint64(at/pageBytes))
				}
			}
			return raw
		},
	} {
		for _, closed := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", closed ", closed), func(t *testing.T) {
				path := newStoreFileWith(t, o, closed)
				damage(t, path, change)
				before, _ := os.ReadFile(path)
				_, err := Open(path, o)
				if _, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(err.Error(), "holdmail salvage") {
					t.Errorf("Open = %v; want a Refusal that names holdmail salvage", err)
				}
				if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
					t.Error("the file was changed")
				}
			})
		}
	}
}
