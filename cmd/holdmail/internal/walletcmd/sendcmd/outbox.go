package sendcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// Outbox lists, sends and cancels the letters that send has not delivered.
type Outbox struct {
	Cancel []string `placeholder:"ID" help:"Cancel the message with this id. Repeat the flag for several. \"all\" cancels every message that has not been sent, and \"given-up\" only those in that state."`
	Send   bool     `help:"Try the waiting messages, and fetch no mail. This prints nothing if none waits, and exits with 75 while one still does."`
	wallet.MailFlags
}

func (o Outbox) Validate() error {
	if o.Send && len(o.Cancel) > 0 {
		return errors.New("want either --send or --cancel")
	}
	return nil
}

// Help is shown below the summary of the command.
func (Outbox) Help() string {
	return `A message waits in the outbox for seven days if the recipient's relay is down or busy. Each "holdmail send" and
"holdmail read" tries it again, and "holdmail read --follow" keeps trying. Nothing is sent while no command runs.`
}

// Run lists, sends or cancels the letters. Only --send uses the network.
func (o Outbox) Run(ctx context.Context) error {
	wallet.WarnOfSudo(cmp.Or(o.Identity, o.Mail))
	if _, err := wallet.IdentityFile(o.Identity); err != nil {
		return err
	}
	for _, named := range []string{o.Identity, o.Mail} {
		if _, err := os.Stat(named); err != nil && named != "" {
			return err
		}
	}
	p := NewRetrier(wallet.CorrespondentFlags{MailFlags: o.MailFlags})
	entries := p.entries()
	for _, e := range entries {
		if e.ID == "" {
			return e.err
		}
	}
	if o.Send {
		return cli.Interrupted(ctx, p.sendWaiting(ctx))
	}
	if len(o.Cancel) > 0 {
		return o.cancel(ctx, entries)
	}
	return listLetters(slices.DeleteFunc(entries, func(e entry) bool { return e.err == nil && e.IsForgotten() }))
}

// sendWaiting tries the waiting letters, and returns a temporary error if one still waits. It leaves the warning of an
// interrupted letter to send and read, so that a timer does not repeat it for a week.
func (p Retrier) sendWaiting(ctx context.Context) error {
	debug.SetGCPercent(wallet.FrugalGC)
	p.onlySends = true
	wasOpen := map[string]bool{}
	for _, e := range p.entries() {
		wasOpen[e.ID] = e.IsOpen()
	}
	p.retry(cli.ShowTransfers(ctx), func(l outbox.Letter) bool { return l.Unattended().State != outbox.Started })
	waits := func(e entry) bool { return e.State == outbox.Waiting || e.Again && isInterrupted(e) }
	switch left := p.entries(); {
	case slices.ContainsFunc(left, waits):
		return cli.Temporary(errors.New("mail still waits in the outbox"))
	case slices.ContainsFunc(left, func(e entry) bool { return wasOpen[e.ID] && e.State == outbox.GivenUp }):
		return errors.New(`mail was given up; "holdmail outbox" lists it`)
	}
	return nil
}

func listLetters(entries []entry) error {
	if len(entries) == 0 {
		fmt.Fprintln(os.Stderr, "the outbox is empty")
		return nil
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tSTATE\tSINCE\tTO\tREASON")
	for _, e := range entries {
		isSending := e.State == outbox.Started && e.box.IsBusy(e.ID)
		if !isSending {
			e.Letter = e.Unattended()
		}
		state := string(e.State)
		since := e.Since.Format("2006-01-02 15:04")
		reason := e.Reason
		switch {
		case e.err != nil:
			state = "damaged"
			since = ""
			reason = e.err.Error()
		case e.State == outbox.Waiting && e.IsExpired():
			state = "expired"
			reason = "it gets one more try; at first, " + reason
		case isSending:
			state = "sending"
		case e.State == outbox.Started:
			state = "interrupted"
			reason = "it goes only if you repeat its command"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", e.ID[:shortIDLength], state, since, displayname.Line(e.recipient()), displayname.Line(reason))
	}
	return table.Flush()
}

// allGivenUp names the letters that are given up. Their ids would also cancel those that the user has sent again since.
const allGivenUp = "given-up"

// cancel cancels the letters that --cancel names. If an id is unknown, it cancels none.
func (o Outbox) cancel(ctx context.Context, entries []entry) error {
	names := func(name string, e entry) bool {
		switch name {
		case "all":
			return e.State != outbox.Sent
		case allGivenUp:
			return e.State == outbox.GivenUp
		}
		return len(name) >= shortIDLength && strings.HasPrefix(e.ID, name)
	}
	for _, name := range o.Cancel {
		if name != "all" && name != allGivenUp && !slices.ContainsFunc(entries, func(e entry) bool { return names(name, e) }) {
			return fmt.Errorf("no message has the id %s: \"holdmail outbox\" lists them", displayname.Quote(name))
		}
	}
	var errs []error
	for _, e := range entries {
		if slices.ContainsFunc(o.Cancel, func(name string) bool { return names(name, e) }) {
			errs = append(errs, cancelLetter(ctx, e))
		}
	}
	return cli.Interrupted(ctx, errors.Join(errs...))
}

func cancelLetter(ctx context.Context, e entry) error {
	slot, err := awaitSlot(ctx, e.box, e.ID)
	if err != nil {
		return err
	}
	defer slot.Unlock()
	l, err := e.box.Letter(e.ID)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the message %s has left the outbox meanwhile, and may have been sent", e.ID[:shortIDLength])
	case l.State == outbox.Sent:
		return fmt.Errorf("the message %s cannot be cancelled: it was sent on %s", e.ID[:shortIDLength], dateOf(l.Since))
	case e.State == outbox.GivenUp && l.IsOpen():
		return fmt.Errorf("the message %s stays, because its command was repeated meanwhile", e.ID[:shortIDLength])
	}
	state := sent.Cancelled
	if l.State == outbox.GivenUp {
		state = sent.GivenUp
	}
	if err := removeLetter(slot, e, state); err != nil {
		return err
	}
	_, err = fmt.Println("cancelled", e.ID[:shortIDLength])
	return err
}
