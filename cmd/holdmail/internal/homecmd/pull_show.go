package homecmd

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// show lets people see what p does: the service manager, holdmail doctor, the commands for the log, and whoever looks at
// the terminal. The caller calls stop after p.Run.
func (c Pull) show(ctx context.Context, p *pull.Pull, computer homeComputer, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var g sync.WaitGroup
	deliveries, report := &history.Log{Journal: p.Journal, Change: p.Again, Reload: p.Reload}, c.report(computer, p.Journal, log)
	p.Report = report.update
	p.Tried = func(e journal.Entry) {
		report.tried(e)
		deliveries.Tried(e)
	}
	printed := make(chan struct{})
	if cli.IsTerminal(os.Stdout) && !c.Offline {
		results := deliveries.Follow(ctx, history.Selection{})
		go func() {
			printResults(ctx, deliveries, results)
			close(printed)
		}()
	} else {
		close(printed)
	}
	server, err := history.Listen(filepath.Join(computer.state, socketName), deliveries)
	if err == nil {
		g.Go(func() { server.Serve(ctx, log) })
	} else {
		log.Warn("holdmail hook log, show and replay do not work while this pull is running", "cause", err)
	}
	return func() {
		cancel()
		g.Wait()
		report.finish()
		select {
		case <-printed:
		case <-time.After(time.Second): // the terminal is stopped, with Ctrl-S
		}
	}
}

// printResults prints a line for each result. A terminal that is stopped or slow does not delay deliveries.
func printResults(ctx context.Context, deliveries *history.Log, results iter.Seq2[journal.Entry, error]) {
	fmt.Print(deliveryHeading())
	for {
		for e, err := range results {
			if err != nil {
				fmt.Println(err)
				break
			}
			fmt.Print(deliveryRows(e))
		}
		if ctx.Err() != nil {
			return
		}
		results = deliveries.Follow(ctx, history.Selection{})
	}
}

// report returns where to report the status.
func (c Pull) report(computer homeComputer, j *journal.Journal, log *slog.Logger) *statusReport {
	r := &statusReport{path: filepath.Join(computer.state, statusName), journal: j, log: log}
	if path, err := c.settingsFile(); err == nil {
		r.latest.Settings = path
	}
	r.latest.Target, r.latest.SearchPath = c.To, os.Getenv("PATH")
	if !c.Once {
		r.latest.Started = time.Now()
	}
	return r
}
