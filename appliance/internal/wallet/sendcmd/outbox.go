package sendcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"text/tabwriter"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// Outbox lists, sends and cancels the letters that send has not delivered.
type Outbox struct {
	Cancel []string `placeholder:"ID" help:"Cancel the message with this id, also during its upload. Repeat the flag for several. \"all\" cancels every message that has not been sent, and \"given-up\" only those in that state."`
	Send   bool     `help:"Try the waiting messages, and fetch no mail. This prints nothing if none waits, and exits with 75 while one still does."`
	IDs    []string `arg:"" optional:"" name:"id" help:"With --send: also try this message again, which was given up."`
	wallet.MailFlags
}

func (o Outbox) Validate() error {
	if o.Send && len(o.Cancel) > 0 {
		return errors.New("want either --send or --cancel")
	}
	if !o.Send && len(o.IDs) > 0 {
		return errors.New("want --send or --cancel before each id")
	}
	return nil
}

// Help is shown below the summary of the command.
func (Outbox) Help() string {
	return `A message waits in the outbox for seven days if the recipient's relay is down or busy. Each "holdmail send" and
"holdmail read" tries it again, and "holdmail read --follow" keeps trying. Nothing is sent while no command runs.
Files above 16 MiB go on only with --send, "holdmail read --follow" or the inbox.`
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
	p := sending.NewRetrier(wallet.CorrespondentFlags{MailFlags: o.MailFlags, Notify: notice.Print})
	switch {
	case o.Send:
		if err := p.Revive(o.IDs); err != nil {
			return err
		}
		wallet.CollectFrugally(ctx)
		p.Attended = wallet.IsTerminal(os.Stderr)
		return cli.Interrupted(ctx, p.SendWaiting(cli.ShowTransfers(ctx)))
	case len(o.Cancel) > 0:
		return p.Cancel(ctx, o.Cancel)
	}
	letters, err := p.List()
	if err != nil {
		return err
	}
	return printLetters(letters)
}

func printLetters(letters []sending.Listed) error {
	if len(letters) == 0 {
		fmt.Fprintln(os.Stderr, "the outbox is empty")
		return nil
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tSTATE\tSINCE\tTO\tREASON")
	for _, l := range letters {
		var since string
		if !l.Since.IsZero() {
			since = l.Since.Format("2006-01-02 15:04")
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", l.ID, l.State, since, displayname.Line(l.To), displayname.Line(l.Reason))
	}
	return table.Flush()
}
