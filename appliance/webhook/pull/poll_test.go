package pull_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

func TestRelayThatHasLostItsHooksGetsThemAgain(t *testing.T) {
	h := newHome(t)
	h.hooks = append(h.hooks, pull.Hook{ID: "other", Name: "other"})
	h.run(h.handler)
	polls := func() int { return inspect(h.relay, func() int { return h.relay.polls }) }
	eventually(t, "three polls", func() bool { return polls() >= 3 })
	h.relay.set(func() { h.relay.hooks[0] = hookHash("from an old backup") })
	before := polls()
	eventually(t, "five more polls", func() bool { return polls() >= before+5 })
	h.relay.set(func() {
		if !slices.Contains(h.relay.hooks, hookHash("secret-id")) || h.relay.registrations != 2 {
			t.Errorf("the relay has %v after %d registrations, want the hooks after two", h.relay.hooks, h.relay.registrations)
		}
	})
}

func TestReloadRegistersANewHookBeforeItReturns(t *testing.T) {
	h := newHome(t)
	var hooks atomic.Pointer[[]pull.Hook]
	hooks.Store(&h.hooks)
	p, j := h.newPull(h.handler)
	p.Hooks = func() ([]pull.Hook, error) { return *hooks.Load(), nil }
	p.LongPollPauses()
	h.runPull(p, j)
	eventually(t, "a poll", func() bool { return inspect(h.relay, func() bool { return h.relay.polls > 0 }) })
	hooks.Store(&[]pull.Hook{{ID: "new", Name: "new"}})
	if err := p.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := inspect(h.relay, func() []string { return h.relay.hooks }); !slices.Equal(got, []string{hookHash("new")}) {
		t.Errorf("the relay has %v, want the new hook", got)
	}
	h.relay.set(func() { h.relay.down = true })
	hooks.Store(&h.hooks)
	if err := p.Reload(t.Context()); err == nil {
		t.Error("no error although the relay is down")
	}
}

// Each delivery that cannot be decrypted is logged, so a hostile relay could fill the disk.
func TestPullPausesAfterUnreadableDeliveries(t *testing.T) {
	h := newHome(t)
	polls := make(chan int, 1000)
	h.answerPolls(func(w http.ResponseWriter, _ *http.Request) {
		batch := []delivery{{ID: fmt.Sprint("d", len(polls)), Hook: hookHash("secret-id"), ReceivedAt: h.now.UnixMilli(), Sealed: []byte("x")}}
		polls <- 1
		json.NewEncoder(w).Encode(map[string]any{"deliveries": batch})
	})
	p, l := h.newPull(h.handler)
	defer l.Close()
	p.LongPollPauses()
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- p.Run(ctx) }()
	<-polls
	select {
	case <-polls:
		t.Error("pull polled again at once")
	case <-time.After(200 * time.Millisecond):
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestABatchMayHaveTheSpellingsOfOtherEncoders(t *testing.T) {
	for _, members := range []string{
		`"ID":"d1"`, `"id":"d1","id":null`, `"id":"d1","_id":7,"received_at":"2026"`, `"id":"d1","sealed":"aG\nk="`, `"id":"d1","note":"\ud800"`,
	} {
		ids, err := pull.ReadDeliveries(strings.NewReader(`{"deliveries":[{`+members+`}]}`), 1)
		if err != nil || !slices.Equal(ids, []string{"d1"}) {
			t.Errorf("%s: got %q, %v; want d1", members, ids, err)
		}
	}
}

// slowLine is a line to the relay without a network. It counts the acknowledgements that begin before the third delivery.
type slowLine struct {
	home  *home
	delay time.Duration
	early atomic.Int64
}

func (l *slowLine) RoundTrip(r *http.Request) (*http.Response, error) {
	if n := len(l.home.handler.deliveredIDs()); n < 3 && r.URL.Path == "/relay/v1/ack" {
		l.early.Add(1)
	}
	time.Sleep(l.delay)
	w := httptest.NewRecorder()
	l.home.relay.ServeHTTP(w, r)
	return w.Result(), nil
}

func TestAnswersWaitForABurstOnlyIfTheRelayIsNear(t *testing.T) {
	for delay, wantWait := range map[time.Duration]bool{time.Millisecond: true, time.Second: false} {
		h := newHome(t)
		for i := range 8 {
			h.addAt(fmt.Sprint("d", i), "")
			h.relay.queue[i].Live = true
		}
		h.handler.answer = func(pull.Delivery) (webhook.Response, error) {
			time.Sleep(time.Microsecond)
			return webhook.Response{Status: 200}, nil
		}
		synctest.Test(t, func(t *testing.T) {
			p, j := h.newPull(h.handler)
			defer j.Close()
			line := &slowLine{home: h, delay: delay}
			p.Relay.SetTransport(line)
			p.Once = true
			err := p.Run(t.Context())
			if waited := line.early.Load() == 0; err != nil || waited != wantWait || len(h.relay.answers) != 8 {
				t.Errorf("at %v: waited = %v, %d answers, %v; want %v and 8", delay, waited, len(h.relay.answers), err, wantWait)
			}
		})
	}
}
