package hookcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/replay"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// hookLog prints what became of deliveries.
type hookLog struct {
	deliverylog.Flags
	Name   string            `arg:"" optional:"" help:"Name of a hook; the default is all hooks."`
	Failed bool              `help:"Show only deliveries that have failed, whether pull still retries them or not."`
	Since  flagtype.Duration `placeholder:"2h" help:"Show only deliveries that the relay received within this period."`
	Follow bool              `short:"f" help:"Print each new result as it arrives, until Ctrl-C."`
	JSON   bool              `name:"json" help:"Print a line of JSON for each delivery."`
}

// Run prints the oldest delivery first.
func (l hookLog) Run(ctx context.Context) error {
	selection := history.Selection{Hook: l.Name, Failed: l.Failed, Since: since(l.Since)}
	if l.Follow {
		return l.follow(ctx, selection)
	}
	var text bytes.Buffer // a slow reader of the output must not keep pull from opening the journal
	isEmpty := true
	err := l.Use(ctx, func(log deliverylog.Log) error {
		text.Reset()
		print := l.printer(&text)
		return deliverylog.Each(log.List(ctx, selection), func(e journal.Entry) error {
			isEmpty = false
			return print(e)
		})
	})
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if isEmpty {
		l.warnOfName()
	}
	_, err = text.WriteTo(os.Stdout)
	return err
}

// warnOfName prints a warning for a name that the hooks file lacks. Otherwise a typo looks like a hook without deliveries.
func (l hookLog) warnOfName() {
	path, _ := l.HooksFile(l.Setting("HOLDMAIL_PULL_HOOKS"))
	hooks, err := hookfile.Read(path)
	if l.Name != "" && err == nil && !slices.ContainsFunc(hooks, func(h pull.Hook) bool { return h.Name == l.Name }) {
		cli.Warn("%s has no hook %.70q; %s hook list prints the hooks, and %[3]s hook show prints one delivery", path, l.Name, cli.ProgramName())
	}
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
	if err := deliverylog.CheckAnswers(ctx, log); err != nil {
		return err
	}
	var print func(journal.Entry) error
	for e, err := range log.Follow(ctx, selection) {
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, localserver.ErrNotRunning):
			return fmt.Errorf("--follow needs holdmail pull, which is not running: start it with %s, or leave out --follow", service.StartCommand())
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
	isTerminal := cli.IsTerminal(os.Stdout)
	table := deliverylog.Table{Types: isTerminal, Remarks: isTerminal}
	_, _ = fmt.Fprint(out, table.Heading()) // the first row fails too
	return func(e journal.Entry) error {
		_, err := fmt.Fprint(out, table.Rows(e))
		return err
	}
}

// since returns the time before a duration, or zero for 0.
func since(d flagtype.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(d))
}

// hookReplay hands deliveries over again.
type hookReplay struct {
	deliverylog.Flags
	IDs    []string          `arg:"" optional:"" name:"id" help:"Numbers of deliveries in the column ID of hook log. The values of their header Holdmail-Delivery-Id work too."`
	Failed bool              `help:"Replay each event that has failed, once even if it was sent several times. To replay one that is skipped, superseded or dropped, name its id instead."`
	Since  flagtype.Duration `placeholder:"2h" help:"Replay each event that the relay received within this period; with --failed, only the failed ones."`
	Hook   string            `placeholder:"NAME" help:"With --failed or --since, replay only deliveries of this hook."`
	To     string            `placeholder:"PROGRAM" help:"Send the deliveries to this script, port or URL instead of the hook's program. A password may be masked, as in hook log."`
}

func (r hookReplay) Validate() error {
	byFlags := r.Failed || r.Since != 0
	if (len(r.IDs) > 0) == byFlags || r.Hook != "" && !byFlags {
		return errors.New("want ids of deliveries, or --failed, --since 2h or both")
	}
	_, err := r.target()
	return err
}

// target returns the full form of --to, or "".
func (r hookReplay) target() (string, error) {
	if r.To == "" {
		return "", nil
	}
	to, err := home.FullTarget(r.To)
	if err == nil {
		err = target.Check(to)
	}
	if err != nil {
		return "", fmt.Errorf("--to: %w", err)
	}
	return to, nil
}

// Run prints the deliveries with their new results.
func (r hookReplay) Run(ctx context.Context) error {
	to, err := r.target()
	if err != nil {
		return err
	}
	warnOfScripts(pull.Hook{}, scriptsAmong([]string{to}))
	selection, began := history.Selection{IDs: r.IDs, Hook: r.Hook, Failed: r.Failed, Since: since(r.Since)}, time.Now()
	if to, err = r.withPassword(ctx, selection, to); err != nil {
		return cli.Interrupted(ctx, err)
	}
	if len(r.IDs) > 0 && to == "" { // an id is the owner's yes, for which the page would ask
		if err := replay.WarnOfEqual(ctx, r.Flags, r.IDs); err != nil {
			return cli.Interrupted(ctx, err)
		}
	}
	found, err := replay.Run(ctx, r.Flags, selection, to)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if len(found) == 0 {
		fmt.Fprintln(os.Stderr, "no such deliveries are in the log, so nothing was replayed")
		return nil
	}
	printTable(found)
	if to != "" {
		if slices.ContainsFunc(found, func(e journal.Entry) bool { return replay.HasMoved(e, to) }) {
			cli.Tell("the hook no longer has %s, so the replay is for the target that has taken its place", deliverylog.WithoutPassword(to))
		}
		found = replay.At(found, to, began)
	} else if err := r.checkHooksExist(found); err != nil {
		return err
	}
	if n := replay.Withheld(found); n > 0 {
		cli.Tell("deliveries that were not handed over, for the reasons above: %d; to hand over one that is skipped or superseded, run hook replay with its id", n)
	}
	return cli.Interrupted(ctx, replay.Check(found))
}

// withPassword returns the target that the log shows as to, if that has a masked password. The present targets of the selected
// deliveries' hooks come before those that the deliveries have had.
func (r hookReplay) withPassword(ctx context.Context, s history.Selection, to string) (string, error) {
	if !strings.Contains(to, ":xxxxx@") {
		return to, nil
	}
	path, _ := r.HooksFile(r.Setting("HOLDMAIL_PULL_HOOKS"))
	hooks, _ := hookfile.Read(path) // the log may be enough
	present, former := map[string]bool{}, map[string]bool{}
	add := func(found map[string]bool, target string) {
		if deliverylog.WithoutPassword(target) == to {
			found[target] = true
		}
	}
	err := r.Use(ctx, func(log deliverylog.Log) error {
		return deliverylog.Each(log.List(ctx, s), func(e journal.Entry) error {
			for _, t := range e.Targets {
				add(former, t.To)
			}
			if i := slices.IndexFunc(hooks, func(h pull.Hook) bool { return deliverylog.IsOf(e, h) }); i >= 0 {
				for _, target := range hooks[i].To {
					add(present, target)
				}
			}
			return nil
		})
	})
	if len(present) == 0 {
		present = former
	}
	matches := slices.Collect(maps.Keys(present))
	if err == nil && len(matches) > 1 {
		err = errors.New("--to: several targets differ only in their passwords: write the password, or choose the deliveries of one hook")
	}
	return append(matches, to)[0], err
}

// checkHooksExist returns an error if one of the deliveries waits for a hook that is not in the hooks file.
func (r hookReplay) checkHooksExist(all []journal.Entry) error {
	path, _ := r.HooksFile(r.Setting("HOLDMAIL_PULL_HOOKS"))
	hooks, err := hookfile.Read(path)
	if err != nil {
		return nil // pull may have another file
	}
	for _, e := range all {
		if e.Waits() && !slices.ContainsFunc(hooks, func(h pull.Hook) bool { return deliverylog.IsOf(e, h) }) {
			return cli.Temporary(fmt.Errorf("the hook of delivery %d is not in %s, and pull hands over nothing for a removed hook: name a program with --to", e.Number, path))
		}
	}
	return nil
}

func printTable(all []journal.Entry) {
	table := deliverylog.Table{Remarks: cli.IsTerminal(os.Stdout)}
	fmt.Print(table.Heading())
	for _, e := range all {
		fmt.Print(table.Rows(e))
	}
}

// hookDrop ends the tries of deliveries.
type hookDrop struct {
	deliverylog.Flags
	IDs []string `arg:"" name:"id" help:"Numbers of deliveries in the column ID of hook log. The values of their header Holdmail-Delivery-Id work too."`
}

// Help is shown below the summary of the command.
func (hookDrop) Help() string {
	return "A dropped delivery stays in the log, and no longer counts as a failure. If you change your mind, run hook replay with its id. A program that is running is not stopped."
}

// Run prints the deliveries. It returns an error if one had nothing left to drop, and was not dropped before.
func (d hookDrop) Run(ctx context.Context) error {
	var found []journal.Entry
	err := d.Use(ctx, func(log deliverylog.Log) error {
		if _, err := log.Drop(ctx, d.IDs); err != nil {
			return err
		}
		found = nil
		return deliverylog.Each(log.List(ctx, history.Selection{IDs: d.IDs}), func(e journal.Entry) error {
			found = append(found, e)
			return nil
		})
	})
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	printTable(found)
	for _, e := range found {
		if slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return !t.Running.IsZero() }) {
			cli.Tell("the program of delivery %d is still running, and goes on to its end; it will not be tried again", e.Number)
		}
	}
	for _, e := range found {
		if !slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.State == journal.Dropped }) {
			return fmt.Errorf("delivery %d was not dropped, because it neither waits nor has failed", e.Number)
		}
	}
	return nil
}
