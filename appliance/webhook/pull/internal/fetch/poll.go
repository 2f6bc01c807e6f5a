package fetch

import (
	"cmp"
	"context"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
)

const (
	UsualBatch = 16 // deliveries in one poll, which every relay takes
	MaxBatch   = 64 // the same for a relay that announces it

	pollWait = 25 * time.Second
	// backlogWait is the long-poll timeout while pull looks for the end of a backlog. With a timeout of 0, the relay would
	// consider this computer offline, and senders would not get their responses.
	backlogWait = time.Second
	holdWait    = 5 * time.Second // the long-poll timeout while a hold exists
	quickReply  = time.Second     // an empty response in less time shows that the relay did not wait
	leaseTime   = time.Minute     // how long the relay keeps a delivery back that it has handed out
	// leftPause is the delay after a poll whose deliveries were all left at the relay. It is short, so that pull reaches later
	// deliveries before the relay offers the first ones again.
	leftPause = 100 * time.Millisecond
)

// polls is the state of the calls that fetch deliveries. There is one call at a time.
type polls struct {
	busy         bool          // a call or a pause is under way
	prepared     bool          // the Sink was prepared since the last poll
	drained      bool          // the last poll found no deliveries
	released     bool          // EndLeases was called since the last poll began
	asked        time.Time     // when the last poll began
	left         time.Time     // when a delivery was last left at the relay
	max          int           // how many deliveries the last poll has asked for
	quickest     time.Duration // the shortest poll since the hooks were registered, or 0
	waitingSince time.Time     // the earliest arrival of a sender that may still wait
	relayAhead   time.Duration // how far the relay's clock is ahead, as compareClocks finds it
	sinceSeveral int           // how many polls have passed since one has brought several deliveries
	fruitless    int           // how many quick polls in a row have brought nothing

	failures     int          // how many calls have failed since the last poll that has succeeded
	failingSince time.Time    // when the first of them has
	outage       retry.Outage // the present failure of the relay or the Sink
}

// Poll starts the next registration or poll, unless one is under way. It reports whether it has called the Sink.
func (f *Fetcher) Poll(ctx context.Context) bool {
	f.registerForWaiting(ctx)
	isDone := f.Once && f.drained
	if f.busy || f.registering || f.Source == nil || isDone {
		return false
	}
	if !f.prepared {
		f.Sink.Prepare()
		isRenewed := f.Source.Renew() // the machine at the other end may not know the hooks
		if isRenewed || f.isHoldOver() {
			f.connected = false
		}
		f.prepared = true
	}
	if !f.connected && f.full == nil {
		f.connect(ctx)
		return true
	}
	isTight, err := f.Sink.Room()
	if err != nil {
		f.pollFailed(err)
		return true
	}
	f.max = UsualBatch
	if !isTight {
		f.max = int(min(max(f.Source.MaxBatch(), UsualBatch), MaxBatch))
	}
	f.startPoll(ctx)
	return true
}

func (f *Fetcher) startPoll(ctx context.Context) {
	f.busy, f.prepared, f.released = true, false, false
	wait, size, registered := f.pollWait(), f.max, ""
	if f.connected {
		registered = f.digest
	}
	round, processors := f.round, runtime.GOMAXPROCS(0)
	if round.isOn() {
		processors-- // the handlers keep one
	}
	f.Loop.Work(func() func() {
		round.awaitPoll()
		asked, now := time.Now(), f.Now()
		b, err := f.Source.Next(ctx, wait, size, registered, now)
		took := time.Since(asked)
		b.open(f.Key, processors)
		round.await(nil)
		return func() {
			f.busy = false
			if ctx.Err() == nil {
				f.compareClocks(now)
				f.updateWaitingSince(asked, wait, len(b.Deliveries))
				f.checkRegistered(b, registered)
				f.polled(b.Deliveries, err, took)
			}
		}
	})
}

// pollWait returns how long the relay may wait for a delivery.
func (f *Fetcher) pollWait() time.Duration {
	switch {
	case f.Once || f.full != nil:
		return 0
	case f.Sink.Gathers():
		return backlogWait
	case len(f.holds) > 0:
		return holdWait
	}
	return pollWait
}

// polled handles the result of a poll.
func (f *Fetcher) polled(deliveries []Delivery, err error, took time.Duration) {
	if len(deliveries) == 0 {
		err = cmp.Or(err, f.full)
	}
	f.full = nil
	if err != nil {
		f.connected = false
		f.pollFailed(err)
		return
	}
	f.failures, f.outage = 0, retry.Outage{}
	f.quickest = min(cmp.Or(f.quickest, took), took)
	if f.sinceSeveral++; len(deliveries) > 1 {
		f.sinceSeveral = 0
	}
	isEmpty := len(deliveries) == 0
	f.drained = isEmpty && !f.released
	f.Sink.Begin(f.drained && f.asked.Sub(f.left) > leaseTime) // a lease hides a delivery from the polls
	came, problem := f.handIn(deliveries, f.asked.Add(took))
	f.beginRound(deliveries)
	f.Report(Report{Polled, problem, isEmpty || deliveries[len(deliveries)-1].Urgent})
	switch {
	case came[Taken]+came[Done] > 0 || took >= quickReply:
		f.fruitless = 0
	case came[Left] > 0 && came[Unreadable] == 0:
		f.pausePolls(leftPause)
	case !f.Once || len(deliveries) > 0:
		// A hostile relay would otherwise fill the log as fast as it can send.
		f.fruitless++
		f.pausePolls(f.AfterNothing.After(f.fruitless, rand.Int64N))
	}
}

// handIn gives the deliveries of a poll to the Sink. It counts their fates, and returns why deliveries stay at the relay.
func (f *Fetcher) handIn(deliveries []Delivery, at time.Time) (came map[Fate]int, problem string) {
	for _, h := range f.holds {
		problem = max(problem, h.cause.Error())
	}
	came = map[Fate]int{}
	for i := range deliveries {
		s := &deliveries[i]
		s.Came, s.Ahead, s.Urgent, s.Held = at, f.relayAhead, f.isUrgent(s), f.checkHold(s)
		a := f.Sink.Arrive(s)
		came[a.Fate]++
		switch a.Fate {
		case Done, Unreadable:
			f.Acknowledge(s.ID, nil)
		case Left:
			f.left = time.Now()
		}
		if a.Full != nil {
			f.leave(s, a)
			problem = a.Full.Error()
		}
	}
	return came, problem
}

// pollFailed backs off after an error from the relay or the Sink.
func (f *Fetcher) pollFailed(err error) {
	pause := f.pauseAfterFailure()
	f.waitingSince = time.Time{}
	f.Report(Report{Failed, f.outage.Text(err, time.Since(f.failingSince)), true})
	if f.Once {
		f.drained, f.err = true, err
		return
	}
	f.pausePolls(pause)
}

// pauseAfterFailure counts a call that has failed, and returns the pause before the next.
func (f *Fetcher) pauseAfterFailure() time.Duration {
	if f.failures == 0 {
		f.failingSince = time.Now()
	}
	f.failures++
	return f.AfterFailure.After(f.failures, rand.Int64N)
}

func (f *Fetcher) pausePolls(d time.Duration) {
	f.busy = true
	f.Loop.Pause(d, func() { f.busy = false })
}

// compareClocks estimates from a response's Date header how far the relay's clock is ahead. The computer may have slept
// during the call, so a higher earlier estimate is kept until a response contradicts it.
func (f *Fetcher) compareClocks(asked time.Time) {
	date := f.Source.Time()
	least, most := date.Sub(f.Now()), date.Add(time.Second).Sub(asked)
	if f.relayAhead < least || f.relayAhead > most {
		f.relayAhead = least
	}
}

// isUrgent reports whether a delivery's sender is waiting for the response. Relays that share Redis mark every recent
// delivery as live, but a sender waits only if this computer was polling when its request arrived.
func (f *Fetcher) isUrgent(s *Delivery) bool {
	waited, _ := s.Waited()
	return s.Live && !f.waitingSince.IsZero() && waited <= f.asked.Sub(f.waitingSince)
}

// updateWaitingSince updates f.waitingSince after a poll that began at asked, with the timeout wait. It clears the
// time if the poll overran, which means that the computer slept, or if the batch was full, which means a backlog.
func (f *Fetcher) updateWaitingSince(asked time.Time, wait time.Duration, deliveries int) {
	f.asked = asked
	switch between := asked.Add(-time.Second); { // a sender also waits between two polls
	case time.Since(asked) > wait+loop.MaxTick, deliveries == f.max:
		f.waitingSince = time.Time{}
	case f.waitingSince.IsZero():
		f.waitingSince = asked
	case f.waitingSince.Before(between):
		f.waitingSince = between
	}
}
