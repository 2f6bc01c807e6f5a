package dispatch

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// lonePeers stands for a shared store that has no other relay. It counts the writes for the lease.
type lonePeers struct{ writes atomic.Int32 }

func (p *lonePeers) Hold(context.Context, string, time.Duration) (bool, error) {
	p.writes.Add(1)
	return true, nil
}

func (p *lonePeers) Release(context.Context, string) error {
	p.writes.Add(1)
	return nil
}

func (*lonePeers) Tell(string, []byte) {}

func TestARelayHasTheLeaseOnlyWhileEnvelopesWait(t *testing.T) {
	inOutage(t, "alone", forwardTo("a.example"), func(o *outage) {
		peers := new(lonePeers)
		o.end()
		o.service.Peers, o.service.lease = peers, &lease{time: leaseTime}
		o.run()
		wantRest := func() {
			o.Helper()
			o.pass(2*restAfter + leaseTime)
			before := peers.writes.Load()
			o.pass(10 * time.Minute)
			if got := peers.writes.Load() - before; got > 0 {
				o.Errorf("%d writes for the lease while the outbox is empty, want none", got)
			}
		}
		wantRest()
		time.Sleep(time.Second / 2) // no regular look is due now
		o.mail(week, "one")
		synctest.Wait()
		o.wantAt("a", "one")
		wantRest()

		o.answer(down, "a")
		o.mail(week, "two")
		o.pass(5 * time.Minute)
		o.answer(0, "a")
		o.pass(8 * time.Minute)
		o.wantAt("a", "one", "two")
		wantRest()

		// Another relay has stored this envelope, and has died before it has told anybody.
		p := newPlan(copyTo("a.example"), 0, asListed, isHere, anywhere)
		p.advance()
		p.storeHere()
		e := storage.Envelope{Recipients: []string{ann, mailbox.OutboxOf(ann)}, Body: []byte("six"), Note: job{Mailbox: ann, Plan: p}.encode()}
		if _, err := o.store.Mailbox().Add(o.Context(), e); err != nil {
			o.Fatal(err)
		}
		o.pass(leaseTime)
		o.wantAt("a", "one", "two", "six")
	})
}

func TestAFewDeadLettersNeedNoLease(t *testing.T) {
	inOutage(t, "alone", forwardTo("a.example"), func(o *outage) {
		peers := new(lonePeers)
		o.end()
		o.service.Peers, o.service.lease = peers, &lease{time: leaseTime}
		o.run()
		var dead int64
		// writesWith returns the writes for the lease in ten idle minutes with that many dead letters.
		writesWith := func(count int64) int32 {
			o.Helper()
			for ; dead < count; dead++ {
				e := storage.Envelope{Recipients: []string{ann}, Body: fmt.Append(nil, dead), Note: job{Mailbox: ann}.deadLetter(reasonCopy)}
				if _, err := o.store.Mailbox().Add(o.Context(), e); err != nil {
					o.Fatal(err)
				}
			}
			o.pass(2*restAfter + leaseTime)
			before := peers.writes.Load()
			o.pass(10 * time.Minute)
			if r, err := o.service.Report(o.Context()); err != nil || len(r.DeadLetters) != 1 || r.DeadLetters[0].Count != count {
				o.Errorf("the report has %+v, %v; want %d dead letters", r.DeadLetters, err, count)
			}
			return peers.writes.Load() - before
		}
		if got := writesWith(3); got > 0 {
			o.Errorf("%d writes for the lease with three dead letters, want none", got)
		}
		o.mail(week, "behind them")
		synctest.Wait()
		o.wantAt("a", "behind them")
		if writesWith(maxRestingNotes+1) == 0 {
			o.Error("no relay has the lease, so each look and each report reads all dead letters")
		}
	})
}
