package bolt

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestTheListOfCopiedMailGoesOnceThatHasExpired(t *testing.T) {
	path, o := filepath.Join(t.TempDir(), "holdmail.db"), smallOptions()
	c := clock.NewFake(createdAt())
	o.Clock = c
	s := mustOpen(t, path, o)
	e := storage.ReadEnvelope{Content: []byte("mail"), KeptEnvelope: storage.KeptEnvelope{
		Position: 1, Left: time.Hour, Copies: []storage.KeptCopy{{Owner: storage.NameOf("ann")}},
	}}
	if err := s.Transfer().Copy(t.Context(), storage.Origin{1}, []storage.ReadEnvelope{e}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = mustOpen(t, path, o)
		err := s.view(func(tx *bbolt.Tx) error {
			if got := tx.Bucket(copiedBucket) != nil; got != want {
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
	o, c := smallOptions(), clock.NewFake(createdAt())
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	must(t, s.Transfer().Copy(t.Context(), otherStore(), []storage.ReadEnvelope{{Content: []byte("mail"), KeptEnvelope: storage.KeptEnvelope{
		Position: 1, Left: time.Hour, Copies: []storage.KeptCopy{{Owner: storage.NameOf("ann")}},
	}}}))
	ctx, stop := context.WithCancel(t.Context())
	ticks := make(chan time.Time)
	var running sync.WaitGroup
	running.Go(func() { s.keepCompact(ctx, ticks) })
	defer running.Wait()
	defer stop()
	for _, want := range []error{errCopying, nil} {
		ticks <- time.Time{}
		ticks <- time.Time{} // the first tick has had its effect
		if _, err := s.Compact(t.Context()); !errors.Is(err, want) {
			t.Errorf("Compact = %v, want %v", err, want)
		}
		c.Advance(2 * time.Hour)
	}
}
