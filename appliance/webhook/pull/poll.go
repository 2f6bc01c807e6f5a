package pull

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	pollWait = 25 * time.Second
	// backlogWait is the long-poll timeout while pull looks for the end of a backlog. With a timeout of 0, the relay would
	// consider this computer offline, and senders would not get their responses.
	backlogWait = time.Second
	holdWait    = 5 * time.Second // the long-poll timeout while a hold exists
	usualBatch  = 16              // deliveries in one poll, which every relay takes
	maxBatch    = 64              // the same for a relay that announces it
	quickReply  = time.Second     // an empty response in less time shows that the relay did not wait
	leaseTime   = time.Minute     // how long the relay keeps a delivery back that it has handed out
	expireEvery = time.Hour
	// leftPause is the delay after a poll whose deliveries were all left at the relay. It is short, so that pull reaches later
	// deliveries before the relay offers the first ones again.
	leftPause = 100 * time.Millisecond
)

// polls is the state of the calls that fetch deliveries. There is one call at a time.
type polls struct {
	busy         bool          // a call or a pause is under way
	prepared     bool          // the hooks were read since the last poll
	connected    bool          // the relay has our key and our hooks
	full         error         // the error of a relay that cannot store the hooks until deliveries leave it
	drained      bool          // the last poll found no deliveries
	problem      string        // why deliveries of the last poll stay at the relay
	expired      time.Time     // when readings was last renewed, and the journal expired
	asked        time.Time     // when the last poll began
	took         time.Duration // until its answer, which may then have waited for a round
	left         time.Time     // when a delivery was last left at the relay
	max          int           // how many deliveries it has asked for
	quickest     time.Duration // the shortest poll since the hooks were registered, or 0
	waitingSince time.Time     // the earliest arrival of a sender that may still wait
	relayAhead   time.Duration // how far the relay's clock is ahead, as compareClocks finds it
	readings     readings
	outage       outage    // the present failure of the relay or the journal
	forgotten    time.Time // the result of Journal.Forgotten at the last poll

	registering bool           // a registration of the hooks is under way
	reloads     []chan<- error // these calls of Reload wait for the next registration
}

// startPoll begins to fetch deliveries, unless the journal is full.
func (p *Pull) startPoll(ctx context.Context) {
	if p.polls.busy || p.polls.registering || p.Relay == nil || p.Once && p.polls.drained {
		return
	}
	if !p.polls.prepared {
		p.reloadHooks()
		if p.Relay.connections.renew() {
			p.polls.connected = false // the machine at the other end may not know the hooks
		}
		if p.isHoldOver() {
			p.polls.connected = false
		}
		p.polls.prepared = true
	}
	if !p.polls.connected && p.polls.full == nil {
		p.connect(ctx)
		return
	}
	// A newer event can take the place of one that fills the log.
	if err := p.checkSpace(); err != nil && (!p.mayReplace() || !errors.Is(err, journal.ErrLogFull)) {
		p.pollFailed(err)
		return
	}
	p.polls.busy = true
	p.polls.prepared = false
	wait := p.pollWait()
	p.polls.max = p.batchSize()
	size := p.polls.max
	registered := ""
	if p.polls.connected {
		registered = p.hooks.digest
	}
	round, processors := p.round, runtime.GOMAXPROCS(0)
	if round.isOn() {
		processors-- // the handlers keep one
	}
	p.work(func() func() {
		round.awaitPoll()
		asked, now := time.Now(), p.Now()
		b, err := p.Relay.next(ctx, wait, size, registered, now)
		took := time.Since(asked)
		b.open(p.Key, processors)
		round.await(nil)
		return func() {
			p.polls.busy = false
			if ctx.Err() == nil {
				p.compareClocks(now)
				p.updateWaitingSince(asked, wait, len(b.deliveries))
				p.checkRegistered(b, registered)
				p.polled(ctx, b.deliveries, err, took)
			}
		}
	})
}

// batchSize returns how many deliveries to ask for: as many as the relay takes, unless the ledger is nearly full.
func (p *Pull) batchSize() int {
	const ledgerBytes = 2 << 10 // more than any delivery takes
	if u := p.Journal.Usage(); u.LedgerMax-u.LedgerBytes < maxBatch*ledgerBytes {
		return usualBatch
	}
	return int(min(max(p.Relay.maxBatch.Load(), usualBatch), maxBatch))
}

// pollWait returns how long the relay may wait for a delivery.
func (p *Pull) pollWait() time.Duration {
	switch {
	case p.Once || p.polls.full != nil:
		return 0
	case len(p.gathering) > 0:
		return backlogWait
	case len(p.holds) > 0:
		return holdWait
	}
	return pollWait
}

// checkRegistered schedules a new registration if the relay's hooks do not match told, the digest in the poll, as after a
// restore.
func (p *Pull) checkRegistered(b batch, told string) {
	if b.register && p.polls.connected && told == p.hooks.digest {
		p.Log.Warn("the relay has lost the hooks of this computer; they are registered again")
		p.polls.connected = false
	}
}

// polled handles the result of a poll.
func (p *Pull) polled(ctx context.Context, deliveries []sealed, err error, took time.Duration) {
	if len(deliveries) == 0 {
		err = cmp.Or(err, p.polls.full)
	}
	p.polls.full = nil
	if err != nil {
		p.polls.connected = false
		p.pollFailed(err)
		return
	}
	p.pauses.relay.reset()
	p.polls.outage = outage{}
	p.polls.took = took
	p.polls.quickest = min(cmp.Or(p.polls.quickest, took), took)
	p.polls.drained = len(deliveries) == 0
	if p.polls.drained && p.polls.asked.Sub(p.polls.left) > leaseTime { // a lease hides a delivery from the polls
		p.Journal.Recovered()
	}
	p.polls.problem = ""
	for _, h := range p.holds {
		p.polls.problem = max(p.polls.problem, h.cause.Error())
	}
	p.polls.forgotten = p.Journal.Forgotten(p.Now(), p.Relay.time())
	came := map[arrival]int{}
	for i := range deliveries {
		came[p.arrive(&deliveries[i])]++
	}
	if came[left] > 0 {
		p.polls.left = time.Now()
	}
	p.beginRound(deliveries)
	if len(deliveries) == 0 || p.isUrgent(&deliveries[len(deliveries)-1]) {
		p.endGathering()
	}
	if p.polls.problem != "" && p.polls.problem != p.status.Trouble { // on a full disk the status cannot be written
		p.Log.Warn("deliveries stay at the relay", "cause", p.polls.problem)
	}
	p.updateStatus(func(s *Status) {
		s.Trouble = p.polls.problem
		s.Polled = p.Now()
		p.refused.count(s, p.Now())
	})
	switch {
	case came[taken] > 0 || took >= quickReply:
		p.pauses.poll.reset()
	case came[left] > 0 && came[unreadable] == 0:
		p.pausePolls(leftPause)
	case !p.Once || len(deliveries) > 0:
		// A hostile relay would otherwise fill the log as fast as it can send.
		p.pausePolls(p.pauses.poll.next())
	}
}

// pollFailed backs off after an error from the relay or the journal. A recurring error is logged only once.
func (p *Pull) pollFailed(err error) {
	p.endGathering()
	p.polls.waitingSince = time.Time{}
	problem := p.polls.outage.text(err)
	if p.status.Trouble != problem {
		p.Log.Warn("no deliveries are fetched", "cause", problem)
	}
	p.updateStatus(func(s *Status) { s.Trouble = problem })
	if p.Once {
		p.polls.drained = true
		p.errOnce = err
		return
	}
	p.pausePolls(p.pauses.relay.next())
}

func (p *Pull) pausePolls(d time.Duration) {
	p.polls.busy = true
	p.pause(d, func() { p.polls.busy = false })
}

// checkSpace returns an error if the journal is full. It removes what is
// expired first.
func (p *Pull) checkSpace() error {
	if time.Since(p.polls.expired) >= expireEvery {
		p.polls.expired = time.Now()
		p.polls.readings.add(p.Now())
		p.forgetSequences()
		p.forgetPushes()
	} else if p.Journal.Fits(usualBatch, 0) == nil {
		return nil
	}
	if errExpire := p.Journal.Expire(p.earliestNow()); errors.Is(errExpire, journal.ErrDamaged) {
		p.fail(errExpire)
		return errExpire
	}
	return p.Journal.Fits(usualBatch, 0)
}

// hookList has the hooks that pull serves.
type hookList struct {
	all     []Hook
	served  map[string]Hook // the keys are the hex SHA-256 of each id
	digest  string          // a relay tells from this digest of the hashes whether it has the hooks
	changed time.Time
	problem string // the last error of Hooks, or "" after a success
}

// readHooks calls Hooks, and schedules a registration with the relay if the hooks have changed.
func (p *Pull) readHooks() error {
	hooks, err := p.Hooks()
	if err != nil || p.hooks.served != nil && reflect.DeepEqual(hooks, p.hooks.all) {
		return err
	}
	p.hooks.all, p.polls.connected, p.hooks.changed = hooks, false, p.Now()
	p.hooks.served = make(map[string]Hook, len(hooks))
	for _, h := range hooks {
		p.hooks.served[h.hash()] = h
	}
	p.hooks.digest = digestOfHooks(p.hooks.served)
	p.retarget()
	return nil
}

// digestOfHooks returns the hex SHA-256 of the sorted hashes.
func digestOfHooks(served map[string]Hook) string {
	d := sha256.New()
	for _, hash := range slices.Sorted(maps.Keys(served)) {
		raw, _ := hex.DecodeString(hash) // Hook.hash has encoded it
		d.Write(raw)
	}
	return hex.EncodeToString(d.Sum(nil))
}

// reloadHooks reads the hooks again. If that fails, the known hooks stay, and the error
// is logged once.
func (p *Pull) reloadHooks() {
	err := p.readHooks()
	if err == nil {
		p.hooks.problem = ""
		return
	}
	if p.hooks.problem != err.Error() {
		p.Log.Warn("the hooks cannot be read; keeping the previous hooks", "cause", err)
	}
	p.hooks.problem = err.Error()
}

// connect checks, once after each failure, that the relay seals for this computer's key,
// and registers the hooks. Deliveries for another key stay at the relay: pull would drop
// them, since it cannot decrypt them.
func (p *Pull) connect(ctx context.Context) {
	p.polls.busy = true
	p.register(ctx, func(err error) {
		p.polls.busy = false
		if err == nil {
			clear(p.holds) // the leases have ended, and no poll was under way
		}
		if ctx.Err() == nil {
			p.registered(err)
		}
	})
}

// register registers the hooks, and calls then with the result. There is one such call at a time, so that the relay ends up
// with the latest hooks.
func (p *Pull) register(ctx context.Context, then func(error)) {
	p.polls.registering = true
	hooks, asked := p.hooks.all, p.Now()
	p.work(func() func() {
		losses, err := p.Relay.connect(ctx, p.Key, hooks)
		return func() {
			p.polls.registering, p.polls.quickest = false, 0
			p.polls.connected = err == nil && reflect.DeepEqual(hooks, p.hooks.all)
			p.compareClocks(asked)
			p.logLosses(losses)
			then(err)
		}
	})
}

// Reload reads the hooks again while Run runs, without waiting for the next poll. Once it returns nil, the relay accepts
// deliveries for them.
func (p *Pull) Reload(ctx context.Context) error {
	return p.ask(ctx, func(registered chan<- error) {
		if err := p.readHooks(); err != nil || p.polls.connected || p.Relay == nil {
			registered <- err
			return
		}
		p.polls.reloads = append(p.polls.reloads, registered)
	})
}

// startReload registers the hooks for pending Reload calls, even while a long poll is in progress.
func (p *Pull) startReload(ctx context.Context) {
	waiting := p.polls.reloads
	if len(waiting) == 0 || p.polls.registering {
		return
	}
	p.polls.reloads = nil
	p.register(ctx, func(err error) {
		for _, registered := range waiting {
			registered <- err
		}
	})
}

func (p *Pull) registered(err error) {
	if _, full := errors.AsType[unavailable](err); full {
		p.polls.full = err // it may be able to store the hooks once deliveries have left it
		return
	}
	if err != nil {
		p.pollFailed(err)
		return
	}
	if p.status.Updated.IsZero() {
		// The first poll may take half a minute, and doctor must not say until then that pull has not run.
		p.updateStatus(func(s *Status) { s.Polled = p.Now() })
	}
}
