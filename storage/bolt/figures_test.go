package bolt

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestFigures(t *testing.T) {
	o := smallOptions()
	now := time.Now().UTC().Truncate(time.Millisecond)
	c := clock.NewFake(now)
	o.Clock = c
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), o)
	want := func(mailboxes int, messages int64, oldest time.Time) {
		t.Helper()
		f, err := s.Figures(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if f.Mailboxes != mailboxes || f.Messages != messages || !f.Oldest.Equal(oldest) {
			t.Errorf("Figures has %d mailboxes, %d messages, the oldest of %v; want %d, %d, %v", f.Mailboxes, f.Messages, f.Oldest, mailboxes, messages, oldest)
		}
		if f.FileBytes < diskspace.MinGrowth || f.FreeBytes <= 0 || f.FreeBytes > f.FileBytes || f.DiskFree <= 0 {
			t.Errorf("Figures = %+v: a size cannot be right", f)
		}
	}
	want(0, 0, time.Time{})

	s.mustAdd(t, []byte("first"), "ann", "bob")
	c.Advance(time.Minute)
	second := s.mustAdd(t, []byte("second"), "ann")
	s.mustAdd(t, []byte("third"), "cid")
	want(3, 4, now)

	// Expired messages count until a deposit removes them.
	c.Advance(time.Hour - time.Minute)
	want(3, 4, now)

	if _, err := s.Mailbox().Remove(t.Context(), "ann", second); err != nil {
		t.Fatal(err)
	}
	s.mustAdd(t, []byte("fourth"), "dan") // removes the first
	want(2, 2, now.Add(time.Minute))
}

func TestFiguresOfManyMailboxesNeedSeveralTransactions(t *testing.T) {
	s, err := OpenMemory(smallOptions())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	const mailboxes = keysPerView // with three keys each
	s.hold(t, 2*mailboxes, 1, mailboxes)
	f, err := s.Figures(t.Context())
	if err != nil || f.Mailboxes != mailboxes || f.Messages != 2*mailboxes {
		t.Errorf("Figures = %+v, %v; want %d mailboxes with two messages each", f, err, mailboxes)
	}
	if f.DiskFree != 0 {
		t.Errorf("a store in memory has %d bytes of disk", f.DiskFree)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Figures(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Figures after a cancellation = %v, want %v", err, context.Canceled)
	}
}

func TestFiguresOfAClosedStore(t *testing.T) {
	s := mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), smallOptions())
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Figures(t.Context()); !errors.Is(err, storage.ErrClosed) {
		t.Errorf("Figures = %v, want %v", err, storage.ErrClosed)
	}
}

func BenchmarkFigures(b *testing.B) {
	s := benchStore(b)
	s.hold(b, 500_000, 64, 500_000)
	for b.Loop() {
		if _, err := s.Figures(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
