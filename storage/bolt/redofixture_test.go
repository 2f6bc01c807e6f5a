package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/bolt/internal/overlay"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redo"
)

// loggedBody is small enough for a record of several blocks, and large enough for a bucket of its own.
func loggedBody() []byte { return bytes.Repeat([]byte("logged "), 1500) }

// fixtureDelivery returns the id of a delivery in a fixture. They count from 1.
func fixtureDelivery(n int) string {
	return fmt.Sprintf("%016x%s", n, strings.Repeat(fmt.Sprint(n-1), 16))
}

// loggedChanges returns a change of each kind that a redo log takes, for a store with the content of writeFixture. Each is
// one record.
func loggedChanges(t *testing.T, s *Store) []func() error {
	ctx, mail, home := t.Context(), s.Mailbox(), s.Hooks().Of(storage.Computer{1})
	add := func(e storage.Envelope) func() error {
		return func() error { _, err := mail.Add(ctx, e); return err }
	}
	remove := func(recipient string, nth int) func() error {
		return func() error { _, err := mail.Remove(ctx, recipient, listIDs(t, s, recipient)[nth:][:1]); return err }
	}
	settle := func(nth int, c storage.Settlement) func() error {
		return func() error { _, err := mail.Settle(ctx, s.noteIDs(t)[nth], c); return err }
	}
	return []func() error{
		add(storage.Envelope{Recipients: []string{"eve"}, Body: []byte("removed")}),
		add(storage.Envelope{Recipients: []string{"eve", "fay"}, Body: loggedBody(), Source: storage.Source{Onion: true}}),
		add(storage.Envelope{Recipients: []string{"eve"}, Body: []byte("for ten minutes"), TTL: 10 * time.Minute}),
		add(storage.Envelope{Recipients: []string{"outbox eve"}, Body: []byte("waits"), Note: []byte("first")}),
		remove("eve", 0), // from the log
		remove("bob", 0), // one copy of a body in the file
		remove("ann", 1), // the last copy, and so its bucket
		settle(1, storage.Settlement{From: []byte("first"), Note: []byte("second")}),
		settle(0, storage.Settlement{Remove: []string{"outbox dan"}, Add: []storage.Envelope{{Recipients: []string{"dan"}, Body: []byte("settled")}}}),
		func() error { return s.setPolicy(t, "eve", 1, "logged") },
		func() error {
			return s.Rows().Change(ctx, storage.RowChange{Set: []storage.Row{{Key: "logged", Value: []byte("row")}, {Key: "key"}}})
		},
		func() error {
			_, received, err := s.Hooks().Reserve()
			return errors.Join(err, home.Add(ctx, storage.Delivery{ID: fixtureDelivery(3), Hook: storage.Hook(format.OwnerOf("other")), Received: received, Sealed: []byte("logged")}))
		},
		func() error { _, err := home.Remove(ctx, []string{fixtureDelivery(2)}); return err },
		func() error { return home.Register(ctx, []storage.Hook{storage.Hook(format.OwnerOf("other"))}) },
		func() error {
			return s.Transfer().Copy(ctx, otherStore(), []storage.ReadEnvelope{{Content: []byte("copied"),
				Position: 5, Copies: []storage.KeptCopy{{Owner: storage.Name(format.OwnerOf("gus"))}}, Received: createdAt(), Left: time.Hour}})
		},
		func() error {
			s.opts.Clock.(*clock.Fake).Advance(time.Minute) // ann's short-lived message
			return mail.RemoveExpired(ctx)
		},
	}
}

// writeRedoFixture returns the path of a crashed store that has the content of writeFixture in its pages, and
// loggedChanges in its redo log.
func writeRedoFixture(t *testing.T) (crashed string) {
	t.Helper()
	o := smallOptions()
	o.tuning.RedoBytes = redo.Size
	s := newFixture(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	fillFixture(t, s)
	s.commitOverlay(t)
	for i, change := range loggedChanges(t, s) {
		must(t, change())
		if n := s.logState(t).records; n != i+1 {
			t.Fatalf("the log has %d records after %d changes", n, i+1)
		}
	}
	return crashAndClose(t, s)
}

// contentWithRedo is like content, with the changes in the redo log. It leaves out what depends on the random ID of the log.
func contentWithRedo(t *testing.T, path string) (lines []string) {
	t.Helper()
	var walk func(at string, b tree) error
	walk = func(at string, b tree) error {
		lines = append(lines, fmt.Sprintf("%s: bucket with sequence %d", at, b.Sequence()))
		return b.ForEach(func(k, v []byte) error {
			switch {
			case v == nil:
				return walk(fmt.Sprintf("%s/%q", at, k), b.Bucket(k))
			case bytes.Equal(k, format.RedoKey) || bytes.Equal(k, format.HeadSumKey):
				lines = append(lines, fmt.Sprintf("%s/%q has %d bytes", at, k, len(v)))
			default:
				lines = append(lines, fmt.Sprintf("%s/%q = %x %d %x", at, k, v[:min(len(v), 100)], len(v), format.Checksum(v)))
			}
			return nil
		})
	}
	must(t, file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) error { return walk("", tx.Top()) }))
	return lines
}

const redoFormatAdvice = "increase redoVersion, and keep reading the old version"

func redoFixtureName() string { return fmt.Sprintf("version%d-crashed.db.gz", format.RedoVersion) }

// TestRedoFormatHasAFixture is TestFormatHasAFixture for a file with a redo log.
func TestRedoFormatHasAFixture(t *testing.T) {
	crashed, name := writeRedoFixture(t), redoFixtureName()
	if _, err := os.Stat(filepath.Join("testdata", name)); err != nil {
		if os.Getenv("HOLDMAIL_WRITE_FIXTURES") == "" {
			t.Fatalf("version %d of the file has no fixture: run this test with HOLDMAIL_WRITE_FIXTURES=1, and add a test that opens it: %v", format.RedoVersion, err)
		}
		pack(t, crashed, name)
	}
	if got, want := contentWithRedo(t, crashed), contentWithRedo(t, unpack(t, name, t.TempDir())); !slices.Equal(got, want) {
		t.Errorf("the content of a store is no longer that of %s: %s\ngot:\n%s\nwant:\n%s", name, redoFormatAdvice, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// bufferAt is a file in memory that cannot grow.
type bufferAt []byte

func (b bufferAt) WriteAt(p []byte, at int64) (int, error) { return copy(b[at:], p), nil }

// A program that reads old sectors could still write others, which the release of the fixture would take for damage.
func TestTheSectorsOfARedoLogAreThoseOfTheFixture(t *testing.T) {
	path := unpack(t, redoFixtureName(), t.TempDir())
	raw, err := os.ReadFile(path)
	must(t, err)
	must(t, file.ViewClosed(path, file.LockTimeout, func(tx *layered.Tx) error {
		secret := tx.Bucket(format.HeadBucket).Get(format.SecretKey)
		named, _ := format.DecodeRedoHead(tx.Bucket(format.HeadBucket).Get(format.RedoKey))
		place := redo.Place{ID: named.ID, Offset: format.RedoOffset(tx), Bytes: named.Bytes}
		found := redo.Read(bytes.NewReader(raw), place, secret, named.Commit)
		w, _ := redo.New(secret, place.Bytes)
		w.ID = place.ID
		written := make(bufferAt, place.Bytes)
		for _, record := range found.Records {
			must(t, w.Append(written, named.Commit, record))
		}
		written = bytes.TrimRight(written, "\x00")
		if len(found.Records) == 0 || !bytes.HasPrefix(raw[place.Offset:], written) {
			t.Errorf("%d records are written as other sectors than in %s: %s", len(found.Records), redoFixtureName(), redoFormatAdvice)
		}
		return nil
	}))
}

func TestARecordHasFourKindsOfChanges(t *testing.T) {
	b, path := overlay.Begin(nil), overlay.Path{[]byte("a"), []byte("bc")}
	b.Create(path[:1], path[1])
	b.Put(path, []byte("k"), bytes.Repeat([]byte("v"), 200))
	b.Remove(nil, []byte("old"), true)
	b.SetSequence(path, 258)
	want := "\x03\x01\x01a\x02bc\x00" +
		"\x01\x02\x01a\x02bc\x01k\xc8\x01" + strings.Repeat("v", 200) +
		"\x02\x00\x03old\x00" +
		"\x04\x02\x01a\x02bc\x00\x08\x00\x00\x00\x00\x00\x00\x01\x02"
	if got := string(b.Record()); got != want {
		t.Errorf("the record is %q, want %q: %s", got, want, redoFormatAdvice)
	}
	for kind := range 256 {
		_, err := overlay.Replay([][]byte{append([]byte{byte(kind)}, "\x00\x01k\x08its size"...)})
		if isKnown := kind >= 1 && kind <= 4; (err == nil) != isKnown {
			t.Errorf("a change of the kind %d gives the error %v: %s", kind, err, redoFormatAdvice)
		}
	}
}

// Each tool must find all that is in the log.
func TestOpenVersion11(t *testing.T) { testOpenWithLog(t, "version11-crashed.db.gz") }
func TestOpenVersion12(t *testing.T) { testOpenWithLog(t, "version12-crashed.db.gz") }

func testOpenWithLog(t *testing.T, fixture string) {
	for name, prepare := range map[string]func(t *testing.T, path string) string{
		"Open": func(_ *testing.T, path string) string { return path },
		"CopyFile": func(t *testing.T, path string) string {
			f, err := CopyFile(t.Context(), path, noProgress)
			return save(t, f, err)
		},
		"Salvage": func(t *testing.T, path string) string {
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(what string) { t.Error("lost:", what) })
			must(t, err)
			return path + ".new"
		},
		"PrepareRestore": func(t *testing.T, path string) string {
			r, err := PrepareRestore(t.Context(), path, path+".new", everyKindOptions())
			must(t, err)
			_, err = r.Replace()
			must(t, errors.Join(err, r.Close()))
			return path + ".new"
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openLater(t, prepare(t, unpack(t, fixture, t.TempDir())), time.Minute)
			wantLoggedChanges(t, s)
			must(t, s.Close())
			isVersion10 := func(line string) bool { return strings.HasPrefix(line, `holdmail/"schema" = 3130 `) }
			if lines := content(t, s.file.Path()); !slices.ContainsFunc(lines, isVersion10) {
				t.Errorf("after a stop the file has\n%s\nwant version 10", strings.Join(lines, "\n"))
			}
		})
	}
}

// wantLoggedChanges fails the test unless the store has the result of loggedChanges.
func wantLoggedChanges(t *testing.T, s *Store) {
	t.Helper()
	ctx, home := t.Context(), s.Hooks().Of(storage.Computer{1})
	if found, err := s.Verify(ctx, noProgress); err != nil || len(found.Damaged) > 0 || found.Held.Messages != 7 {
		t.Errorf("Verify = %+v, %v; want 7 messages and no damage", found, err)
	}
	wantMail(t, s, "ann", []byte("small"))
	wantMail(t, s, "bob")
	wantMail(t, s, "dan", []byte("settled"))
	wantMail(t, s, "eve", loggedBody(), []byte("for ten minutes"))
	wantMail(t, s, "fay", loggedBody())
	wantMail(t, s, "gus", []byte("copied"))
	wantMail(t, s, "outbox dan")
	wantMail(t, s, "outbox eve", []byte("waits"))
	notes := s.noteIDs(t)
	if len(notes) != 1 {
		t.Fatalf("%d notes, want 1", len(notes))
	}
	if e, err := s.Mailbox().Noted(ctx, notes[0]); err != nil || string(e.Note) != "second" {
		t.Errorf("the note is %q, %v; want the second", e.Note, err)
	}
	p, err := s.Mailbox().Policies(ctx, storage.PolicyScope{Recipient: "dan", Persona: "work"}, storage.PolicyScope{Recipient: "eve"})
	if err != nil || string(p[0].Document) != "policy" || string(p[1].Document) != "logged" {
		t.Errorf("the policies are %+v, %v; want dan's and eve's", p, err)
	}
	if rows, err := s.Rows().Range(ctx, "a", "z", 9); err != nil || len(rows) != 1 || string(rows[0].Value) != "row" {
		t.Errorf("the rows are %q, %v; want only the logged one", rows, err)
	}
	for n, want := range map[int]string{1: "small", 2: "", 3: "logged"} {
		if sealed, err := home.Sealed(ctx, fixtureDelivery(n)); string(sealed) != want || errors.Is(err, storage.ErrGone) != (want == "") {
			t.Errorf("delivery %d is %q, %v; want %q", n, sealed, err, want)
		}
	}
	if hooks, err := home.Registered(ctx); err != nil || !slices.Equal(hooks, []storage.Hook{storage.Hook(format.OwnerOf("other"))}) {
		t.Errorf("the hooks are %x, %v; want only the other one", hooks, err)
	}
	s.opts.Clock.(*clock.Fake).Advance(10 * time.Minute)
	wantMail(t, s, "eve", loggedBody())
}
