//go:build slow

package dispatch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestABacklogIsReadOnceAndDrainsWithFewReads(t *testing.T) {
	const copies = 3 * maxQueues * 4
	for name, plan := range map[string]policy.Action{"copy": copyTo("friend.example"), "forward": forwardTo("friend.example")} {
		for _, owners := range []int{1, 3 * maxQueues} {
			t.Run(fmt.Sprint(name, " for ", owners), func(t *testing.T) {
				simulate(t, func(w simulated) {
					reads := w.countReads()
					names := w.backlog(plan, owners, copies/owners)
					w.pass(time.Minute)
					reads.Store(0)

					// A try reads the first note of a queue, and twice more if it saves for how long that has waited.
					w.pass(4 * time.Minute)
					wantReads(w, "idling", reads, int64(owners)*4*5)

					figures(w, w.service)
					reads.Store(0)
					wantFigures(w, w.service, copies, 0)
					if r, err := w.service.ReportFor(w.Context(), names[0]); err != nil || r.Targets[0].Waiting != int64(copies/owners) {
						w.Errorf("the report of an owner is %+v, %v", r, err)
					}
					wantReads(w, "a report", reads, 0)

					w.friend.status.Store(http.StatusOK)
					w.restart()
					w.pass(2 * time.Minute)
					wantFigures(w, w.service, 0, 0)
					wantReads(w, "draining", reads, 4*copies) // the index, the request and its result read a note, and perhaps the index again
				})
			})
		}
	}
}

func TestManyEnvelopesNeedLittleMemory(t *testing.T) {
	const owners, each = 20, 500
	w, network := newWorld(t, "friend"), new(switched)
	w.wrapSend = func(Sender) Sender { return network }
	w.open()
	body := strings.Repeat("x", 1000)
	for i := range owners {
		owner := fmt.Sprint(ann, i)
		w.setPlan(owner, copyTo("friend"), nil)
		w.fill(owner, body, w.decide(owner, body, mailbox.Labels{}), each)
	}
	before, goroutines := heap(), runtime.NumGoroutine()
	w.run()
	key := w.service.keyOf("", service{DID: "did:web:friend", ID: "did:web:friend#relay", Type: policy.Store}).allMailboxes()
	w.eventually("three tries", func() bool { return w.service.delays.get(key, 1<<20).tries >= 3 })
	if grown := heap() - before; grown > 2<<20 {
		t.Errorf("%d waiting envelopes take %d bytes", owners*each, grown)
	}
	if more := runtime.NumGoroutine() - goroutines; more > 3*slots+2 {
		t.Errorf("%d more goroutines", more)
	}
	network.up.Store(true)
	w.eventually("they leave", func() bool { return network.sent.Load() > 100 })
}

// switched is a Sender that reaches all relays at once or none.
type switched struct {
	up   atomic.Bool
	sent atomic.Int64
}

func (s *switched) Send(_ context.Context, _ safehttp.Endpoint, e deliver.Stored, _ ...quota.Limit) error {
	if !s.up.Load() {
		return &safehttp.Failure{Party: safehttp.Host, Message: "down"}
	}
	s.sent.Add(1)
	_, err := e.Body.WriteTo(io.Discard)
	return err
}

func (*switched) Load(context.Context, deliver.Stored, func([]byte) error, ...quota.Limit) error {
	return errors.New("nothing returns to a mailbox")
}

// fill stores many envelopes with the same decision.
func (w *world) fill(to, body string, d mailbox.Decision, count int) {
	w.Helper()
	e := storage.Envelope{Recipients: []string{mailbox.OutboxOf(to)}, Body: []byte(body), Note: d.Job}
	for some := range slices.Chunk(slices.Repeat([]storage.Envelope{e}, count), 500) {
		if _, err := w.store.Mailbox().AddAll(w.Context(), some); err != nil {
			w.Fatal(err)
		}
	}
}
