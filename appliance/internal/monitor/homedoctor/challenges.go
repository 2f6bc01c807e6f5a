package homedoctor

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// challenges adds a hint for each hook whose last challenge was not answered in time. It is no problem, because anybody who
// has the URL can send one.
func (f *findings) challenges(ctx context.Context, h Computer) {
	hooks, _ := h.Hooks() // an error is reported already
	hooks = slices.DeleteFunc(slices.Clone(hooks), func(hook pull.Hook) bool {
		sender, _ := signature.Of(hook.Verify) // the zero Sender knows the challenges of all
		return !sender.HasChallenges()
	})
	if h.Log == nil || len(hooks) == 0 {
		return
	}
	last := map[string]journal.Entry{}
	_ = h.Log(ctx, func(log Deliveries) error { // readFailed reports a log that cannot be read
		for e, err := range log.List(ctx, samplesOf(hooks)) {
			if err != nil {
				return err
			}
			if e.Challenge && e.Trial == "" && !e.Unverified && e.Number > last[e.HookHash].Number {
				last[e.HookHash] = e
			}
		}
		return nil
	})
	for _, hook := range hooks {
		e := last[hookhash.Text(hook.ID)]
		isStillOpen := e.Waits() && time.Since(e.Arrived) < pull.MaxDeadline
		if e.Challenge && !e.Answered && !isStillOpen {
			f.Hint("the sender may not accept the URL without it: "+adviseOnChallenge(hook, e),
				"hook %s: the sender of a challenge did not get the program's answer; the last, "+QuotedEvent+"%s", hook.Name, e.Number, e.Received.Local().Format(time.DateTime))
		}
	}
}

// adviseOnChallenge returns what to do about a challenge whose sender did not get the answer.
func adviseOnChallenge(hook pull.Hook, e journal.Entry) string {
	const repeat = "have it repeat the challenge while holdmail pull is running and the program is idle"
	if hook.Answer != "" || !slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.KeptBack }) {
		return repeat
	}
	return "the script's output was kept back, because it is not just the challenge's value; if the sender needs more, as X and Zoom do, " +
		"and the script prints no secrets, run holdmail hook set " + hook.Name + " --answer output; then " + repeat
}

// samplesOf selects the samples of some hooks.
func samplesOf(hooks []pull.Hook) (s history.Selection) {
	for _, hook := range hooks {
		s.Samples = append(s.Samples, hookhash.Text(hook.ID))
	}
	return s
}
