package doctor

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/watch/problemkind"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Deliveries is the log of a home computer. history.Log and history.Client have these methods.
type Deliveries interface {
	List(ctx context.Context, s history.Selection) iter.Seq2[journal.Entry, error]
	Request(ctx context.Context, id string) (history.Request, error)
	// Drop gets no ids, so it changes nothing. It only shows whether a pull knows filters.
	Drop(ctx context.Context, ids []string) (numbers []uint64, err error)
}

// newOptions checks that a pull knows the options of the hooks. From 7f3a7dca on, a pull reports that itself.
func (f *findings) newOptions(ctx context.Context, h HomeComputer) {
	hooks, _ := h.Hooks() // an error is reported already
	hooks = slices.DeleteFunc(slices.Clone(hooks), func(hook pull.Hook) bool { return hook.Version() == 0 })
	if h.Log == nil || len(hooks) == 0 {
		return
	}
	err := h.Log(ctx, func(log Deliveries) error {
		_, err := log.Drop(ctx, nil)
		return err
	})
	if errors.Is(err, errors.ErrUnsupported) {
		f.wrong(problemkind.SettingsChanged, "run "+h.Restart,
			"the running holdmail pull is older than the options of %s, so it cannot read %s, and goes on with the hooks that it had before",
			hookNames(hooks), h.Files.Hooks).about(hooksFile)
	}
}

// filters adds a hint for each hook that has skipped real events, and passed none. That is no problem, because a healthy hook
// for tags can pass nothing for a week.
func (f *findings) filters(ctx context.Context, h HomeComputer) {
	hooks, _ := h.Hooks() // an error is reported already
	hooks = slices.DeleteFunc(slices.Clone(hooks), func(hook pull.Hook) bool { return filterOf(hook).IsEmpty() })
	if h.Log == nil || len(hooks) == 0 {
		return
	}
	err := h.Log(ctx, func(log Deliveries) error {
		skipped, others := map[string][]uint64{}, map[string][]uint64{} // the keys are hashes of hooks
		for e, err := range log.List(ctx, history.Selection{}) {
			switch {
			case err != nil:
				return err
			case e.Trial != "", e.Unverified, e.IsVisit(), slices.ContainsFunc(e.Targets, isRefusedForPath):
			case slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.State == journal.Skipped }):
				skipped[e.HookHash] = append(skipped[e.HookHash], e.Number)
			default:
				others[e.HookHash] = append(others[e.HookHash], e.Number)
			}
		}
		for _, hook := range hooks {
			hash := hookhash.Text(hook.ID)
			if _, _, passes := sample(ctx, h, log, hook, others[hash]); passes {
				continue
			}
			if last, reason, passes := sample(ctx, h, log, hook, skipped[hash]); !passes && reason != "" {
				f.hint(fmt.Sprintf("if it should have run, see holdmail hook show --body %d, correct the filter with holdmail hook set %s, and run holdmail hook replay %[1]d", last.Number, hook.Name),
					"hook %s: its filter has skipped events, and passed none; the last, "+QuotedEvent+"%s: %s", hook.Name, last.Number, last.Received.Local().Format(time.DateTime), reason)
			}
		}
		return nil
	})
	if err != nil {
		f.hint("see what holdmail hook log says", "the filters of the hooks were not tested: %v", err)
	}
}

func filterOf(h pull.Hook) eventfilter.Filter {
	return eventfilter.Filter{On: h.On, If: h.If, Match: h.Match, Unless: h.Unless}
}

// maxSamples is how many events sample opens.
const maxSamples = 10

// sample reports whether one of the last events with these numbers passes the filter, which may have changed since they came.
// Otherwise it returns the last one and its reason, which is "" if all are pings and challenges.
func sample(ctx context.Context, h HomeComputer, log Deliveries, hook pull.Hook, numbers []uint64) (last journal.Entry, reason string, passes bool) {
	sender, _ := signature.Of(hook.Verify) // without a sender, events have no types
	for _, number := range numbers[max(0, len(numbers)-maxSamples):] {
		r, err := log.Request(ctx, strconv.FormatUint(number, 10))
		if err != nil {
			continue // it has just left the log
		}
		d, err := pull.Open(h.Key, r.Entry, r.Sealed)
		if err != nil || sender.IsChallenge(d.Request) || signature.IsPing(d.Request) {
			continue
		}
		skip := filterOf(hook).Check(sender.Types(d.Request), d.Request.Body)
		if skip == nil {
			return r.Entry, "", true
		}
		last, reason = r.Entry, skip.Error()
	}
	return last, reason, false
}
