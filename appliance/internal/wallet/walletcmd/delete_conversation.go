package walletcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
)

// chooseConversation returns the entries and the names of the copies in a conversation. At a terminal, it asks about exactly these.
func (d Delete) chooseConversation(ctx context.Context, owner did.ID, opener *opening.Opener) (entries []inbox.Entry, copies []string, err error) {
	flags := wallet.CorrespondentFlags{MailFlags: d.MailFlags, ContactsFlag: d.ContactsFlag, Notify: notice.Print}
	c, err := receiving.ContentsOf(ctx, flags, owner, opener, d.name())
	if err != nil {
		return nil, nil, err
	}
	for _, e := range c.Copies {
		if !e.State.IsOpen() {
			copies = append(copies, e.Name)
		}
	}
	if waiting := len(c.Copies) - len(copies); waiting > 0 {
		cli.Tell("your messages that stay, because they wait in the outbox: %d", waiting)
	}
	if c.Doubtful > 0 {
		cli.Tell("messages that stay, because they are not proved to be from %s: %d", c.Partner, c.Doubtful)
	}
	if len(c.Received)+len(copies) == 0 || !wallet.IsTerminal(os.Stdin) {
		return c.Received, copies, nil
	}
	return c.Received, copies, confirm(ctx, questionOf(c, len(copies)))
}

func questionOf(c receiving.Contents, copies int) string {
	unread := 0
	for _, e := range c.Received {
		if e.IsNew() {
			unread++
		}
	}
	return fmt.Sprintf("Messages from %s: %d (%d new)\nMessages from you to %[1]s: %[4]d\nDelete them and their files? This cannot be undone. [y/N] ",
		c.Partner, len(c.Received), unread, copies)
}

func confirm(ctx context.Context, question string) error {
	answer, err := cli.Ask(ctx, question)
	if answer = strings.ToLower(strings.TrimSpace(answer)); err != nil || (answer != "y" && answer != "yes") {
		return errors.New("nothing is deleted")
	}
	return nil
}
