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

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/deliverylog"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/home"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/pullcmd"
)

// resultTimeout is how long a replay waits for another result of a pull that runs.
const resultTimeout = 10 * time.Second

// Run hands the selected deliveries over again, to their own programs or to the target to. It returns them with their
// new results, the oldest first. If pull does not run, it does the work of pull itself.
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
		return await(ctx, f, numbers, resultTimeout)
	}
	// The results show which programs cannot be reached. If pull has started meanwhile, it takes over.
	if err := handOver(ctx, f); err != nil && !errors.Is(err, pull.ErrUnreachable) && !errors.Is(err, journal.ErrInUse) {
		return nil, err
	}
	return await(ctx, f, numbers, 0)
}

// handOver delivers what waits in the journal. It parses a command line for pull, so that the defaults, the environment
// and pull.env apply as they do for pull itself.
func handOver(ctx context.Context, f deliverylog.Flags) error {
	c := pullcmd.Pull{Flags: home.Flags{Settings: f.Settings}}
	parser, err := kong.New(&c, cli.Spellings())
	if err != nil {
		return err
	}
	if _, err := parser.Parse([]string{"--once", "--offline", "--key", f.Key, "--state", f.State}); err != nil {
		return err
	}
	return c.Run(ctx)
}

// await returns the deliveries once each has a result, or once timeout has passed since the last one.
func await(ctx context.Context, f deliverylog.Flags, numbers []uint64, timeout time.Duration) (all []journal.Entry, err error) {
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
			if isUntried(e) && !ended {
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

// isUntried reports whether a delivery has a target that has not answered yet.
func isUntried(e journal.Entry) bool {
	return slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.State == journal.Waiting && t.Tries == 0 })
}

// Check returns an error unless all deliveries were accepted.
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
