package policycmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/status"
)

// reporter returns a function that asks the relay for its report at the first call, and then repeats the result.
func (a account) reporter(ctx context.Context) func() (status.Routes, error) {
	return sync.OnceValues(func() (status.Routes, error) { return a.relay.PolicyReport(ctx, a.owner) })
}

// printReport prints what waits for other relays, and what has failed. The policy stands without that, so a relay that
// cannot tell is no error.
func printReport(r status.Routes, err error) error {
	if err != nil {
		if !isUnknownCall(err) {
			fmt.Fprintf(os.Stderr, "holdmail: the relay did not report what is queued for other relays: %v\n", policyError(err))
		}
		return nil
	}
	return printSafely(reportText(r, time.Now()))
}

// isUnknownCall reports whether a relay is too old for a call.
func isUnknownCall(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Code == "" && (refused.Status == http.StatusNotFound || refused.Status == http.StatusMethodNotAllowed)
}

// reportText returns "" if nothing waits and nothing has failed.
func reportText(r status.Routes, now time.Time) string {
	var b strings.Builder
	if len(r.Targets) > 0 {
		b.WriteString("\nCopies that wait or have failed:\n")
	}
	for _, t := range r.Targets {
		fmt.Fprintf(&b, "  %s\n", terminal.Line(cli.TargetText(t, now)))
	}
	if len(r.DeadLetters) > 0 {
		b.WriteString("\nDead letters, which are in your mailbox here because they could not be sent on:\n")
	}
	for _, d := range r.DeadLetters {
		fmt.Fprintf(&b, "  %d: %s\n", d.Count, terminal.Line(d.Reason))
	}
	if r.StepsLeftOut > 0 {
		b.WriteString("\nMessages for which steps were left out, because their sender marked them as a copy or as forwarded:\n")
		fmt.Fprintf(&b, "  %d", r.StepsLeftOut)
		if r.LastLeftOut != nil {
			fmt.Fprintf(&b, ", the last %s ago", cli.Age(now.Sub(*r.LastLeftOut)))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// printStaying names the personas whose mail is not forwarded to relay together with the owner's mail.
func (a account) printStaying(ctx context.Context, relay string) error {
	const move = "holdmail policy forward-to %s --persona %s"
	r, err := a.relay.PolicyReport(ctx, a.owner)
	if err != nil {
		return printSafely(fmt.Sprintf("\nThe relay does not list your personas. Mail for one with rules of its own stays here, until you run\n  "+move+"\n", relay, "NAME"))
	}
	if len(r.Staying) == 0 {
		return nil
	}
	var text strings.Builder
	text.WriteString("\nMail for these personas stays here, because they have rules of their own. To move it, run:\n")
	for _, name := range personaNames(r.Staying) {
		fmt.Fprintf(&text, "  "+move+"\n", relay, name)
	}
	return printSafely(text.String())
}
