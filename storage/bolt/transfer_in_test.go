package bolt

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestTheListOfCopiedMailGoesOnceThatHasExpired(t *testing.T) {
	path, o := filepath.Join(t.TempDir(), "holdmail.db"), smallOptions()
	c := clock.NewFake(createdAt())
	o.Clock = c
	s := mustOpen(t, path, o)
	e := storage.ReadEnvelope{Content: []byte("mail"),
		Position: 1, Left: time.Hour, Copies: []storage.KeptCopy{{Owner: storage.NameOf("ann")}}}
	if err := s.Transfer().Copy(t.Context(), storage.Origin{1}, []storage.ReadEnvelope{e}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = mustOpen(t, path, o)
		err := s.file.View(func(tx *layered.Tx) error {
			if got := tx.Bucket(format.CopiedBucket).Exists(); got != want {
				t.Errorf("the list exists: %v; want %v", got, want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		c.Advance(2 * time.Hour)
	}
}

// The list keeps the store from being compacted, and a relay may run for years.
func TestTheListOfCopiedMailGoesWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, c := smallOptions(), clock.NewFake(createdAt())
		o.Clock = c
		s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
		must(t, s.Transfer().Copy(t.Context(), otherStore(), []storage.ReadEnvelope{{Content: []byte("mail"),
			Position: 1, Left: time.Hour, Copies: []storage.KeptCopy{{Owner: storage.NameOf("ann")}}}}))
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { s.KeepCompact(ctx) })
		defer running.Wait()
		defer stop()
		for _, want := range []error{format.ErrCopying, nil} {
			synctest.Sleep(time.Hour)
			if _, err := s.Compact(t.Context()); !errors.Is(err, want) {
				t.Errorf("Compact = %v, want %v", err, want)
			}
			c.Advance(2 * time.Hour)
		}
	})
}

func envelopeAt(position uint64, size int) storage.ReadEnvelope {
	return storage.ReadEnvelope{Content: make([]byte, size),
		Position: position, Left: time.Hour, Copies: []storage.KeptCopy{{Owner: storage.NameOf("ann")}}}
}

func TestAClosedStoreConfirmsNoStepOfATransfer(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	id := s.mustDeliver(t, []byte("sealed"), "hook")
	must(t, s.Close())
	ctx, transfer := t.Context(), s.Transfer()
	for name, err := range map[string]error{
		"Copy":         transfer.Copy(ctx, otherStore(), []storage.ReadEnvelope{envelopeAt(1, 4)}),
		"Update":       transfer.Update(ctx, otherStore(), []storage.KeptEnvelope{{Position: 1}}),
		"SetPolicy":    transfer.SetPolicy(ctx, storage.KeptPolicy{}),
		"AddDelivery":  transfer.AddDelivery(ctx, storage.Delivery{ID: id}, time.Hour),
		"BeginRemoval": transfer.BeginRemoval(ctx, otherStore()),
	} {
		if !errors.Is(err, storage.ErrClosed) {
			t.Errorf("%s = %v, want %v", name, err, storage.ErrClosed)
		}
	}
	if err := transfer.AddDelivery(ctx, storage.Delivery{ID: "?"}, time.Hour); !errors.Is(err, storage.ErrInvalidID) {
		t.Errorf("AddDelivery = %v, want %v", err, storage.ErrInvalidID)
	}
}

func TestACopyThatDoesNotFitKeepsNothing(t *testing.T) {
	o := smallOptions()
	o.Caps.RecipientBytes = 1000
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	err := s.Transfer().Copy(t.Context(), otherStore(), []storage.ReadEnvelope{envelopeAt(1, 600), envelopeAt(2, 600)})
	if got := listIDs(t, s, "ann"); err == nil || len(got) > 0 {
		t.Errorf("Copy = %v and keeps %d messages, want an error and none", err, len(got))
	}
}

func TestADamagedListOfCopiedMailStopsATransfer(t *testing.T) {
	raw := fileOf(t, func(s *Store) {
		must(t, s.Transfer().Copy(t.Context(), otherStore(), []storage.ReadEnvelope{envelopeAt(1, 4)}))
	})
	s := openLater(t, writeStore(t, flipFirst(t, raw, format.CopiedBucket, 7, 2)), 0)
	var errList error
	for _, errList = range s.Transfer().Copied(t.Context(), otherStore()) {
	}
	errUpdate := s.Transfer().Update(t.Context(), otherStore(), []storage.KeptEnvelope{{Position: 1}})
	if !errors.Is(errList, storage.ErrDamaged) || !errors.Is(errUpdate, storage.ErrDamaged) {
		t.Errorf("Copied ends with %v, and Update = %v; want %v from both", errList, errUpdate, storage.ErrDamaged)
	}
}

func TestATransferGoesOnAfterADamagedEntry(t *testing.T) {
	raw := fileOf(t, func(s *Store) {
		s.mustAdd(t, []byte("damaged"), "ann")
		s.mustAdd(t, []byte("whole"), "bob")
	})
	raw = changeStore(t, raw, func(tx *bbolt.Tx) error {
		err := tx.Bucket(format.MailIndexBucket).Put(format.EntryKey(format.OwnerOf("ann"), format.SequenceKey(1)), []byte{1})
		return errors.Join(err, tx.Bucket(format.HeadBucket).Put(format.ClosedKey, format.SequenceKey(uint64(tx.ID()))))
	})
	var copies []int
	for e, err := range openLater(t, writeStore(t, raw), 0).Transfer().Envelopes(t.Context()) {
		must(t, err)
		copies = append(copies, len(e.Copies))
	}
	if want := []int{0, 1}; !slices.Equal(copies, want) {
		t.Errorf("the envelopes have %v copies, want %v", copies, want)
	}
}

func TestTheListOfCopiedMailStaysIfACopyComesBeforeItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, s := t.Context(), mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
		write := func(work func(*txn) error) { must(t, s.do(ctx, &task{work: work})) }
		write(func(t *txn) error { _, err := t.tx.Top().CreateBucket(format.CopiedBucket); return err }) // an empty list has expired
		queued := make(chan struct{})
		var calls sync.WaitGroup
		for _, call := range []func(){
			func() { write(func(*txn) error { <-queued; return nil }) },
			func() { must(t, s.Transfer().Copy(ctx, otherStore(), []storage.ReadEnvelope{envelopeAt(1, 4)})) },
			func() { s.forgetCopied(ctx) },
		} {
			calls.Go(call)
			synctest.Wait()
		}
		close(queued)
		calls.Wait()
		must(t, s.file.View(func(tx *layered.Tx) error {
			if !copiedFrom(tx, otherStore()).Exists() {
				t.Error("the list is gone, so a second run would copy the envelope again")
			}
			return nil
		}))
	})
}
