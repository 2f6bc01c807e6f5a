package dispatch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// fuse cuts the power at a certain moment. It counts the moments before and after each call.
type fuse struct {
	mu    sync.Mutex // guards left
	left  int
	blown chan struct{} // closed when the power is cut
}

var errPower = errors.New("no power")

func (f *fuse) on() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left--; f.left == 0 {
		close(f.blown)
	}
	return f.left > 0
}

// during makes a call, unless the power is off. If the power fails after the call, nobody learns of its
// result.
func (f *fuse) during(call func() error) error {
	if !f.on() {
		return errPower
	}
	if err := call(); f.on() {
		return err
	}
	return errPower
}

// fusedStore is a Store with a fuse.
type fusedStore struct {
	Store
	*fuse
}

func (s fusedStore) Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error] {
	if !s.on() {
		return func(yield func(storage.NotedEnvelope, error) bool) { yield(storage.NotedEnvelope{}, errPower) }
	}
	return s.Store.Notes(ctx, after)
}

func (s fusedStore) Noted(ctx context.Context, id string) (n storage.NotedEnvelope, err error) {
	err = s.during(func() (err error) { n, err = s.Store.Noted(ctx, id); return err })
	return n, err
}

func (s fusedStore) Settle(ctx context.Context, id string, change storage.Settlement) (ids [][]string, err error) {
	err = s.during(func() (err error) { ids, err = s.Store.Settle(ctx, id, change); return err })
	return ids, err
}

// fusedSender is a Sender with a fuse.
type fusedSender struct {
	Sender
	*fuse
}

func (s fusedSender) Send(ctx context.Context, to safehttp.Endpoint, e deliver.Stored, limits ...quota.Limit) error {
	return s.during(func() error { return s.Sender.Send(ctx, to, e, limits...) })
}

func (s fusedSender) Load(ctx context.Context, e deliver.Stored, use func([]byte) error, limits ...quota.Limit) error {
	return s.during(func() error { return s.Sender.Load(ctx, e, use, limits...) })
}

// The relay loses its power at every moment at which anything can be lost, and then goes on.
func TestPowerFailuresLoseNothing(t *testing.T) {
	link := func(from, to, trigger string) policy.Transition {
		return policy.Transition{From: from, To: to, Trigger: trigger, Mode: policy.Next}
	}
	all := forwardTo("refuses")
	all.Steps = append(all.Steps, storeIn("copies", 2, 2, "a", "b"), policy.Step{ID: "keep", Type: policy.Archive, Targets: targets("here")})
	all.Transitions = []policy.Transition{link("forward", "copies", policy.Failure), link("copies", "keep", policy.Success)}
	for _, tt := range []struct {
		name             string
		plan             policy.Action
		mailbox, archive []string
		others           []string // these relays get the envelope
	}{
		{"a refusal, then two copies, then the archive", all, nil, []string{"one"}, []string{"a", "b"}},
		{"no route is left", forwardTo("refuses"), []string{"one"}, nil, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for moment := 1; ; moment++ {
				w := newWorld(t, "refuses", "a", "b")
				w.others["refuses"].answer = answering(http.StatusForbidden)
				if !w.runWithFuse(moment, tt.plan) {
					t.Log(moment, "moments")
					return
				}
				w.open()
				w.run()
				w.eventually(fmt.Sprint("the plan ends after a power failure at moment ", moment), w.sent(ann))
				wantBodies(t, "the mailbox", w.bodies(ann), tt.mailbox...)
				wantBodies(t, "the archive", w.bodies(mailbox.ArchiveOf(ann)), tt.archive...)
				for _, name := range tt.others {
					wantBodies(t, name, w.others[name].got(), "one")
				}
				w.close()
			}
		})
	}
}

// runWithFuse deposits an envelope and cuts the power at a moment. It reports false if the plan has ended
// before.
func (w *world) runWithFuse(moment int, plan policy.Action) (cut bool) {
	f := &fuse{left: moment, blown: make(chan struct{})}
	w.wrapStore = func(s Store) Store { return fusedStore{s, f} }
	w.wrapSend = func(s Sender) Sender { return fusedSender{s, f} }
	defer func() { w.wrapStore, w.wrapSend = nil, nil }()
	w.open()
	defer w.close()
	w.setPlan(ann, plan, nil)
	w.deposit(ann, "one", mailbox.Labels{})
	w.run()
	w.eventually("the power fails, or the plan ends", func() bool {
		select {
		case <-f.blown:
			cut = true
			return true
		default:
			return w.sent(ann)()
		}
	})
	w.end()
	copies := slices.Concat(w.bodies(ann), w.bodies(mailbox.ArchiveOf(ann)), w.bodies(mailbox.OutboxOf(ann)), w.others["a"].got(), w.others["b"].got())
	if len(copies) == 0 {
		w.Errorf("moment %d: the envelope is lost", moment)
	}
	return cut
}
