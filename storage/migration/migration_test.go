//go:build slow

package migration_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

func openRedis(t testing.TB, url string) side {
	t.Helper()
	s, err := redis.Open(redis.Options{Options: options(), URL: url, CopyBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return side{
		Engine:     storagetest.Engine{Mail: s.Mailbox(), Notes: s.Mailbox(), Policies: s.Mailbox(), Ledger: s, Hooks: s.Hooks(), HookLedger: s.Hooks(), Close: s.Close},
		Store:      migration.Store{Mail: s.Transfer(), Hooks: s.Hooks(), Table: table.Table{Rows: s.Rows()}},
		remover:    s.Transfer(),
		needsNames: true,
	}
}

// newSide returns an empty store of either engine.
func newSide(t testing.TB, engine string) side {
	t.Helper()
	if engine == "bolt" {
		return openBolt(t, filepath.Join(t.TempDir(), "holdmail.db"))
	}
	s := redistest.New(t, "--appendonly", "no")
	s.Start(t)
	return openRedis(t, s.URL)
}

// eachDirection runs a test for every pair of engines.
func eachDirection(t *testing.T, test func(t *testing.T, from, to side)) {
	for _, from := range []string{"bolt", "redis"} {
		for _, to := range []string{"bolt", "redis"} {
			t.Run(from+" to "+to, func(t *testing.T) {
				t.Parallel()
				test(t, newSide(t, from), newSide(t, to))
			})
		}
	}
}

func TestEverythingMoves(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, from, to side) {
		large := strings.Repeat("\"large\" ", 50_000)
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "first")
		from.deposit(t, storage.Envelope{Recipients: []string{"ann", "bob"}}, large)
		from.deposit(t, storage.Envelope{Recipients: []string{"bob", "outbox bob"}, Note: []byte("a note")}, "noted")
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}, TTL: 10 * time.Minute}, "last")
		scope := storage.PolicyScope{Recipient: "ann", Persona: "work"}
		for revision, document := range map[uint64]string{1: "document"} {
			if err := from.Policies.SetPolicy(t.Context(), scope, storage.PolicyRecord{Revision: revision, Document: []byte(document)}, storage.Source{}); err != nil {
				t.Fatal(err)
			}
		}
		id, received, err := from.Engine.Hooks.Reserve()
		hooks := []storage.Registration{{Hook: storage.Hook{1}, Computer: storage.Computer{7}}, {Hook: storage.Hook{2}, Computer: storage.Computer{8}}}
		delivery := storage.Delivery{ID: id, Computer: hooks[0].Computer, Hook: hooks[0].Hook, Received: received, Sealed: []byte("sealed")}
		if err := errors.Join(err, from.Engine.Hooks.Add(t.Context(), delivery), from.Store.Mail.AddRegistrations(t.Context(), hooks)); err != nil {
			t.Fatal(err)
		}

		r := migrate(t, from, to)
		if r.Mail.Messages != 6 || r.New != r.Mail || r.Policies != 1 || r.Deliveries != 1 || r.Damaged+r.Nameless != 0 {
			t.Errorf("the result is %+v", r)
		}
		to.want(t, "ann", "first", large, "last")
		to.want(t, "bob", large, "noted")
		to.want(t, "outbox bob", "noted")
		_, _, before := from.mailbox(t, "ann")
		if _, _, after := to.mailbox(t, "ann"); !slices.Equal(after, before) {
			t.Errorf("the times of arrival are %v; want %v", after, before)
		}
		for e, err := range to.Notes.Notes(t.Context(), "") {
			if err != nil || string(e.Note) != "a note" || e.Left < 50*time.Minute || e.Left > time.Hour {
				t.Errorf("a noted envelope is %+v, %v", e, err)
			}
			if _, err := to.Notes.Settle(t.Context(), e.ID, storage.Settlement{Remove: []string{"outbox bob"}}); err != nil {
				t.Error(err)
			}
		}
		to.want(t, "outbox bob")
		to.want(t, "bob", large, "noted")
		if p, err := to.Policies.Policies(t.Context(), scope); err != nil || p[0].Revision != 1 || string(p[0].Document) != "document" {
			t.Errorf("the policy is %+v, %v", p, err)
		}
		for p, err := range to.Policies.Personas(t.Context(), "work") {
			if err != nil || p.Revision != 1 {
				t.Errorf("the persona is %+v, %v", p, err)
			}
		}
		if sealed, err := to.Engine.Hooks.Sealed(t.Context(), id); string(sealed) != "sealed" || err != nil {
			t.Errorf("the delivery is %q, %v", sealed, err)
		}
		for d, err := range to.Engine.Hooks.List(t.Context(), "") {
			if d.Computer != delivery.Computer || err != nil {
				t.Errorf("the delivery is for %v, %v", d.Computer, err)
			}
		}
		copied, err := to.Store.Mail.Registrations(t.Context())
		slices.SortFunc(copied, func(a, b storage.Registration) int { return bytes.Compare(a.Hook[:], b.Hook[:]) })
		if !slices.Equal(copied, hooks) || err != nil {
			t.Errorf("the registered hooks are %v, %v", copied, err)
		}
	})
}

func TestNotesAreCounted(t *testing.T) {
	eachDirection(t, func(t *testing.T, from, to side) {
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "plain")
		from.deposit(t, storage.Envelope{Recipients: []string{"bob", "outbox bob"}, Note: []byte("a note")}, "noted")
		m, counts := migrationOf(from, to), map[string]int64{}
		m.Counted = func(kind storage.Tally) { counts[kind.Name] += kind.Records }
		if _, err := m.Run(t.Context()); err != nil || counts["notes on mail to send on"] != 1 {
			t.Errorf("Run = %v with the counts %v, want one note", err, counts)
		}
	})
}

func TestTTLsRemain(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, from, to side) {
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}, TTL: 10 * time.Minute}, "short")
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}, TTL: 10 * time.Hour}, "long")
		migrate(t, from, to)
		var left []time.Duration
		for e, err := range to.Store.Mail.Envelopes(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			left = append(left, e.Left.Round(5*time.Minute))
		}
		if want := []time.Duration{10 * time.Minute, 10 * time.Hour}; !slices.Equal(left, want) {
			t.Errorf("the mail expires after %v; want %v", left, want)
		}
	})
}

func TestASecondRunCopiesWhatHasChanged(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, from, to side) {
		removed := from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "removed at the source")
		shared := from.deposit(t, storage.Envelope{Recipients: []string{"ann", "bob"}}, "shared")
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "removed at the target")
		from.deposit(t, storage.Envelope{Recipients: []string{"outbox cid"}, Note: []byte("old")}, "noted")
		migrate(t, from, to)

		for recipient, ids := range map[string][]string{"ann": removed, "bob": shared[1:]} {
			if n, err := from.Engine.Mail.Remove(t.Context(), recipient, ids); n != 1 || err != nil {
				t.Fatalf("Remove = %d, %v", n, err)
			}
		}
		ids, _, _ := to.mailbox(t, "ann")
		if n, err := to.Engine.Mail.Remove(t.Context(), "ann", ids[2:]); n != 1 || err != nil {
			t.Fatalf("Remove = %d, %v", n, err)
		}
		for e, err := range from.Notes.Notes(t.Context(), "") {
			if _, errSettle := from.Notes.Settle(t.Context(), e.ID, storage.Settlement{Note: []byte("new")}); err != nil || errSettle != nil {
				t.Fatal(err, errSettle)
			}
		}
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "new")

		if r := migrate(t, from, to); r.New.Messages != 1 || r.Mail.Messages != 3 {
			t.Errorf("the result is %+v; want 1 new message of 3", r)
		}
		to.want(t, "ann", "shared", "new")
		to.want(t, "bob")
		for e, err := range to.Notes.Notes(t.Context(), "") {
			if string(e.Note) != "new" || err != nil {
				t.Errorf("the note is %q, %v", e.Note, err)
			}
		}
	})
}

func TestAnInterruptedRunContinues(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, from, to side) {
		var want []string
		var all []storage.Envelope
		for i := range 1500 {
			to, text := []string{"ann", "bob"}[i%2], fmt.Sprint("message ", i)
			all = append(all, storage.Envelope{Recipients: []string{to}, Body: []byte(to + "\n" + text)})
			if to == "ann" {
				want = append(want, text)
			}
		}
		for some := range slices.Chunk(all, 100) {
			if _, err := from.Engine.Mail.AddAll(t.Context(), some); err != nil {
				t.Fatal(err)
			}
		}
		for at := int64(100); at < 1500; at += 400 {
			ctx, stop := context.WithCancel(t.Context())
			m := migrationOf(from, to)
			m.Progress = func(_ string, done storage.Totals) {
				if done.Messages == at {
					stop()
				}
			}
			if _, err := m.Run(ctx); !errors.Is(err, context.Canceled) {
				t.Fatalf("Run = %v; want %v", err, context.Canceled)
			}
		}
		migrate(t, from, to)
		to.want(t, "ann", want...)
	})
}

func TestWhatCannotBeCopiedIsCounted(t *testing.T) {
	t.Parallel()
	t.Run("damaged", func(t *testing.T) {
		server := redistest.New(t, "--appendonly", "no")
		server.Start(t)
		from, to := openRedis(t, server.URL), newSide(t, "bolt")
		server.Do(t, "SET", "didcomm:msg:ann:1", `{"id":"1","recipient":"ann","envelope":"\q","received":"2026-01-02T03:04:05.678Z"}`)
		server.Do(t, "SADD", "didcomm:inbox:ann", "1")
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "whole")
		for range 2 {
			if r := migrate(t, from, to); r.Damaged != 1 || r.Mail.Messages != 1 {
				t.Errorf("the result is %+v; want 1 damaged message, and 1 other", r)
			}
		}
		to.want(t, "ann", "whole")
	})
	t.Run("nameless", func(t *testing.T) {
		from, to := newSide(t, "bolt"), newSide(t, "redis")
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "named")
		if _, err := from.Engine.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("nameless")}); err != nil {
			t.Fatal(err)
		}
		if r := migrate(t, from, to); r.Nameless != 1 || r.Mail.Messages != 1 {
			t.Errorf("the result is %+v; want 1 nameless message, and 1 other", r)
		}
		to.want(t, "ann", "named")
	})
}

// A server that loses everything while it is read must not empty the target.
func TestASourceThatLosesItsDataEmptiesNothing(t *testing.T) {
	t.Parallel()
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	from, to := openRedis(t, server.URL), newSide(t, "bolt")
	var want []string
	for i := range 700 {
		want = append(want, fmt.Sprint("message ", i))
		from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, want[i])
	}
	migrate(t, from, to)
	m := migrationOf(from, to)
	m.Progress = func(_ string, done storage.Totals) {
		if done.Messages == 100 {
			server.Do(t, "FLUSHALL")
		}
	}
	if _, err := m.Run(t.Context()); err == nil {
		t.Error("the migration noticed nothing")
	}
	to.want(t, "ann", want...)
	migrate(t, from, to)
	to.want(t, "ann", want...)
}

func TestTheSourceIsRemovedOnlyOnceItIsCopied(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"bolt", "redis"} {
		t.Run("to "+engine, func(t *testing.T) {
			from, to := newSide(t, "redis"), newSide(t, engine)
			from.deposit(t, storage.Envelope{Recipients: []string{"ann", "bob"}}, "copied")
			migrate(t, from, to)
			from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "late")
			if left, err := migrationOf(from, to).RemoveSource(t.Context(), from.remover); left != 1 || err != nil {
				t.Errorf("RemoveSource = %d, %v; want 1", left, err)
			}
			from.want(t, "ann", "late")
			migrate(t, from, to)
			to.want(t, "ann", "copied", "late")
			to.want(t, "bob", "copied")
			if left, err := migrationOf(from, to).RemoveSource(t.Context(), from.remover); left != 0 || err != nil {
				t.Errorf("RemoveSource = %d, %v; want 0", left, err)
			}
			migrate(t, from, to)
			to.want(t, "ann", "copied", "late")
		})
	}
}

// failingRemover ends a removal in the middle.
type failingRemover struct {
	migration.Remover
	left int
}

func (r *failingRemover) Discard(ctx context.Context, envelopes []storage.KeptEnvelope) error {
	return errors.Join(r.Remover.Discard(ctx, envelopes[:r.left]), errors.New("interrupted"))
}

func TestAnInterruptedRemovalLosesNothing(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"bolt", "redis"} {
		t.Run("to "+engine, func(t *testing.T) {
			from, to := newSide(t, "redis"), newSide(t, engine)
			for _, text := range []string{"first", "second", "third"} {
				from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, text)
			}
			migrate(t, from, to)
			if _, err := migrationOf(from, to).RemoveSource(t.Context(), &failingRemover{from.remover, 1}); err == nil {
				t.Fatal("RemoveSource was not interrupted")
			}
			migrate(t, from, to)
			to.want(t, "ann", "first", "second", "third")
		})
	}
}
