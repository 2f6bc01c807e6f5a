package hookcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/operator"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/pull/target"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/deliverylog"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/replay"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/service"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/settings"
)

// hookLog prints what became of deliveries.
type hookLog struct {
	deliverylog.Flags
	Name   string          `arg:"" optional:"" help:"Name of a hook; the default is all hooks."`
	Failed bool            `help:"Only deliveries that a program refused, or that were set aside."`
	Since  config.Duration `placeholder:"2h" help:"Only deliveries that the relay received within this period."`
	Follow bool            `short:"f" help:"Print each new result as it arrives, until Ctrl-C."`
	JSON   bool            `name:"json" help:"Print a line of JSON for each delivery."`
}

// Run prints the oldest delivery first.
func (l hookLog) Run(ctx context.Context) error {
	selection := history.Selection{Hook: l.Name, Failed: l.Failed, Since: since(l.Since)}
	if l.Follow {
		return l.follow(ctx, selection)
	}
	var text bytes.Buffer // a slow reader of the output must not keep pull from opening the journal
	err := l.Use(ctx, func(log deliverylog.Log) error {
		text.Reset()
		return deliverylog.Each(log.List(ctx, selection), l.printer(&text))
	})
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	_, err = text.WriteTo(os.Stdout)
	return err
}

// lastRows is how many deliveries --follow prints first.
const lastRows = 10

// follow prints the last deliveries, and then the results of a pull that runs.
func (l hookLog) follow(ctx context.Context, selection history.Selection) error {
	state, err := l.StateFolder(l.State)
	if err != nil {
		return err
	}
	log := history.Client{Socket: filepath.Join(state, settings.SocketName)}
	var print func(journal.Entry) error
	for e, err := range log.Follow(ctx, selection) {
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, operator.ErrNotRunning):
			return fmt.Errorf("--follow needs holdmail pull, which is not running: start it with %s, or leave out --follow", service.RestartCommand())
		case err == nil && print == nil: // the first one, which is empty
			print = l.printer(os.Stdout)
			err = printLast(log.List(ctx, selection), print)
		case err == nil:
			err = print(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// printLast prints the last deliveries of a list.
func printLast(all iter.Seq2[journal.Entry, error], print func(journal.Entry) error) error {
	var last []journal.Entry
	for e, err := range all {
		if err != nil {
			return err
		}
		last = append(last[max(0, len(last)+1-lastRows):], e)
	}
	for _, e := range last {
		if err := print(e); err != nil {
			return err
		}
	}
	return nil
}

// printer returns a function that prints a delivery as text or as JSON.
func (l hookLog) printer(out io.Writer) func(journal.Entry) error {
	if l.JSON {
		lines := json.NewEncoder(terminal.JSON(out))
		return func(e journal.Entry) error { return lines.Encode(deliverylog.NewDelivery(e)) }
	}
	_, _ = fmt.Fprint(out, deliverylog.Heading()) // the first row fails too
	return func(e journal.Entry) error {
		_, err := fmt.Fprint(out, deliverylog.Rows(e))
		return err
	}
}

// since returns the time before a duration, or zero for 0.
func since(d config.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(d))
}

// hookReplay hands deliveries over again.
type hookReplay struct {
	deliverylog.Flags
	IDs    []string        `arg:"" optional:"" name:"id" help:"Deliveries: their ids in the output of hook log, or their Holdmail-Delivery-Ids."`
	Failed bool            `help:"All deliveries that a program refused, or that were set aside."`
	Since  config.Duration `placeholder:"2h" help:"All deliveries that the relay received within this period; with --failed, only the failed ones."`
	Hook   string          `placeholder:"NAME" help:"With --failed or --since: only deliveries of this hook."`
	To     string          `placeholder:"URL" help:"URL of another program, instead of the hook's programs."`
}

func (r hookReplay) Validate() error {
	byFlags := r.Failed || r.Since != 0
	if (len(r.IDs) > 0) == byFlags || r.Hook != "" && !byFlags {
		return errors.New("want ids of deliveries, or --failed, --since 2h or both")
	}
	if r.To == "" {
		return nil
	}
	if err := cmp.Or(target.Check(r.To), checkForArguments(r.To)); err != nil {
		return fmt.Errorf("--to: %w", err)
	}
	return nil
}

// Run prints the deliveries with their new results.
func (r hookReplay) Run(ctx context.Context) error {
	found, err := replay.Run(ctx, r.Flags, history.Selection{IDs: r.IDs, Hook: r.Hook, Failed: r.Failed, Since: since(r.Since)}, r.To)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if len(found) == 0 {
		fmt.Fprintln(os.Stderr, "no such deliveries")
		return nil
	}
	fmt.Print(deliverylog.Heading())
	for _, e := range found {
		fmt.Print(deliverylog.Rows(e))
	}
	return cli.Interrupted(ctx, replay.Check(found))
}
