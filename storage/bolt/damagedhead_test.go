package bolt

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

// headField is a bit in the head of a record. The places are those in mail without a note.
type headField struct {
	name     string
	at       int
	bit      byte
	readable bool // the body can still be found and checked
}

func headFields() []headField {
	return []headField{
		{"flags", 0, flagIndexed, true},
		{"expiry long ago", 3, 0x10, true},
		{"expiry far ahead", 4, 0x01, true},
		{"expiry a little off", 8, 0x01, true},
		{"arrival", 16, 0x01, true},
		{"size", 20, 0x01, false},
		{"checksum of the body", recordHead, 0x01, false},
		{"checksum of the head", recordHead + 4, 0x01, true},
		{"owner", recordHead + 8, 0x01, true},
	}
}

// fileOf returns the file of a closed store after fill.
func fileOf(t *testing.T, fill func(*Store)) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "holdmail.db")
	s := mustOpen(t, path, everyKindOptions())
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
				s := openLater(t, writeStore(t, flipFirst(t, raw, logBucket, f.at, f.bit)), 2*time.Hour)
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
			s := openLater(t, writeStore(t, flipFirst(t, raw, hookLogBucket, f.at, f.bit)), 2*time.Hour)
			must(t, s.Hooks().RemoveExpired(t.Context()))
			if held, err := s.Hooks().Totals(t.Context()); held.Deliveries != 1 || err != nil {
				t.Errorf("the store has %+v, %v; want the damaged delivery", held, err)
			}
			if sealed, err := s.Hooks().Sealed(t.Context(), id); string(sealed) != "first" || s.damages.count() != 1 {
				t.Errorf("Sealed = %q, %v, with %d damages; want the delivery, and 1", sealed, err, s.damages.count())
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
			path := writeStore(t, flipFirst(t, raw, logBucket, f.at, f.bit))
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
			must(t, err)
			s := openLater(t, path+".new", time.Hour-time.Second)
			wantMail(t, s, "ann", []byte("mail"))
			s.opts.Clock.(*clock.Fake).Advance(time.Second)
			wantMail(t, s, "ann")
		})
	}
}
