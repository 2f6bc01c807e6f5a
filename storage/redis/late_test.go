//go:build slow

package redis_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// lateOutcome is what a write returns within storage.FollowThrough, after its caller has got an error.
type lateOutcome struct {
	ids []string
	err error
}

func TestAWriteWithoutAnAnswerLearnsItsOutcome(t *testing.T) {
	t.Parallel()
	signal := func(server int, signal syscall.Signal) func(*testing.T, []*redistest.Server) {
		return func(t *testing.T, all []*redistest.Server) { all[server].Signal(t, signal) }
	}
	for name, tt := range map[string]struct {
		replicas     int
		stop, resume func(*testing.T, []*redistest.Server)
		stored       bool
	}{
		"the server hangs":  {redis.NoReplicas, signal(0, syscall.SIGSTOP), signal(0, syscall.SIGCONT), true},
		"its replica hangs": {1, signal(1, syscall.SIGSTOP), signal(1, syscall.SIGCONT), true},
		"the server dies before it reads": {redis.NoReplicas, signal(0, syscall.SIGSTOP), func(t *testing.T, all []*redistest.Server) {
			all[0].Kill(t)
			all[0].Start(t)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := redistest.StartReplicated(t, redistest.Programs()[0], 1)
			// Each write has a store of its own, with a connection that is open and known to work.
			mail, rows := openWaiting(t, servers[0].URL, tt.replicas), openWaiting(t, servers[0].URL, tt.replicas)
			setRow := func(ctx context.Context, key string) error {
				return rows.Rows().Change(ctx, storage.RowChange{Expect: []storage.Row{{Key: key}}, Set: []storage.Row{{Key: key, Value: []byte("1")}}})
			}
			eventually(t, func() error { return errors.Join(mail.Confirm(t.Context()), rows.Confirm(t.Context())) })
			if err := errors.Join(addTo(t, mail.Mailbox(), "same"), setRow(t.Context(), "earlier")); err != nil {
				t.Fatal(err)
			}
			earlier := lateIDs(t, mail, "ann")

			tt.stop(t, servers)
			var g sync.WaitGroup
			follow := func(write func(context.Context) ([]string, error)) <-chan lateOutcome {
				outcome := make(chan lateOutcome, 1)
				g.Go(func() {
					_, err := storage.FollowThrough(t.Context(), func(ctx context.Context) ([]string, error) {
						ids, err := write(ctx)
						outcome <- lateOutcome{ids, err}
						return ids, err
					})
					if !errors.Is(err, storage.ErrUnavailable) {
						t.Errorf("the caller has got %v, want %v", err, storage.ErrUnavailable)
					}
				})
				return outcome
			}
			deposit := follow(func(ctx context.Context) ([]string, error) {
				return mail.Mailbox().Add(ctx, storage.Envelope{Recipients: []string{"ann", "outbox"}, Body: []byte("same"), Note: []byte("note")})
			})
			change := follow(func(ctx context.Context) ([]string, error) { return nil, setRow(ctx, "late") })
			g.Wait()
			tt.resume(t, servers)

			got := <-deposit
			eventually(t, func() error { return mail.Mailbox().Ready(t.Context()) })
			want := slices.Concat(lateIDs(t, mail, "ann")[len(earlier):], lateIDs(t, mail, "outbox"))
			if (got.err == nil) != tt.stored || !slices.Equal(got.ids, want) {
				t.Errorf("the deposit has ended with %q, %v; want %q, and stored = %v", got.ids, got.err, want, tt.stored)
			}
			if got := <-change; (got.err == nil) != tt.stored {
				t.Errorf("the change of a row has ended with %v; want stored = %v", got.err, tt.stored)
			}
		})
	}
}

func lateIDs(t testing.TB, s *redis.Store, recipient string) (ids []string) {
	t.Helper()
	for m, err := range s.Mailbox().List(t.Context(), recipient, "") {
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, m.ID)
	}
	return ids
}
