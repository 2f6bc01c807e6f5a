package homecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/upgrade"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

// Doctor finds out what is wrong with this home computer. On Linux, package relaycmd adds the relay of this machine.
type Doctor struct {
	What    string `arg:"" optional:"" enum:"all,relay,home" default:"all" help:"What to check: ${checked=relay is the relay on this machine, and home is what this computer needs to fetch webhooks; the default is whichever this machine has}."`
	Dismiss bool   `help:"Stop reporting past events that you have seen, and turn the problems that you accept into hints."`
	pullcmd.Check
}

// RelayReport is the result of checking a relay.
type RelayReport interface {
	// Shown returns the findings without what is dismissed.
	Shown() []doctor.Finding
	// Dismiss dismisses all that can be dismissed.
	Dismiss(context.Context) error
	// EndDismissals makes the dismissed checks that work count again.
	EndDismissals(context.Context)
}

// Report prints the findings of a relay, which may be nil, and of this computer if home is set. It returns an error if
// anything is wrong. An old program gets a hint in either case.
func (d Doctor) Report(ctx context.Context, home bool, relay RelayReport, program upgrade.Linked) error {
	hint := program.Hint(time.Now())
	var all []doctor.Finding
	if home {
		var err error
		if all, err = d.Findings(ctx, relay != nil); err != nil {
			return cmp.Or(printFindings(hint), err) // a computer with only a wallet gets old too
		}
	}
	all = append(all, hint...)
	if d.Dismiss {
		return d.dismiss(ctx, relay, all)
	}
	if relay != nil {
		relay.EndDismissals(ctx)
		all = append(relay.Shown(), all...)
	}
	return printFindings(all)
}

// dismiss dismisses what it can of the relay, which may be nil, and of the home computer. It prints the rest.
func (d Doctor) dismiss(ctx context.Context, relay RelayReport, atHome []doctor.Finding) error {
	var rest []doctor.Finding
	var errRelay, errHome error
	cleared := 0
	if relay != nil {
		before := relay.Shown()
		errRelay = relay.Dismiss(ctx)
		if errRelay == nil {
			cleared += printDismissed(before)
		}
		rest = relay.Shown()
	}
	if dismissed := doctor.Dismiss(atHome); len(dismissed) > 0 {
		errHome = d.Check.Dismiss(ctx, atHome)
		if errHome == nil {
			cleared += printDismissed(atHome)
			atHome = dismissed.Apply(atHome)
		}
	}
	failed := errors.Join(errRelay, errHome)
	if cleared == 0 && failed == nil {
		fmt.Println("nothing to dismiss: only past events, and checks that cannot work everywhere, can be dismissed")
	}
	return cmp.Or(failed, printFindings(append(rest, atHome...)))
}

// printFindings prints what is wrong and what to do, after the checks that found nothing wrong.
func printFindings(all []doctor.Finding) error {
	passed, wrong := 0, 0
	for _, f := range all {
		if !f.Wrong() && f.Hint == "" {
			passed++
			cli.PrintDetail("ok    " + terminal.Text(f.Text))
		}
	}
	switch {
	case !cli.IsGuided() || passed == 0:
	case passed == len(all):
		fmt.Println("ok    all checks")
	default:
		fmt.Println("ok    all checks except these:")
	}
	for _, f := range all {
		if f.Hint != "" {
			fmt.Printf("hint  %s\n      %s\n", terminal.Text(f.Text), terminal.Text(f.Hint))
		}
	}
	for _, f := range all {
		if f.Wrong() {
			wrong++
			fmt.Printf("WRONG %s\n      %d. %s\n", terminal.Text(f.Text), wrong, terminal.Text(f.Do))
		}
	}
	if wrong > 0 {
		return fmt.Errorf("problems found: %d; act on them in this order", wrong)
	}
	return nil
}

// printDismissed prints the problems that a dismissal has cleared, and returns their number.
func printDismissed(shown []doctor.Finding) (n int) {
	for _, f := range shown {
		if len(doctor.Dismiss([]doctor.Finding{f})) > 0 {
			fmt.Println("dismissed:", terminal.Text(f.Text))
			n++
		}
	}
	return n
}
