package bolt

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

// unpack writes a file from testdata to folder. The holdmail of that version made each file at
// createdAt. The files of version 1 hold a small message for ann, a large one for ann and
// bob, and a live challenge.
func unpack(t *testing.T, name, folder string) (path string) {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(folder, "holdmail.db")
	if err := sparsetest.WriteFile(path, raw); err != nil {
		t.Fatal(err)
	}
	return path
}

func createdAt() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) }

func TestOpenVersion1(t *testing.T) {
	for _, tt := range []struct {
		name      string
		challenge bool // survived the stop
	}{
		{"version1-closed.db.gz", true},
		{"version1-crashed.db.gz", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path, o := unpack(t, tt.name, t.TempDir()), smallOptions()
			o.Clock = clock.NewFake(createdAt())
			s := mustOpen(t, path, o)
			if live, err := s.Challenges().Consume(t.Context(), "kept"); live != tt.challenge || err != nil {
				t.Errorf("the challenge is live: %v, %v; want %v", live, err, tt.challenge)
			}
			large := bytes.Repeat([]byte("large "), 5000)
			wantMail(t, s, "ann", []byte("small"), large)
			wantMail(t, s, "bob", large)
			id := s.mustDeliver(t, []byte("first"), "hook")
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}

			s = mustOpen(t, path, o) // it has the present version now
			wantMail(t, s, "bob", large)
			if sealed, err := s.Hooks().Sealed(t.Context(), id); string(sealed) != "first" {
				t.Errorf("the first delivery is %q, %v", sealed, err)
			}
			if got, err := s.Recount(t.Context()); err != nil || got.Messages != 3 {
				t.Errorf("the totals are %+v, %v; want 3 messages", got, err)
			}
		})
	}
}

// The version 2 files hold a small message for ann, a large one for ann and bob that cid
// has removed, and two deliveries, the first of which was added last.
func TestOpenVersion2(t *testing.T) {
	for _, tt := range []struct {
		name      string
		challenge bool // survived the stop
	}{
		{"version2-closed.db.gz", true},
		{"version2-crashed.db.gz", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path, o := unpack(t, tt.name, t.TempDir()), smallOptions()
			c := clock.NewFake(createdAt())
			o.Clock = c
			s := mustOpen(t, path, o)
			if live, err := s.Challenges().Consume(t.Context(), "kept"); live != tt.challenge || err != nil {
				t.Errorf("the challenge is live: %v, %v; want %v", live, err, tt.challenge)
			}
			large := bytes.Repeat([]byte("large "), 5000)
			wantMail(t, s, "ann", []byte("small"), large)
			wantMail(t, s, "bob", large)
			wantMail(t, s, "cid")
			var sealed [][]byte
			for d, err := range s.Hooks().List(t.Context(), "") {
				if err != nil {
					t.Fatal(err)
				}
				b, err := s.Hooks().Sealed(t.Context(), d.ID)
				if err != nil {
					t.Fatal(err)
				}
				sealed = append(sealed, b)
			}
			if !slices.EqualFunc(sealed, [][]byte{[]byte("small"), large}, bytes.Equal) {
				t.Errorf("%d deliveries; want the small one and the large one", len(sealed))
			}
			if got, err := s.Recount(t.Context()); err != nil || got.Messages != 3 {
				t.Errorf("the totals are %+v, %v; want 3 messages", got, err)
			}
			c.Advance(o.MessageTTL)
			s.mustAdd(t, []byte("new"), "ann")
			s.mustDeliver(t, []byte("new"), "hook")
			mail, errMail := s.Recount(t.Context())
			hooks, errHooks := s.Hooks().Recount(t.Context())
			if mail.Messages != 1 || hooks.Deliveries != 1 || errMail != nil || errHooks != nil {
				t.Errorf("the totals after expiry are %+v and %+v; %v, %v", mail, hooks, errMail, errHooks)
			}
		})
	}
}

// upgradeFile does the upgrade, and nothing else of Open.
func upgradeFile(t *testing.T, path string, o Options) {
	t.Helper()
	s, errDone := newStore(o), errors.New("upgraded")
	_, err := file.OpenVerified(path, s.opts.ofFile(), func(f *file.File) (file.Tables, error) {
		s.file = f
		return nil, cmp.Or(s.upgrade(), errDone)
	})
	if !errors.Is(err, errDone) {
		t.Fatal(err)
	}
}

// A crash during an upgrade must leave the old version or the new one.
func TestUpgradeIsOneCommit(t *testing.T) {
	for version := 1; version < format.Version; version++ {
		path := unpack(t, fmt.Sprintf("version%d-crashed.db.gz", version), t.TempDir())
		before := transaction(t, path)
		for range 2 { // the second call does nothing
			upgradeFile(t, path, smallOptions())
			if n := transaction(t, path) - before; n != 1 {
				t.Errorf("upgrading version %d took %d commits, want 1", version, n)
			}
		}
	}
}

// The records of version 3 say when they expire, so the present TTL must not count for them.
func TestUpgradeFromVersion3KeepsTheStateOfTheLogs(t *testing.T) {
	path := unpack(t, "version3-crashed.db.gz", t.TempDir())
	states := func() (mail, hooks format.LogState) {
		err := file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) (err error) {
			if mail, err = format.ReadState(tx, format.TotalsKey); err == nil {
				hooks, err = format.ReadState(tx, format.HookTotalsKey)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return mail, hooks
	}
	mail, hooks := states()
	o := smallOptions()
	o.MessageTTL, o.HookTTL = 1234*time.Hour, 1234*time.Hour
	upgradeFile(t, path, o)
	if m, h := states(); m != mail || h != hooks {
		t.Errorf("the states are %+v and %+v; want %+v and %+v", m, h, mail, hooks)
	}
}

// transaction returns the number of the last commit.
func transaction(t testing.TB, path string) (n int) {
	t.Helper()
	must(t, file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) error { n = tx.ID(); return nil }))
	return n
}

func wantMail(t *testing.T, s *Store, recipient string, want ...[]byte) {
	t.Helper()
	var got [][]byte
	for m, err := range s.Mailbox().List(t.Context(), recipient, "") {
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		if _, err := m.Body.WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		got = append(got, b.Bytes())
	}
	if !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("%s has %d messages; want the expected %d", recipient, len(got), len(want))
	}
}

func (s *Store) deliver(t testing.TB, sealed []byte, hook string) (id string, err error) {
	t.Helper()
	id, received, err := s.Hooks().Reserve()
	if err != nil {
		t.Fatal(err)
	}
	return id, s.Hooks().Add(t.Context(), storage.Delivery{ID: id, Hook: storage.Hook(format.OwnerOf(hook)), Received: received, Sealed: sealed})
}

func (s *Store) mustDeliver(t testing.TB, sealed []byte, hook string) (id string) {
	t.Helper()
	id, err := s.deliver(t, sealed, hook)
	if err != nil {
		t.Fatal(err)
	}
	return id
}
