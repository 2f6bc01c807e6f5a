package receiving

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	// followWait is how long a call waits for mail. Many proxies end one after a minute.
	followWait = 50 * time.Second
	// The pause between two calls grows from minPause to maxPause while a relay fails or does not wait.
	minPause = 500 * time.Millisecond
	maxPause = 15 * time.Second
	// quickCalls is how many calls for the next parts of a file may follow without a pause. After that, they begin minPause
	// apart, which stays within a relay's usual rate limit.
	quickCalls = 40
	// lossesInterval is the time between two calls that also ask for losses, which cost the relay a read.
	lossesInterval = 5 * time.Minute
	// uploadSilence is how long --follow says nothing of loose parts, because it sees those of each photo before their message.
	uploadSilence = 2 * time.Minute
	// fileInterval is the time between two looks of --follow at the identity file.
	fileInterval = 2 * time.Second
)

// follow fetches mail until ctx ends, which is no error. Only a failure of show and errReplaced end it earlier. It asks
// isDue after each fetch, and every fileInterval for lookups that have ended and for mail that another command has saved.
// It calls show if the answer is true.
func (c collector) follow(ctx context.Context, isDue func() bool, show func() error) (err error) {
	w := c.warnings
	w.update("saved", adviser{account: c.account}.savedForOld(), true)
	for err == nil && ctx.Err() == nil {
		relays := c.relays
		c.directory.relays.Store(&relays)
		c, err = c.followList(ctx, isDue, show, w)
	}
	return err
}

// followList is like follow, and also returns when the list of relays has changed, with a collector for the new list.
func (c collector) followList(ctx context.Context, isDue func() bool, show func() error, w *warnings) (collector, error) {
	addresses, err := c.addresses()
	if err != nil {
		return c, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	fetched := make(chan struct{}, 1)
	fetched <- struct{}{} // this shows what an earlier read has saved
	asked := make(chan struct{}, len(addresses))
	drained := drains{times: make([]time.Time, len(addresses))}
	for i, address := range addresses {
		first := sync.OnceFunc(func() { asked <- struct{}{} })
		running.Go(func() {
			c.watch(ctx, address, func(began time.Time, err error) {
				if err == nil {
					drained.note(i, began)
				}
				first()
				select {
				case fetched <- struct{}{}:
				default:
				}
			})
		})
	}
	running.Go(func() { adviser{account: c.account, isUnhurried: true}.watchAll(ctx, addresses, w) })
	c.awaitFirstFetches(ctx, asked)
	look := time.NewTicker(fileInterval)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return c, nil
		case <-look.C:
			if next, changed, err := c.reload(w); changed || err != nil {
				return next, err
			}
		case <-fetched:
			c.gatherer.gather(ctx, drained.oldest(), uploadSilence)
		}
		if !isDue() {
			continue
		}
		if err := c.withInbox(show); err != nil && ctx.Err() == nil && !errors.Is(err, inbox.ErrBusy) {
			return c, err
		}
	}
}

// awaitFirstFetches waits until each relay has sent one value to asked, for at most headStart.
func (c collector) awaitFirstFetches(ctx context.Context, asked chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, c.headStart)
	defer cancel()
	for range cap(asked) {
		select {
		case <-asked:
		case <-ctx.Done():
		}
	}
}

// watch fetches from one relay until ctx ends, and calls fetched at the end of each call.
func (c collector) watch(ctx context.Context, address string, fetched func(began time.Time, err error)) {
	var relay *client.Client
	var err error              // the error of the last call
	var asked time.Time        // when the relay was last asked for losses
	var warning sync.WaitGroup // a warning of losses may wait for other relays, and the next fetch does not
	defer warning.Wait()
	quick := rate.NewLimiter(rate.Every(minPause), quickCalls)
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		start := time.Now()
		store := c.inbox.Store()
		wait := followWait
		before := err
		first := asked.IsZero()
		if first || err != nil {
			wait = 0 // the answer tells at once of losses, and that the relay works again
		}
		isDue := start.Sub(asked).Abs() >= lossesInterval
		if relay != nil && isDue && !transport.SameRelay(relay.URL(), address) { // an earlier domain may answer again
			relay.HTTP.CloseIdleConnections()
			relay = nil
		}
		if relay == nil || err != nil { // the relay may have to be reached differently after a restart
			relay, err = c.connectEager(ctx, address)
		}
		if err == nil {
			caller, a := relay, adviser{account: c.account, refused: c.gatherer.noteRefusal}
			if wait == 0 || isDue {
				a.losses = &lossQueue{origin: func(string) wallet.Origin { return a.originIn(ctx, a.askOthers(ctx, address), address) }}
				caller = a.withLosses(relay, address)
				asked = start.Round(0) // Round leaves the wall clock, which also runs while the computer sleeps
			}
			err = c.inbox.Loose().Explain(c.fetch(ctx, caller, store, wait))
			if a.losses != nil {
				warning.Wait() // two warnings at once could report the same loss
				warning.Go(a.losses.warn)
			}
		}
		if ctx.Err() != nil {
			return
		}
		fetched(start, err)
		if errors.Is(err, errReplaced) {
			return
		}
		var noRoom []string // that holds up no other mail
		if errors.Is(err, errNoRoom) {
			noRoom = []string{err.Error()}
		}
		c.warnings.update("room at "+address, noRoom, true)
		if noRoom != nil || errors.Is(err, client.ErrTooMany) {
			err = nil
		}
		if c.peek != nil {
			c.peek.note(c, address, err)
		} else {
			c.report(relayName(address), before, err)
		}
		if err == nil && (store.Used() || before != nil) || time.Since(start) > maxPause {
			pause = minPause
		}
		if first && err == nil {
			pause = minPause / 2 // the first call that waits follows at once
			continue
		}
		if err == nil && store.HasNewParts() && quick.Wait(ctx) == nil {
			pause = minPause / 2
			continue
		}
		if times.Sleep(ctx, max(pause, retryAfter(err))) != nil {
			return
		}
	}
}

// retryAfter returns how long the relay has asked to wait, up to ten minutes.
func retryAfter(err error) time.Duration {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return min(refused.RetryAfter, 10*time.Minute)
	}
	return 0
}

// report says when a relay begins to fail, when it fails for another lasting reason, and when it works again.
func (c collector) report(relay string, before, err error) {
	switch {
	case err == nil && before != nil:
		c.Notify.Tell("fetching from %s works again", relay)
	case err != nil && (before == nil || !cli.IsTemporary(err) && before.Error() != err.Error()):
		c.Notify.Warn("fetching from %s failed, retrying: %v", relay, err)
	}
}

// reload returns a collector with the relays that the identity file has at present, or errReplaced.
func (c collector) reload(w *warnings) (_ collector, changed bool, err error) {
	saved, err := c.current()
	if err != nil || c.hasFixedRelays() || c.file == "" {
		return c, false, err
	}
	relays := wallet.RelaysOf(saved)
	if slices.Equal(relays, c.relays) {
		return c, false, nil
	}
	if err := wallet.CheckRelays(relays); err != nil {
		w.update("list", []string{fmt.Sprintf("the changed list of relays in %s is not used: %v", c.file, err)}, true)
		return c, false, nil
	}
	c.owner = saved
	c.relays = relays
	c.Notify.Tell("the list of relays has changed; fetching from %s", displayname.Line(relayName(strings.Join(relays, ", "))))
	return c, true, nil
}
