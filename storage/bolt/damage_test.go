package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
)

// A record that cannot be decoded must cost no other record: the mail behind it is listed, other
// mail expires, and deposits are kept.
func TestDamagedRecordAffectsNoOther(t *testing.T) { bothWays(t, testDamagedRecordAffectsNoOther) }

func testDamagedRecordAffectsNoOther(t *testing.T, o Options) {
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	for _, text := range []string{"damaged", "first", "second"} {
		s.mustAdd(t, []byte(text), "ann")
	}
	s.changePages(t, func(tx *layered.Tx) error {
		return tx.Bucket(format.LogBucket).Put(format.SequenceKey(1), make([]byte, 30))
	})
	var got []string
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		if _, err := m.Body.WriteTo(&b); errors.Is(err, storage.ErrDamaged) {
			b.WriteString("damaged")
		}
		got = append(got, b.String())
	}
	if len(got) != 3 || got[0] != "damaged" || got[2] != "second" {
		t.Errorf("the list is %q", got)
	}
	c.Advance(o.MessageTTL)
	s.mustAdd(t, []byte("new"), "bob")
	if totals, err := s.Totals(t.Context()); err != nil || totals.Messages != 2 {
		t.Errorf("the totals are %+v, %v; want the damaged message and the new one", totals, err)
	}
	if _, err := s.Recount(t.Context()); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("Recount: %v; want %v", err, storage.ErrDamaged)
	}
}

// A damaged record in the index of expiries would otherwise be the first to expire for ever, and every
// deposit would fail.
func TestDamagedRecordWithItsOwnTTLAffectsNoOther(t *testing.T) {
	bothWays(t, testDamagedRecordWithItsOwnTTLAffectsNoOther)
}

func testDamagedRecordWithItsOwnTTLAffectsNoOther(t *testing.T, o Options) {
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	for _, text := range []string{"damaged", "missing", "whole"} {
		e := storage.Envelope{Recipients: []string{"ann"}, Body: []byte(text), TTL: time.Minute}
		if _, err := s.Mailbox().Add(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	s.changePages(t, func(tx *layered.Tx) error {
		log := tx.Bucket(format.LogBucket)
		return errors.Join(log.Put(format.SequenceKey(1), make([]byte, 30)), log.Delete(format.SequenceKey(2)))
	})
	c.Advance(time.Minute)
	s.mustAdd(t, []byte("new"), "bob")
	if totals, err := s.Totals(t.Context()); err != nil || totals.Messages != 3 {
		t.Errorf("the totals are %+v, %v; want two damaged messages and the new one", totals, err)
	}
}

// Versions 1 and 2 wrote no checksum.
func TestZerosInOldMailAreNotDelivered(t *testing.T) {
	path := unpack(t, "version2-closed.db.gz", t.TempDir())
	o := smallOptions()
	o.Clock = clock.NewFake(createdAt())
	s := mustOpen(t, path, o)
	s.changePages(t, func(tx *layered.Tx) error { // the large message
		return tx.Bucket(format.LogBucket).Bucket(format.BodyKey(format.SequenceKey(2))).Put(format.PieceKey(0), make([]byte, 30_000))
	})
	for m, err := range s.Mailbox().List(t.Context(), "bob", "") {
		if err != nil {
			t.Fatal(err)
		}
		if n, err := m.Body.WriteTo(io.Discard); n != 0 || !errors.Is(err, storage.ErrDamaged) {
			t.Errorf("WriteTo = %d, %v; want %v", n, err, storage.ErrDamaged)
		}
	}
}

// zeroPages commits the overlay of an open store, and overwrites the pages that have any of the texts, except in the redo
// log. It returns how many there were.
func zeroPages(t *testing.T, s *Store, texts ...[]byte) (pages int) {
	t.Helper()
	s.commitOverlay(t)
	raw, err := os.ReadFile(s.file.Path())
	if err != nil {
		t.Fatal(err)
	}
	for at := 2 * pageBytes; at < len(raw); at += pageBytes {
		if isRedoPage(raw, at/pageBytes) || !slices.ContainsFunc(texts, func(text []byte) bool { return bytes.Contains(raw[at:][:pageBytes], text) }) {
			continue
		}
		pages++
		if _, err := s.file.Space().File().WriteAt(make([]byte, pageBytes), int64(at)); err != nil {
			t.Fatal(err)
		}
	}
	return pages
}

// The disk loses pages of a running store. All mail that is not on them is delivered and can be removed, other
// mail is accepted, and what is damaged is reported once.
func TestADamagedPageCostsOnlyWhatIsOnIt(t *testing.T) {
	bothWays(t, testADamagedPageCostsOnlyWhatIsOnIt)
}

func testADamagedPageCostsOnlyWhatIsOnIt(t *testing.T, o Options) {
	for _, tt := range []struct {
		name  string
		pages func(ids []string, s *Store) [][]byte // texts on the pages that are lost
	}{
		{"a page of records", func([]string, *Store) [][]byte { return [][]byte{[]byte("letter 0050 ")} }},
		{"a page of the index", func(ids []string, s *Store) [][]byte {
			o := format.OwnerOf("ann")
			sequence, _ := s.names.Sequence(o, ids[200])
			return [][]byte{format.EntryKey(o, format.SequenceKey(sequence))}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var log bytes.Buffer
			c := clock.NewFake(time.Now())
			o.Clock, o.Log = c, slog.New(slog.NewTextHandler(&log, nil))
			s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
			var ids []string
			for i := range 400 {
				ids = append(ids, s.mustAdd(t, fmt.Appendf(nil, "letter %04d %s", i, strings.Repeat("x", 100)), "ann")...)
			}
			if n := zeroPages(t, s, tt.pages(ids, s)...); n == 0 {
				t.Fatal("no page was damaged")
			}
			var got []string
			for range 3 {
				got = nil
				for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
					if err != nil {
						t.Fatal(err)
					}
					if _, err := m.Body.WriteTo(io.Discard); err == nil {
						got = append(got, m.ID)
					}
				}
			}
			if len(got) < 250 || len(got) == 400 || got[len(got)-1] != ids[399] {
				t.Errorf("%d of 400 messages are delivered", len(got))
			}
			if err := s.Mailbox().Ready(t.Context()); !errors.Is(err, storage.ErrPartlyDamaged) {
				t.Errorf("Ready = %v, want %v", err, storage.ErrPartlyDamaged)
			}
			f, err := s.Figures(t.Context())
			if err != nil || f.Damaged == 0 || f.Damaged != strings.Count(log.String(), "\n") {
				t.Errorf("%d damages, %v; the log is\n%s", f.Damaged, err, &log)
			}
			s.mustAdd(t, []byte("new"), "bob")
			if n, err := s.Mailbox().Remove(t.Context(), "ann", ids[390:]); n != 10 || err != nil {
				t.Errorf("Remove = %d, %v; want 10", n, err)
			}
			c.Advance(o.MessageTTL + time.Second)
			for range 10 {
				s.mustAdd(t, []byte("new"), "bob")
			}
			if err := s.Mailbox().Ready(t.Context()); !errors.Is(err, storage.ErrPartlyDamaged) {
				t.Errorf("Ready = %v, want %v", err, storage.ErrPartlyDamaged)
			}
		})
	}
}

// A large body has pages of its own. Without them, its message can still be removed, and expire.
func TestAMessageWithADamagedBodyCanBeRemoved(t *testing.T) {
	bothWays(t, testAMessageWithADamagedBodyCanBeRemoved)
}

func testAMessageWithADamagedBodyCanBeRemoved(t *testing.T, o Options) {
	c := clock.NewFake(time.Now())
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	s.beginOverlay(t)
	removed := s.mustAdd(t, bytes.Repeat([]byte("removed "), 50_000), "ann")
	s.mustAdd(t, bytes.Repeat([]byte("expired "), 50_000), "ann")
	if zeroPages(t, s, bytes.Repeat([]byte("removed "), 3), bytes.Repeat([]byte("expired "), 3)) < 100 {
		t.Fatal("the bodies were not damaged")
	}
	for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		if n, err := m.Body.WriteTo(io.Discard); n != 0 || !errors.Is(err, storage.ErrDamaged) {
			t.Errorf("WriteTo = %d, %v; want %v", n, err, storage.ErrDamaged)
		}
	}
	if n, err := s.Mailbox().Remove(t.Context(), "ann", removed); n != 1 || err != nil {
		t.Errorf("Remove = %d, %v; want 1", n, err)
	}
	c.Advance(o.MessageTTL)
	s.mustAdd(t, []byte("new"), "bob")
	if totals, err := s.Totals(t.Context()); err != nil || totals.Messages != 1 {
		t.Errorf("the totals are %+v, %v; want only the new message", totals, err)
	}
}

// headField is a bit in the head of a record. The places are those in mail without a note.
type headField struct {
	name     string
	at       int
	bit      byte
	readable bool // the body can still be found and checked
}

func headFields() []headField {
	return []headField{
		{"flags", 0, format.FlagIndexed, true},
		{"expiry long ago", 3, 0x10, true},
		{"expiry far ahead", 4, 0x01, true},
		{"expiry a little off", 8, 0x01, true},
		{"arrival", 16, 0x01, true},
		{"size", 20, 0x01, false},
		{"checksum of the body", format.RecordHeadBytes, 0x01, false},
		{"checksum of the head", format.RecordHeadBytes + 4, 0x01, true},
		{"owner", format.RecordHeadBytes + 8, 0x01, true},
	}
}

// fileOf returns the file of a closed store after fill.
func fileOf(t *testing.T, fill func(*Store)) []byte {
	t.Helper()
	return fileWith(t, everyKindOptions(), fill)
}

func fileWith(t *testing.T, o Options, fill func(*Store)) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, o)
	fill(s)
	must(t, s.Close())
	raw, err := os.ReadFile(path)
	must(t, err)
	return raw
}

// flipFirst returns the file with changed bits in the first value of a bucket.
func flipFirst(t *testing.T, raw, bucket []byte, at int, bits byte) []byte {
	return changeStore(t, raw, func(tx *bbolt.Tx) error {
		in, key, value := firstValue(tx.Bucket(bucket))
		value = bytes.Clone(value)
		value[at] ^= bits
		return in.Put(key, value)
	})
}

// openLater opens a store, and lets time pass.
func openLater(t *testing.T, path string, d time.Duration) *Store {
	o := everyKindOptions()
	s := mustOpen(t, path, o)
	o.Clock.(*clock.Fake).Advance(d)
	return s
}

func TestMailWithADamagedHeadDoesNotExpire(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Minute} { // in order, and in the index of expiries
		raw := fileOf(t, func(s *Store) {
			for _, name := range []string{"ann", "bob"} {
				_, err := s.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{name}, Body: []byte("mail"), TTL: ttl})
				must(t, err)
			}
		})
		for _, f := range headFields() {
			t.Run(fmt.Sprint(f.name, " ", ttl), func(t *testing.T) {
				s := openLater(t, writeStore(t, flipFirst(t, raw, format.LogBucket, f.at, f.bit)), 2*time.Hour)
				s.mustAdd(t, []byte("new"), "cid")
				if held, err := s.Totals(t.Context()); held.Messages != 2 || err != nil {
					t.Errorf("the store has %+v, %v; want the damaged message and the new one", held, err)
				}
				if _, damaged := mustCheck(t, s); len(damaged) == 0 {
					t.Error("Check finds no damage")
				}
				if !f.readable {
					return
				}
				wantMail(t, s, "ann", []byte("mail"))
				s.mustRemove(t, "ann", listIDs(t, s, "ann"))
				_, err := s.verifyWhole(t.Context())
				must(t, err)
			})
		}
	}
}

func TestADeliveryWithADamagedHeadDoesNotExpire(t *testing.T) {
	var id string
	raw := fileOf(t, func(s *Store) {
		id = s.mustDeliver(t, []byte("first"), "hook")
		s.mustDeliver(t, []byte("second"), "hook")
	})
	for _, f := range slices.DeleteFunc(headFields(), func(f headField) bool { return !f.readable }) {
		t.Run(f.name, func(t *testing.T) {
			s := openLater(t, writeStore(t, flipFirst(t, raw, format.HookLogBucket, f.at, f.bit)), 2*time.Hour)
			must(t, s.Hooks().RemoveExpired(t.Context()))
			if held, err := s.Hooks().Totals(t.Context()); held.Deliveries != 1 || err != nil {
				t.Errorf("the store has %+v, %v; want the damaged delivery", held, err)
			}
			if sealed, err := s.Hooks().Sealed(t.Context(), id); string(sealed) != "first" || s.file.Damages.Count() != 1 {
				t.Errorf("Sealed = %q, %v, with %d damages; want the delivery, and 1", sealed, err, s.file.Damages.Count())
			}
			for d, err := range s.Hooks().List(t.Context(), "") {
				if d.Left <= 0 || err != nil {
					t.Errorf("List has %+v, %v; want some time left", d, err)
				}
			}
			if n, err := s.Hooks().Remove(t.Context(), []string{id}); n != 1 || err != nil {
				t.Errorf("Remove = %d, %v; want 1", n, err)
			}
		})
	}
}

func TestSalvageGivesADamagedHeadAFreshLifetime(t *testing.T) {
	raw := fileOf(t, func(s *Store) { s.mustAdd(t, []byte("mail"), "ann") })
	for _, f := range headFields()[:5] {
		t.Run(f.name, func(t *testing.T) {
			path := writeStore(t, flipFirst(t, raw, format.LogBucket, f.at, f.bit))
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
			must(t, err)
			s := openLater(t, path+".new", time.Hour-time.Second)
			wantMail(t, s, "ann", []byte("mail"))
			s.opts.Clock.(*clock.Fake).Advance(time.Second)
			wantMail(t, s, "ann")
		})
	}
}
