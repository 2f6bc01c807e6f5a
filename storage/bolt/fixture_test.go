package bolt

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/internal/ids"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
)

// newFixture creates a store at path that is the same each time, because the secret and the clock are.
func newFixture(t *testing.T, path string, o Options) *Store {
	t.Helper()
	if err := create(path); err != nil {
		t.Fatal(err)
	}
	db, err := bbolt.Open(path, 0o600, boltOptions())
	if err != nil {
		t.Fatal(err)
	}
	err = updateHead(db, func(tx *layered.Tx) error {
		return tx.Bucket(format.HeadBucket).Put(format.SecretKey, bytes.Repeat([]byte("s"), ids.SecretBytes))
	})
	if err != nil || db.Close() != nil {
		t.Fatal(err)
	}
	o.Clock = clock.NewFake(createdAt())
	return mustOpen(t, path, o)
}

// writeFixture writes a store at path, and a copy of it from before it was closed. The store has every kind of record: small
// and large, for one owner and for several, from every kind of source, in order and out of order,
// an extra copy with a note. It also has a policy, a row, and deliveries for a home computer.
func writeFixture(t *testing.T, path string, o Options) (crashed string) {
	t.Helper()
	s := newFixture(t, path, o)
	fillFixture(t, s)
	return crashAndClose(t, s)
}

// fillFixture gives a store the content of writeFixture.
func fillFixture(t *testing.T, s *Store) {
	t.Helper()
	add := func(e storage.Envelope) []string {
		added, err := s.Mailbox().Add(t.Context(), e)
		if err != nil {
			t.Fatal(err)
		}
		return added
	}
	large := bytes.Repeat([]byte("large "), 5000)
	add(storage.Envelope{Recipients: []string{"ann"}, Body: []byte("small"), Source: storage.Source{Name: "203.0.113.7/32"}})
	shared := add(storage.Envelope{Recipients: []string{"ann", "bob", "cid"}, Body: large, Source: storage.Source{Onion: true}})
	add(storage.Envelope{Recipients: []string{"ann"}, Body: []byte("short-lived"), TTL: time.Minute})
	add(storage.Envelope{Recipients: []string{"outbox dan"}, Body: []byte("noted"), Note: []byte("note"), Extras: []storage.Extra{{Recipient: "outbox dan"}}})
	err := s.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: "dan", Persona: "work"},
		storage.PolicyRecord{Revision: 1, Document: []byte("policy")}, storage.Source{Name: "203.0.113.7/32"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Rows().Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: "key", Value: []byte("value")}}}); err != nil {
		t.Fatal(err)
	}
	s.mustRemove(t, "cid", shared[2:])
	for i, sealed := range [][]byte{[]byte("small"), large} {
		id, received, err := s.Hooks().Reserve()
		if err != nil {
			t.Fatal(err)
		}
		id = id[:16] + strings.Repeat(fmt.Sprint(i), 16) // instead of random digits
		err = s.Hooks().Of(storage.Computer{1}).Add(t.Context(), storage.Delivery{ID: id, Hook: storage.Hook(format.OwnerOf("hook")), Received: received, Sealed: sealed})
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Hooks().Of(storage.Computer{1}).Register(t.Context(), []storage.Hook{storage.Hook(format.OwnerOf("hook"))}); err != nil {
		t.Fatal(err)
	}
	if err := s.Challenges().Issue(t.Context(), "kept"); err != nil {
		t.Fatal(err)
	}
}

// crashAndClose closes a store, and returns the path of a copy from before.
func crashAndClose(t *testing.T, s *Store) (crashed string) {
	t.Helper()
	crashed = s.file.Path() + "-crashed"
	if err := sparsetest.WriteFile(crashed, s.Crash(t)); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return crashed
}

// writeCopiedFixture writes a store that got its mail from another one, and may get more.
func writeCopiedFixture(t *testing.T, path string) {
	t.Helper()
	s := newFixture(t, path, OptionsWithoutLog(smallOptions()))
	err := s.Transfer().Copy(t.Context(), otherStore(), []storage.ReadEnvelope{{
		Position: 5, Copies: []storage.KeptCopy{{Owner: storage.Name(format.OwnerOf("ann"))}}, Received: createdAt(), Left: time.Minute,
		Content: []byte("copied"),
	}})
	if err = errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
}

func otherStore() storage.Origin { return storage.Origin{1, 2, 3} }

// TestFormatHasAFixture fails if the content of the file changes without a new version, and if a
// version has no files in testdata. With HOLDMAIL_WRITE_FIXTURES=1 it writes missing files. Files
// that are there never change, because stores like them exist.
func TestFormatHasAFixture(t *testing.T) {
	closed := filepath.Join(t.TempDir(), "holdmail.db")
	crashed := writeFixture(t, closed, OptionsWithoutLog(smallOptions()))
	copied := filepath.Join(t.TempDir(), "holdmail.db")
	writeCopiedFixture(t, copied)
	for _, tt := range []struct{ name, path string }{
		{fmt.Sprintf("version%d-copied.db.gz", format.Version), copied},
		{fmt.Sprintf("version%d-closed.db.gz", format.Version), closed},
		{fmt.Sprintf("version%d-crashed.db.gz", format.Version), crashed},
	} {
		if _, err := os.Stat(filepath.Join("testdata", tt.name)); err != nil {
			if os.Getenv("HOLDMAIL_WRITE_FIXTURES") == "" {
				t.Fatalf("version %d of the file has no fixture: run this test with HOLDMAIL_WRITE_FIXTURES=1, and add a test that opens it: %v", format.Version, err)
			}
			pack(t, tt.path, tt.name)
		}
		got, want := content(t, tt.path), content(t, unpack(t, tt.name, t.TempDir()))
		if !slices.Equal(got, want) {
			t.Errorf("the content of a store is no longer that of version %d (%s): increase schemaVersion, and keep reading the old version\ngot:\n%s\nwant:\n%s",
				format.Version, tt.name, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// Only the number of commits tells that the store has had a redo log.
func TestAnOrderlyStopLeavesTheFormatWithoutALog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "holdmail.db")
	writeFixture(t, path, smallOptions())
	isCommitNumber := func(line string) bool { return strings.HasPrefix(line, `holdmail/"closed"`) }
	got := slices.DeleteFunc(content(t, path), isCommitNumber)
	want := slices.DeleteFunc(content(t, unpack(t, fmt.Sprintf("version%d-closed.db.gz", format.Version), t.TempDir())), isCommitNumber)
	if !slices.Equal(got, want) {
		t.Errorf("the file has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func pack(t *testing.T, path, name string) {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := z.Write(raw); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join("testdata", name), b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// content returns all keys and values of a file, one a line, with the large ones shortened.
func content(t testing.TB, path string) (lines []string) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, boltOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	return contentOf(t, db)
}

func contentOf(t testing.TB, db *bbolt.DB) (lines []string) {
	t.Helper()
	var walk func(at string, b *bbolt.Bucket) error
	walk = func(at string, b *bbolt.Bucket) error {
		lines = append(lines, fmt.Sprintf("%s: bucket with sequence %d", at, b.Sequence()))
		return b.ForEach(func(k, v []byte) error {
			if v == nil {
				return walk(fmt.Sprintf("%s/%q", at, k), b.Bucket(k))
			}
			lines = append(lines, fmt.Sprintf("%s/%q = %x %d %x", at, k, v[:min(len(v), 100)], len(v), format.Checksum(v)))
			return nil
		})
	}
	err := db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bbolt.Bucket) error { return walk(string(name), b) })
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func TestOpenVersion3(t *testing.T) {
	for _, tt := range []struct {
		name      string
		challenge bool // survived the stop
	}{
		{"version3-closed.db.gz", true},
		{"version3-crashed.db.gz", false},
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
			wantMail(t, s, "ann", []byte("small"), large, []byte("short-lived"))
			wantMail(t, s, "bob", large)
			wantMail(t, s, "cid")
			c.Advance(time.Minute)
			wantMail(t, s, "ann", []byte("small"), large)
			c.Advance(24 * time.Hour)
			s.mustAdd(t, []byte("new"), "cid")
			u, err := s.Mailbox().Usage(t.Context())
			want := storage.Usage{All: storage.Totals{Bytes: 3, Messages: 1}, KnownOwners: 1}
			if err != nil || u != want {
				t.Errorf("Usage = %+v, %v; want %+v", u, err, want)
			}
			if _, err := s.Recount(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// The version 4 files have what those of version 3 have, a note and a policy.
func TestOpenVersion4(t *testing.T) {
	for _, name := range []string{"version4-closed.db.gz", "version4-crashed.db.gz"} {
		t.Run(name, func(t *testing.T) {
			path, o := unpack(t, name, t.TempDir()), smallOptions()
			o.Clock = clock.NewFake(createdAt())
			s := mustOpen(t, path, o)
			wantMail(t, s, "ann", []byte("small"), bytes.Repeat([]byte("large "), 5000), []byte("short-lived"))
			wantMail(t, s, "outbox dan", []byte("noted"))
			for e, err := range s.Mailbox().Notes(t.Context(), "") {
				if err != nil || string(e.Note) != "note" {
					t.Errorf("Notes has %q, %v", e.Note, err)
				}
				if _, err := s.Mailbox().Settle(t.Context(), e.ID, storage.Settlement{Remove: []string{"outbox dan"}}); err != nil {
					t.Error(err)
				}
			}
			wantMail(t, s, "outbox dan")
			p, err := s.Mailbox().Policies(t.Context(), storage.PolicyScope{Recipient: "dan", Persona: "work"})
			if err != nil || p[0].Revision != 1 || string(p[0].Document) != "policy" {
				t.Errorf("the policy is %+v, %v", p, err)
			}
			if _, err := s.Recount(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// Mail that was copied must not be copied again by a newer holdmail.
func TestOpenVersion4WithCopiedMail(t *testing.T) {
	path, o := unpack(t, "version4-copied.db.gz", t.TempDir()), smallOptions()
	o.Clock = clock.NewFake(createdAt())
	s := mustOpen(t, path, o)
	wantMail(t, s, "ann", []byte("copied"))
	for e, err := range s.Transfer().Copied(t.Context(), otherStore()) {
		if err != nil || e.Position != 5 {
			t.Errorf("Copied has the position %d, %v", e.Position, err)
		}
		return
	}
	t.Error("the store does not know that the message was copied")
}

// The version 5 files have what those of version 4 have, and name the home computer of the deliveries.
func TestOpenVersion5(t *testing.T) {
	for _, name := range []string{"version5-closed.db.gz", "version5-crashed.db.gz"} {
		t.Run(name, func(t *testing.T) {
			path, o := unpack(t, name, t.TempDir()), smallOptions()
			o.Clock, o.Computers = clock.NewFake(createdAt()), []storage.Computer{{2}}
			s := mustOpen(t, path, o)
			for c, want := range map[storage.Computer]int64{{1}: 2, {2}: 0} {
				hooks := s.Hooks().Of(c)
				registered, errRegistered := hooks.Registered(t.Context())
				if totals, err := hooks.Totals(t.Context()); totals.Deliveries != want || len(registered) != int(want)/2 || err != nil || errRegistered != nil {
					t.Errorf("computer %v has %+v and %d hooks, %v, %v; want %d deliveries", c, totals, len(registered), err, errRegistered, want)
				}
			}
			if _, err := s.Recount(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

// The deliveries of older versions belong to the only home computer.
func TestUpgradeNamesTheHomeComputer(t *testing.T) {
	for version := 2; version < 5; version++ {
		o := smallOptions()
		o.Clock, o.Computers = clock.NewFake(createdAt()), []storage.Computer{{1}}
		s := mustOpen(t, unpack(t, fmt.Sprintf("version%d-crashed.db.gz", version), t.TempDir()), o)
		totals, err := s.Hooks().Of(storage.Computer{1}).Totals(t.Context())
		if totals.Deliveries != 2 || err != nil {
			t.Errorf("after an upgrade from version %d the home computer has %+v, %v; want 2 deliveries", version, totals, err)
		}
		if _, err := s.Recount(t.Context()); err != nil {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

// firstSeed returns the number in RAPID_SEED, which seeds all random tests, or else 1.
func firstSeed() uint64 {
	n, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64) // 0 if it is unset
	return max(n, 1)
}
