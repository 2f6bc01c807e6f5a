package dispatch

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// network is an deliver.Courier. Relays whose names begin with "mute" never answer.
type network struct{ answered atomic.Int64 }

func (n *network) Send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message) error {
	m.Progress(3000)
	if strings.HasPrefix(to.Host, "mute") {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		<-ctx.Done()
		return &safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint did not answer in time"}
	}
	time.Sleep(300 * time.Millisecond)
	n.answered.Add(1)
	return m.Targets[0].Accept(200, []byte(`{"ids":["1"]}`))
}

// hosts is a Directory in which each relay has its name as host.
type hosts struct{ *world }

func (hosts) Locate(_ context.Context, t policy.Target, _ string) (services.Place, error) {
	to, err := safehttp.ParseEndpoint("https://" + strings.TrimPrefix(t.ServiceDID, "did:web:"))
	return services.Place{Endpoints: []safehttp.Endpoint{to}}, err
}

// Owners who work with senders name relays that hang. Mail for others must leave soon all the same.
func TestRelaysThatHangDoNotStopMail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.open()
		const attackers = 25
		for i := range attackers {
			owner := fmt.Sprint("did:web:attacker", i)
			w.setPlan(owner, copyTo(fmt.Sprint("mute-a", i), fmt.Sprint("mute-b", i), fmt.Sprint("mute-c", i)), nil)
			for range 3 {
				w.deposit(owner, "x", mailbox.Labels{})
			}
		}
		w.setPlan(ann, forwardTo("fast"), nil)
		n := new(network)
		slots := deliver.NewSlots(slots, deliver.Memory{Budget: membudget.NewBudget(8 << 20), PerClient: 4 << 20})
		o := w.service.Options
		o.Sender, o.Directory, o.RouteTimeout = &deliver.Service{Courier: n, Slots: slots}, hosts{w}, 30*time.Minute
		w.service = New(o)
		ctx, cancel := context.WithCancel(t.Context())
		go w.service.Run(ctx)
		for i := range 6 {
			time.Sleep(time.Minute)
			start := time.Now()
			w.deposit(ann, fmt.Sprint(i), mailbox.Labels{})
			for n.answered.Load() == int64(i) {
				time.Sleep(time.Second)
			}
			if took := time.Since(start); took > time.Minute {
				t.Errorf("envelope %d left after %v", i, took)
			}
		}
		cancel()
		synctest.Wait()
		time.Sleep(time.Minute)
	})
}

// An attacker with many DIDs can fill the outbox with envelopes for relays that hang, each of them new.
func TestMailLeavesAlthoughOlderMailFillsAllQueues(t *testing.T) {
	w := newWorld(t)
	w.open()
	for i := range 300 {
		owner := fmt.Sprint("did:web:attacker", i)
		w.setPlan(owner, copyTo(fmt.Sprint("mute-a", i), fmt.Sprint("mute-b", i)), nil)
		w.deposit(owner, "x", mailbox.Labels{})
	}
	w.setPlan(ann, forwardTo("fast"), nil)
	w.deposit(ann, "x", mailbox.Labels{})
	fast := w.service.keyOf(ann, service{DID: "did:web:fast", ID: "did:web:fast#relay", Type: policy.Forward})
	// scansUntilQueued returns how many scans it takes if the queues of each end without a result.
	scansUntilQueued := func() int {
		r := newRunner(w.service)
		for n := range 1000 {
			r.scanAll(t.Context())
			if r.queues[fast] != nil {
				return n + 1
			}
			clear(r.queues)
			clear(r.mailboxes)
			r.waiting = nil
		}
		return math.MaxInt
	}
	if n := scansUntilQueued(); n > 200 {
		t.Errorf("a first envelope for a relay is queued after %d scans", n)
	}
	w.service.delays.clear(fast, 1)
	if n := scansUntilQueued(); n != 1 {
		t.Errorf("an envelope for a relay that took the last one is queued after %d scans, want 1", n)
	}
}

// A policy may name a web server that takes envelopes and accepts none, to make this relay flood it.
func TestAServerThatAcceptsNothingGetsAnEnvelopeFewTimes(t *testing.T) {
	for _, tt := range []struct {
		over time.Duration
		most int
	}{{time.Hour, 7}, {24 * time.Hour, 13}, {7 * 24 * time.Hour, 45}} {
		tries := 0
		for passed := time.Duration(0); passed < tt.over; tries++ {
			passed += rejectedBackoff.after(tries, firstRetry)
		}
		if tries > tt.most {
			t.Errorf("%d tries in %v, want at most %d", tries, tt.over, tt.most)
		}
	}
}

// Smaller envelopes do not wait for larger ones, and an attacker can send one of each size.
func TestAServerThatAcceptsNothingGetsFewEnvelopesOfManySizes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, key, start := newDelays(firstRetry), queueKey{mailbox: 1, target: 1}, time.Now()
		tries, bytes := 0, int64(0)
		for time.Since(start) < 7*24*time.Hour {
			for size := int64(5 << 20); size > 300; size = size * 97 / 100 {
				if time.Now().Before(d.get(key, size).until) {
					continue
				}
				d.extend(key, rejectedBackoff, failure{}, size, 0)
				tries++
				bytes += size
			}
			time.Sleep(30 * time.Second)
		}
		if tries > 600 || bytes > 500<<20 {
			t.Errorf("%d tries with %d MB in a week", tries, bytes>>20)
		}
	})
}

// endless is a Sender that never finishes, like one with a long set of chunks.
type endless struct{ Sender }

func (endless) Send(ctx context.Context, _ safehttp.Endpoint, _ deliver.Stored, _ ...quota.Limit) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestAnotherProtocolLeavesQueuesAndWorkersForMail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, guest := newWorld(t), newWorld(t)
		w.open()
		guest.open()
		for i := range maxQueues {
			owner := fmt.Sprint("did:web:guest", i)
			guest.setPlan(owner, forwardTo(fmt.Sprint("slow", i)), nil)
			guest.deposit(owner, "x", mailbox.Labels{})
		}
		w.setPlan(ann, forwardTo("fast"), nil)
		n := new(network)
		slots := deliver.NewSlots(slots, deliver.Memory{Budget: membudget.NewBudget(8 << 20), PerClient: 4 << 20})
		o := w.service.Options
		o.Sender, o.Directory = &deliver.Service{Courier: n, Slots: slots}, hosts{w}
		o.Others = []Outbox{{Notes: guest.store.Mailbox(), Directory: hosts{guest}, Sender: endless{}}}
		s := New(o)
		go s.Run(t.Context())
		time.Sleep(time.Minute)
		w.deposit(ann, "x", mailbox.Labels{})
		s.JobsStored()
		if time.Sleep(5 * time.Second); n.answered.Load() != 1 {
			t.Error("the mail has not left after five seconds")
		}
	})
}

// fullFriend is an deliver.Courier for a relay that has no room for parts, and reads ten envelopes in a minute.
type fullFriend struct {
	minute, read int64
	accepted     atomic.Int64
}

func (f *fullFriend) Send(_ context.Context, _ safehttp.Endpoint, m safehttp.Message) error {
	if minute := time.Now().Unix() / 60; minute != f.minute {
		f.minute, f.read = minute, 0
	}
	f.read++
	switch {
	case f.read > 10:
		return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusTooManyRequests, ByRelay: true, Message: "the endpoint answered 429"}
	case strings.HasPrefix(string(m.Body), "part"):
		return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusRequestEntityTooLarge, ByRelay: true, Limit: posting.Limit{Name: posting.Space}}
	}
	f.accepted.Add(1)
	return m.Targets[0].Accept(http.StatusOK, []byte(`{"ids":["1"]}`))
}

func TestTheBackoffDoesNotGrowWhileARelayRefusesParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.open()
		w.setPlan(ann, copyTo("friend"), nil)
		friend := new(fullFriend)
		slots := deliver.NewSlots(slots, deliver.Memory{Budget: membudget.NewBudget(8 << 20), PerClient: 4 << 20})
		o := w.service.Options
		o.Sender, o.Directory = &deliver.Service{Courier: friend, Slots: slots}, hosts{w}
		w.service = New(o)
		for i := range 70 {
			w.deposit(ann, fmt.Sprintf("part %02d", i), mailbox.Labels{})
		}
		w.deposit(ann, "a photo", mailbox.Labels{})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go w.service.Run(ctx)
		time.Sleep(20 * time.Minute)
		if got := friend.accepted.Load(); got != 1 {
			t.Errorf("after 20 minutes the friend has %d whole messages, want 1", got)
		}
	})
}
