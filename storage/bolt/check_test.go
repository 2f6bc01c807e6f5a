package bolt

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

func mustCheck(t testing.TB, s *Store) (read storage.Totals, damaged []string) {
	t.Helper()
	found, err := s.CheckAll(t.Context(), noProgress)
	must(t, err)
	return found.Held, found.Damaged
}

func TestCheckReadsEverything(t *testing.T) {
	for _, name := range []string{"version1-closed.db.gz", "version4-closed.db.gz"} {
		s := mustOpen(t, unpack(t, name, t.TempDir()), smallOptions())
		want, err := s.Totals(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if read, damaged := mustCheck(t, s); read.Messages != want.Messages || len(damaged) > 0 {
			t.Errorf("%s: Check = %+v, %q; want %+v and no damage", name, read, damaged, want)
		}
	}
}

func TestCheckFindsEachDamage(t *testing.T) {
	large := bytes.Repeat([]byte("large "), 20_000)
	for _, tt := range []struct {
		name   string
		damage func(tx *layered.Tx) error
		want   string
	}{
		{"a record", func(tx *layered.Tx) error {
			return tx.Bucket(format.LogBucket).Put(format.SequenceKey(1), make([]byte, 30))
		}, "record "},
		{"a body", func(tx *layered.Tx) error {
			return tx.Bucket(format.LogBucket).Bucket(format.BodyKey(format.SequenceKey(2))).Put(format.PieceKey(1), make([]byte, format.PieceBytes))
		}, "message "},
		{"a missing body", func(tx *layered.Tx) error {
			return tx.Bucket(format.LogBucket).DeleteBucket(format.BodyKey(format.SequenceKey(2)))
		}, "without its body"},
		{"a missing record", func(tx *layered.Tx) error { return tx.Bucket(format.LogBucket).Delete(format.SequenceKey(1)) }, "is missing"},
		{"a missing entry", func(tx *layered.Tx) error {
			return tx.Bucket(format.MailIndexBucket).Delete(format.EntryKey(format.OwnerOf("ann"), format.SequenceKey(1)))
		}, "copies"},
		{"the totals of a mailbox", func(tx *layered.Tx) error {
			return tx.Bucket(format.MailIndexBucket).Put(format.MailLayout.OwnerTotalsKey(format.OwnerOf("ann")), format.EncodeTotals(storage.Totals{Messages: 9}))
		}, "its totals say"},
		{"the totals", func(tx *layered.Tx) error {
			return tx.Bucket(format.HeadBucket).Put(format.TotalsKey, format.EncodeTotals(storage.Totals{Messages: 9}))
		}, "the totals of the mail"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
			s.mustAdd(t, []byte("small"), "ann")
			s.mustAdd(t, large, "ann")
			s.mustAdd(t, []byte("whole"), "bob")
			if _, damaged := mustCheck(t, s); len(damaged) > 0 {
				t.Fatalf("before the damage: %q", damaged)
			}
			s.changePages(t, tt.damage)
			_, damaged := mustCheck(t, s)
			if !strings.Contains(strings.Join(damaged, "\n"), tt.want) {
				t.Errorf("Check found %q; want %q", damaged, tt.want)
			}
			if f, err := s.Figures(t.Context()); err != nil || f.Damaged != len(damaged) {
				t.Errorf("Figures has %d damages, %v; want %d", f.Damaged, err, len(damaged))
			}
		})
	}
}

func TestCheckWorksWhileMailArrivesAndIsRemoved(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	for range 100 {
		s.mustAdd(t, make([]byte, 10_000), "ann")
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			ids := s.mustAdd(t, make([]byte, 50_000), "ann", "bob")
			if _, err := s.Mailbox().Remove(t.Context(), "ann", ids[:1]); err != nil {
				t.Error(err)
			}
			if _, err := s.Mailbox().Remove(t.Context(), "bob", ids[1:]); err != nil {
				t.Error(err)
			}
		}
	}()
	for range 5 {
		if _, damaged := mustCheck(t, s); len(damaged) > 0 {
			t.Errorf("Check found %q", damaged)
		}
	}
	stop()
	<-done
	if _, err := s.CheckAll(ctx, func(int64) {}); !errors.Is(err, context.Canceled) {
		t.Errorf("Check = %v, want %v", err, context.Canceled)
	}
}

func TestCheckFileCountsEachVersionAsAnOpenStoreDoesAndChangesNothing(t *testing.T) {
	fixtures, err := filepath.Glob("testdata/version*.gz")
	must(t, err)
	for _, name := range fixtures {
		path := unpack(t, filepath.Base(name), t.TempDir())
		before := bytesOf(t, path)
		got, err := CheckFile(t.Context(), path, everyKindOptions())
		if must(t, err); !bytes.Equal(bytesOf(t, path), before) {
			t.Errorf("%s has changed", name)
		}
		want, err := mustOpen(t, path, everyKindOptions()).verifyWhole(t.Context())
		if must(t, err); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
