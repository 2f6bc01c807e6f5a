package sendcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// shortID is how many characters of its id name a letter.
const shortID = 8

func dateOf(t time.Time) string { return t.Local().Format("2006-01-02 at 15:04 MST") }

func (e entry) recipient() string { return cmp.Or(e.Name, string(e.To)) }

// String names a letter in a sentence.
func (e entry) String() string {
	return fmt.Sprintf("the letter %s of %s to %s", e.ID[:shortID], dateOf(e.Since), e.recipient())
}

// String says what waits, until when and why.
func (d delay) String() string {
	first := d.left[0]
	if len(d.left) == 1 {
		return fmt.Sprintf("%s waits in the outbox until %s: %v", first, dateOf(first.Until()), d.why)
	}
	return fmt.Sprintf("%d letters to %s wait in the outbox, the oldest until %s: %v", len(d.left), first.recipient(), dateOf(first.Until()), d.why)
}

func (p Retrier) interruptionText(e entry) string {
	command := "its command"
	if e.Way.Proxied {
		command += " with HTTPS_PROXY"
	}
	return fmt.Sprintf("%s was interrupted, and may not have arrived: repeat %s to send it, or run: %s", e, command, p.cancelCommand(e))
}

func (p Retrier) damageText(e entry) string {
	if e.ID == "" {
		return fmt.Sprintf("the outbox cannot be read, so its letters are not sent: %v", e.err)
	}
	return fmt.Sprintf("a letter in the outbox is not sent, because %v; to remove it, run: %s", e.err, p.cancelCommand(e))
}

// withCancelAdvice completes the error of a letter that waits, although it may never be taken.
func (p Retrier) withCancelAdvice(err error, e entry) error {
	return fmt.Errorf("%w; to end its tries, run: %s", err, p.cancelCommand(e))
}

func (p Retrier) cancelCommand(e entry) string { return p.CancelCommand(e.ID[:shortID]) }

// CancelCommand returns the command that cancels letters, given their ids as outbox lists them.
func (p Retrier) CancelCommand(ids ...string) string {
	command := "holdmail outbox --cancel " + strings.Join(ids, " --cancel ")
	usual, _ := wallet.IdentityFile("")
	switch {
	case p.mail != "":
		return command + " --mail " + terminal.ShellWord(p.mail)
	case p.identityFile != usual:
		return command + " --identity " + terminal.ShellWord(p.identityFile)
	}
	return command
}
