package wallet

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
)

// slipWait is how long a person has to stop a command that may be a slip.
const slipWait = 10 * time.Second

// offerToStop warns a person at a terminal of what a command is about to do, and waits for Ctrl-C. It asks no question,
// because a script may have a terminal too. It returns an error if ctx ends meanwhile.
func offerToStop(ctx context.Context, warning string) error {
	if !IsTerminal(os.Stderr) {
		return nil
	}
	cli.Warn("%s", warning)
	cli.Tell("going on in %.0f seconds; press Ctrl-C to stop", slipWait.Seconds())
	return transport.Sleep(ctx, slipWait)
}

// GuardNumbers calls offerToStop if the flags name no mail, and the user may have seen one of the numbers at an identity
// that was set aside. action says what the command does, such as "deletes 7".
func (f MailFlags) GuardNumbers(ctx context.Context, action string, numbers ...Number) error {
	file, err := IdentityFile("")
	if err != nil || f.Identity != "" || f.Mail != "" {
		return nil
	}
	advice := ""
	for _, old := range AsidesOf(file) {
		mail := inbox.Inbox(MailOf(old.File))
		if !mail.LastShown().After(inbox.Inbox(MailOf(file)).LastShown()) {
			continue
		}
		// The user has seen no number in a folder that cannot be read.
		if same, _ := mail.SeenIf(func(e inbox.Entry) bool { return slices.Contains(numbers, Number(e.Number)) }); len(same) > 0 {
			advice += fmt.Sprintf("; an old identity has shown mail more recently: for its message %d, add%s", same[0].Number, old.Flags(""))
		}
	}
	if advice == "" {
		return nil
	}
	return offerToStop(ctx, "this "+action+" of your present identity"+advice)
}
