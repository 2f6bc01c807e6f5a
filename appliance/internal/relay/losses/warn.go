package losses

import (
	"context"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
)

// retry says when a warning that has failed is tried again.
type retry struct {
	at    time.Duration // the store's age
	pause time.Duration // before that
}

// WarnOwners tells each listed owner once that its mail is about to expire. The next warning is about mail that has arrived
// after this one. After a failure the pause doubles, so that a wrong URL does not use up the limit of a service.
func (r *Record) WarnOwners(ctx context.Context) error {
	return r.warning.do(ctx, func() error { return r.warnOwners(ctx) })
}

func (r *Record) warnOwners(ctx context.Context) error {
	all, err := r.runningOut(ctx)
	if err != nil {
		return err
	}
	retries := map[did.ID]retry{}
	defer func() { r.retries = retries }()
	for _, w := range all {
		c, err := r.tally.Get(ctx, keyOf(string(w.owner)))
		if err != nil {
			return err
		}
		last := r.retries[w.owner]
		switch {
		case w.last <= c.Warned:
		case w.at < last.at:
			retries[w.owner] = last
		case r.Warn(ctx, string(w.owner), "You have mail that expires "+w.In()+" unless you fetch it."):
			r.tally.Add(event{Key: keyOf(string(w.owner)), Rank: tally.Listed, Value: counts{Warned: w.newest}})
		default:
			pause := min(max(2*last.pause, r.interval()), max(r.ShortestTTL/42, r.interval()))
			retries[w.owner] = retry{w.at + pause, pause}
		}
	}
	return nil
}

// interval returns the time between two rounds of Run. A warning is late by at most a quarter of the time that is left.
func (r *Record) interval() time.Duration {
	return min(max(r.ShortestTTL/28, time.Second), 5*time.Minute)
}
