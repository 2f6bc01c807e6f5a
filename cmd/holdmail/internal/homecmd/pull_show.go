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
func (c Pull) show(ctx context.Context, p *pull.Pull, computer homeComputer, report *statusReport, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var g sync.WaitGroup
	deliveries := &history.Log{Journal: p.Journal, Change: p.Again, Reload: p.Reload}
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

// report returns where to report the status of p. It carries over what must outlast a run.
func (c Pull) report(computer homeComputer, p *pull.Pull, log *slog.Logger) *statusReport {
	r := &statusReport{path: filepath.Join(computer.state, statusName), journal: p.Journal, log: log}
	if last, err := readStatus(r.path); err == nil && last != nil {
		p.Previous = last.Status
		if c.AlertURL != "" || c.Offline {
			r.latest.AlertError, r.latest.AlertFailed = last.AlertError, last.AlertFailed
		}
	}
	if path, err := c.settingsFile(); err == nil {
		r.latest.Settings = path
	}
	r.latest.Target, r.latest.SearchPath = c.To, os.Getenv("PATH")
	if !c.Once {
		r.latest.Started = time.Now()
	}
	return r
}
