package pullcmd

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// show lets people see what p does: the service manager, holdmail doctor, the commands for the log, and whoever looks at
// the terminal. The caller calls stop after p.Run.
func (c Pull) show(ctx context.Context, p *pull.Pull, computer home.Computer, report *statusReport, log *slog.Logger) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var g sync.WaitGroup
	deliveries := &history.Log{Journal: p.Journal, Change: p.Again, Reload: p.Reload, Hooks: p.Hooks, Version: c.ExactVersion()}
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
	server, err := history.Listen(filepath.Join(computer.State, settings.SocketName), deliveries)
	if err == nil {
		g.Go(func() { server.Serve(ctx, log) })
	} else {
		log.Warn("holdmail hook log, show and replay do not work while this pull is running", "cause", err)
	}
	return func() {
		cancel()
		g.Wait()
		report.endReplay()
		report.finish()
		select {
		case <-printed:
		case <-time.After(time.Second): // the terminal is stopped, with Ctrl-S
		}
	}
}

// printResults prints a line for each result. A terminal that is stopped or slow does not delay deliveries.
func printResults(ctx context.Context, deliveries *history.Log, results iter.Seq2[journal.Entry, error]) {
	table := deliverylog.Table{Types: true, Remarks: true}
	fmt.Print(table.Heading())
	for {
		for e, err := range results {
			if err != nil {
				fmt.Println(err)
				break
			}
			fmt.Print(table.Rows(e))
		}
		if ctx.Err() != nil {
			return
		}
		results = deliveries.Follow(ctx, history.Selection{})
	}
}
