// Package replay hands deliveries of the log over again, and waits for the results, whether pull runs or not.
//
// It leaves it to the caller to show them.
package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// resultTimeout is how long a replay waits for another result of a pull that runs.
const resultTimeout = 10 * time.Second

// Run hands the selected deliveries over again, to their own programs or to the target to. It returns them with their
// new results, the oldest first. If pull does not run, it does the work of pull for them, and for no others.
func Run(ctx context.Context, f deliverylog.Flags, selection history.Selection, to string) ([]journal.Entry, error) {
	var numbers []uint64
	pullRuns := false
	err := f.Use(ctx, func(log deliverylog.Log) (err error) {
		_, pullRuns = log.(history.Client)
		numbers, err = log.Again(ctx, selection, to)
		return err
	})
	if err != nil || len(numbers) == 0 {
		return nil, err
	}
	if pullRuns {
		return await(ctx, f, numbers, to, resultTimeout)
	}
	switch err := handOver(ctx, f, numbers); {
	case errors.Is(err, journal.ErrInUse): // pull has started meanwhile, and takes over
		return await(ctx, f, numbers, to, resultTimeout)
	case err != nil && !errors.Is(err, pull.ErrUnreachable): // the results show which programs cannot be reached
		return nil, err
	}
	return await(ctx, f, numbers, to, 0)
}

// handOver hands over deliveries that wait.
func handOver(ctx context.Context, f deliverylog.Flags, numbers []uint64) error {
	c := pullcmd.Pull{Settings: f.Settings}
	if err := cli.Parse(&c, "--once", "--offline", "--key", f.Key, "--state", f.State); err != nil {
		return err
	}
	ctx, stop := cli.UntilHangup(ctx)
	defer stop()
	defer context.AfterFunc(ctx, func() {
		cli.Tell("stopping: the program of the replay has ten seconds to finish, so that its result is saved")
	})()
	return c.Replay(ctx, numbers)
}

// await returns the deliveries once each has a result, or once timeout has passed since the last one.
func await(ctx context.Context, f deliverylog.Flags, numbers []uint64, to string, timeout time.Duration) (all []journal.Entry, err error) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for began, open := time.Now(), numbers; ; {
		found, err := f.Entries(ctx, open)
		if err != nil {
			return nil, err
		}
		ended := time.Since(began) > timeout
		before := len(open)
		open = nil
		for _, e := range found {
			if isUntried(e, to) && !ended {
				open = append(open, e.Number)
			} else {
				all = append(all, e)
			}
		}
		if len(open) == 0 {
			slices.SortFunc(all, func(a, b journal.Entry) int { return cmp.Compare(a.Number, b.Number) })
			return all, nil
		}
		if len(open) < before {
			began = time.Now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// isUntried reports whether a delivery has a target that has not answered yet, and is not known to be unreachable. If
// to is not "", only that target counts, or the one that has taken its place.
func isUntried(e journal.Entry, to string) bool {
	allCount := to == "" || HasMoved(e, to)
	return slices.ContainsFunc(e.Targets, func(t journal.Target) bool {
		counts := allCount || t.To == to
		return counts && t.State == journal.Waiting && t.Tries == 0 && t.Error == ""
	})
}

// HasMoved reports whether pull has replaced the target of a replay, because the hook has another one now.
func HasMoved(e journal.Entry, to string) bool {
	return !slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.To == to })
}

// At returns the deliveries with only the target of a replay that began at a time, so that earlier results at the others do
// not count.
func At(all []journal.Entry, to string, began time.Time) []journal.Entry {
	all = slices.Clone(all)
	for i, e := range all {
		all[i].Targets = slices.DeleteFunc(slices.Clone(e.Targets), func(t journal.Target) bool {
			if HasMoved(e, to) {
				return t.State != journal.Waiting && t.LastTry.Before(began)
			}
			return t.To != to
		})
	}
	return all
}

// Withheld counts the deliveries that have ended without going to a program, and without a failure. It leaves out those for
// which the replay has preferred another delivery.
func Withheld(all []journal.Entry) (n int) {
	for _, e := range all {
		done := slices.ContainsFunc(e.Targets, func(t journal.Target) bool {
			passedOver := t.State == journal.Repeat && t.Marked
			return t.State == journal.Accepted || passedOver
		})
		if !done && !e.Waits() && !e.Failed() {
			n++
		}
	}
	return n
}

// Check returns an error if a delivery has failed or still waits. One that was skipped, superseded or dropped is no failure.
func Check(all []journal.Entry) error {
	failed, waiting := 0, 0
	for _, e := range all {
		if e.Failed() {
			failed++
		} else if e.Waits() {
			waiting++
		}
	}
	switch {
	case failed > 0:
		return fmt.Errorf("deliveries that failed again: %d", failed)
	case waiting > 0:
		return cli.Temporary(fmt.Errorf("deliveries that wait for their program: %d; holdmail pull retries automatically", waiting))
	}
	return nil
}
