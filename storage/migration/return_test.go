//go:build slow

package migration_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/sparsetest"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/table"
)

func (s side) setPolicy(t testing.TB, recipient, document string) {
	t.Helper()
	record := storage.PolicyRecord{Revision: 1, Document: []byte(document)}
	if err := s.Policies.SetPolicy(t.Context(), storage.PolicyScope{Recipient: recipient}, record, storage.Source{}); err != nil {
		t.Fatal(err)
	}
}

func move(t testing.TB, from, to side) {
	t.Helper()
	migrate(t, from, to)
	if left, err := migrationOf(from, to).RemoveSource(t.Context(), from.remover); left != 0 || err != nil {
		t.Fatalf("RemoveSource = %d, %v", left, err)
	}
}

func startServer(t testing.TB) (*redistest.Server, side) {
	t.Helper()
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	return server, openRedis(t, server.URL)
}

func TestTheWayBackIsRefusedUntilTheOriginalsAreRemoved(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, first, second side) {
		first.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "acknowledged")
		first.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "waiting")
		acknowledged, waiting := first.deliver(t), first.deliver(t)
		migrate(t, first, second)
		second.removeFirst(t, "ann")
		second.acknowledge(t, acknowledged)
		second.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "new")

		wantRefusal(t, second, first)
		first.want(t, "ann", "acknowledged", "waiting")
		if first.remover == nil {
			return
		}
		move(t, first, second)
		migrate(t, second, first)
		first.want(t, "ann", "waiting", "new")
		first.wantDeliveries(t, waiting)
	})
}

func TestTheWayBackIsRefusedForDeliveriesAlone(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, first, second side) {
		id := first.deliver(t)
		migrate(t, first, second)
		first.acknowledge(t, id)
		wantRefusal(t, second, first)
	})
}

func TestMailThatReturnsByWayOfAThirdStoreIsRefused(t *testing.T) {
	t.Parallel()
	first, second, third := newSide(t, "redis"), newSide(t, "bolt"), newSide(t, "bolt")
	first.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "once")
	migrate(t, first, second)
	migrate(t, second, third)
	wantRefusal(t, third, first)
	first.want(t, "ann", "once")
}

func TestASecondRunBringsNoAcknowledgedDeliveryBack(t *testing.T) {
	t.Parallel()
	eachDirection(t, func(t *testing.T, from, to side) {
		atSource, atTarget, waiting := from.deliver(t), from.deliver(t), from.deliver(t)
		migrate(t, from, to)
		from.acknowledge(t, atSource)
		to.acknowledge(t, atTarget)
		migrate(t, from, to)
		to.wantDeliveries(t, waiting)
	})
}

// unansweredRemoval removes deliveries, and fails.
type unansweredRemoval struct{ migration.Hooks }

func (h unansweredRemoval) Remove(ctx context.Context, ids []string) (int, error) {
	n, err := h.Hooks.Remove(ctx, ids)
	return n, errors.Join(err, errors.New("interrupted"))
}

func TestAnInterruptedRemovalLosesNoDelivery(t *testing.T) {
	t.Parallel()
	from, to := newSide(t, "redis"), newSide(t, "bolt")
	id := from.deliver(t)
	migrate(t, from, to)
	m := migrationOf(from, to)
	m.From.Hooks = unansweredRemoval{m.From.Hooks}
	if _, err := m.RemoveSource(t.Context(), from.remover); err == nil {
		t.Fatal("RemoveSource was not interrupted")
	}
	move(t, from, to)
	to.wantDeliveries(t, id)
	if rows, err := to.Table.Range(t.Context(), table.Local, "$", 10); len(rows) != 1 || !strings.HasSuffix(rows[0].Key, ".moved") || err != nil {
		t.Errorf("the target has the rows %q, %v; want only the trace of the move", rows, err)
	}
}

func TestRemovalLeavesOnlyForeignKeys(t *testing.T) {
	t.Parallel()
	server, from := startServer(t)
	to, reference := newSide(t, "bolt"), server.Reference(t)
	foreign := []string{"didcomm:other", "holdmail:notes of mine", "other"}
	for _, key := range foreign {
		server.Do(t, "SET", key, "foreign")
	}
	emptied, expired := reference.Add(t, "ann", "ann\nremoved"), reference.Add(t, "bob", "bob\nexpired")
	from.deposit(t, storage.Envelope{Recipients: []string{"cid", "outbox cid"}, Note: []byte("a note")}, "noted")
	from.setPolicy(t, "cid", "document")
	from.deliver(t)
	migrate(t, from, to)
	reference.Remove(t, "ann", emptied)
	server.Do(t, "DEL", "didcomm:msg:bob:"+expired)

	move(t, from, to)
	var keys []string
	for _, key := range server.Do(t, "KEYS", "*").([]any) {
		keys = append(keys, fmt.Sprintf("%s", key))
	}
	if slices.Sort(keys); !slices.Equal(keys, foreign) {
		t.Errorf("the server has the keys %q; want %q", keys, foreign)
	}
}

// lateRemover lets something arrive after the last copy, once.
type lateRemover struct {
	migration.Remover
	arrive func()
}

func (r *lateRemover) ClearAfter(ctx context.Context, damaged []storage.KeptEnvelope, save func() error) (int64, error) {
	guarded := r.Remover.(interface {
		ClearAfter(context.Context, []storage.KeptEnvelope, func() error) (int64, error)
	})
	return guarded.ClearAfter(ctx, damaged, func() error {
		err := save()
		r.arrive()
		r.arrive = func() {}
		return err
	})
}

func TestWhatArrivesDuringTheRemovalIsNotLost(t *testing.T) {
	t.Parallel()
	server, from := startServer(t)
	to := newSide(t, "bolt")
	removeWhile := func(want int64, arrive func()) {
		t.Helper()
		migrate(t, from, to)
		if left, err := migrationOf(from, to).RemoveSource(t.Context(), &lateRemover{from.remover, arrive}); left != want || err != nil {
			t.Errorf("RemoveSource = %d, %v; want %d", left, err, want)
		}
	}
	var id string
	removeWhile(1, func() { server.Reference(t).Add(t, "ann", "ann\nlate") })
	removeWhile(1, func() { id = from.deliver(t) })
	removeWhile(0, func() { from.setPolicy(t, "ann", "late") })
	to.want(t, "ann", "late")
	to.wantDeliveries(t, id)
	if p, err := to.Policies.Policies(t.Context(), storage.PolicyScope{Recipient: "ann"}); err != nil || string(p[0].Document) != "late" {
		t.Errorf("the policy is %+v, %v", p, err)
	}
}

func TestHalfASurrogatePairIsServedAndMoves(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 40_000)
	for escaped, want := range map[string]string{
		`\ud800`: "\ufffd", `\udc00\u00e9`: "\ufffdé", `\ud83d\ud83d\ude00`: "\ufffd😀", `\\ud800\\\ud800`: `\ud800\` + "\ufffd", long + `\udfff`: long + "\ufffd",
	} {
		server, from := startServer(t)
		to := newSide(t, "bolt")
		for _, name := range []string{"new", "fetched", "moved"} {
			message := `{"id":"1","recipient":"` + name + `","envelope":"\n` + escaped + `","received":"2026-01-02T03:04:05.678Z"}`
			server.Do(t, "SADD", "didcomm:inbox:"+name, "1")
			if name != "new" { // older versions have put the size of all the JSON into the index
				server.Do(t, "SET", "didcomm:msg:"+name+":1", strings.Repeat("x", len(message)))
				for range from.Engine.Mail.List(t.Context(), name, "") {
				}
			}
			server.Do(t, "SET", "didcomm:msg:"+name+":1", message)
		}
		from.want(t, "new", want)
		from.want(t, "fetched", want)
		migrate(t, from, to)
		to.want(t, "moved", want)
	}
}

func TestADamagedPolicyStopsNothingElse(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "holdmail.db")
	from, to := openBolt(t, path), newSide(t, "redis")
	for _, name := range []string{"ann", "bob", "cid", "dee"} {
		from.setPolicy(t, name, "document of "+name)
	}
	from.deposit(t, storage.Envelope{Recipients: []string{"ann", "bob"}}, "first")
	from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "second")
	id := from.deliver(t)
	errClose := from.Close()
	file, err := os.ReadFile(path)
	if err := errors.Join(errClose, err, sparsetest.WriteFile(path, bytes.ReplaceAll(file, []byte("document of bob"), []byte("document of rob")))); err != nil {
		t.Fatal(err)
	}

	m, named, counts := migrationOf(openBolt(t, path), to), "", map[string]int64{}
	m.Skipped = func(why error) { named += why.Error() }
	m.Counted = func(kind storage.Tally) { counts[kind.Name] = kind.Records }
	r, err := m.Run(t.Context())
	if err != nil || r.Policies != 3 || r.Skipped != 1 || !strings.Contains(named, storage.NameOf("bob").String()) || counts["mailboxes"] != 2 {
		t.Errorf("Run = %+v, %v, with the counts %v, and has skipped %q; want 3 policies, 2 mailboxes, and bob's policy", r, err, counts, named)
	}
	to.wantDeliveries(t, id)
}

func TestADamagedMessageKeepsNoIndexAtTheSource(t *testing.T) {
	t.Parallel()
	server, from := startServer(t)
	to := newSide(t, "bolt")
	from.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, "whole")
	key := "didcomm:msg:bob:" + from.deposit(t, storage.Envelope{Recipients: []string{"bob"}}, "damaged")[0]
	server.Do(t, "SET", key, "no message", "KEEPTTL")
	migrate(t, from, to)
	if left, err := migrationOf(from, to).RemoveSource(t.Context(), from.remover); left != 1 || err != nil {
		t.Errorf("RemoveSource = %d, %v; want 1", left, err)
	}
	if keys := server.Do(t, "KEYS", "holdmail:*").([]any); len(keys) > 0 || server.Text(t, "GET", key) != "no message" {
		t.Errorf("the server has the keys %q, or has lost the damaged message", keys)
	}
	to.want(t, "ann", "whole")
}
