// Package readcmd has the command read, which prints the mail of an identity, or its conversation with one contact.
//
// It has the arguments and the printer, and leaves the rules to the packages receiving and sending.
package readcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// Read fetches, keeps and prints the messages of an identity.
type Read struct {
	Which       []argument     `arg:"" optional:"" name:"name-or-number" help:"With a contact or a DID, print your conversation with that person; other mail stays new. With numbers, print those messages again, and fetch nothing."`
	All         bool           `help:"Print all earlier messages before the new ones."`
	Last        int            `placeholder:"COUNT" help:"Print this many of the latest earlier messages before the new ones."`
	After       *wallet.Number `placeholder:"NUMBER" help:"Print all messages with a higher number, shown before or not. A script uses this to go on where it has stopped."`
	Follow      bool           `help:"Wait for further messages until Ctrl-C."`
	JSON        bool           `name:"json" help:"Print each message as a line of JSON."`
	Attachments string         `placeholder:"FOLDER" help:"Folder to save attachments in; the default is one folder per message inside the --mail folder."`
	receiving.FetchFlags
}

// Help is shown below the summary of the command.
func (Read) Help() string {
	return `For example:

    holdmail read                 # your new messages
    holdmail read ben             # your conversation with ben
    holdmail read 12              # message 12 again
    holdmail read --follow        # keep waiting for more

Each message is saved on this computer, and then removed from the relay. "(proved)" after a sender means that the
message was made with the private key of that sender's DID.`
}

func (r Read) Validate() error {
	switch {
	case r.Last < 0:
		return errors.New("--last: want a number above 0")
	case len(r.Which) > max(1, len(r.numbers())):
		return errors.New("want either numbers or one name: put a name with spaces in quotes")
	case r.After != nil && (len(r.Which) > 0 || r.All || r.Last > 0):
		return errors.New("--after cannot be combined with a name, numbers, --all or --last")
	case r.All && r.Last > 0:
		return errors.New("want either --all or --last")
	case len(r.numbers()) > 0 && (r.All || r.Last > 0 || r.Follow):
		return errors.New("want either numbers, or --all, --last and --follow")
	case r.Offline && (r.Follow || r.LookUp):
		return errors.New("--follow and --look-up need the network: leave out --offline")
	case r.Archive && (r.Offline || len(r.numbers()) > 0):
		return errors.New("--archive fetches from the relay: leave out --offline and numbers")
	}
	return r.FetchFlags.Validate()
}

// Run prints the mail, and tries the letters in the outbox again.
func (r Read) Run(ctx context.Context) error {
	wallet.CollectFrugally(ctx)
	ctx = cli.ShowTransfers(ctx)
	r.Notify = notice.Print
	reading := r.reading()
	p := sending.NewRetrier(r.CorrespondentFlags)
	p.Attended = wallet.IsTerminal(os.Stderr)
	if r.Follow {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		running.Go(func() { p.Follow(ctx) })
		return r.print(ctx, reading)
	}
	reading.Silences = p.Silences
	err := r.print(ctx, reading)
	p.RetryAll(ctx, r.Offline || len(r.numbers()) > 0)
	return err
}

func (r Read) print(ctx context.Context, reading receiving.Reading) error {
	screen := r.newPrinter()
	defer screen.Finish()
	return reading.Show(ctx, screen)
}

// reading returns what the arguments ask for.
func (r Read) reading() receiving.Reading {
	return receiving.Reading{FetchFlags: r.FetchFlags, With: r.name(), Numbers: r.numbers(), All: r.All, Last: r.Last, After: r.After,
		Follow: r.Follow, JSON: r.JSON, Attachments: r.Attachments}
}

// argument is the number of a message, the name of a contact, or a DID.
type argument string

// UnmarshalText implements encoding.TextUnmarshaler. It refuses a text that can be none of the three.
func (a *argument) UnmarshalText(text []byte) error {
	*a = argument(text)
	_, isNumber := a.number()
	switch word := string(text); {
	case strings.TrimSpace(word) == "":
		return errors.New("want a name or a number")
	case strings.Contains(word, "://") && !contacts.IsDID(word):
		return fmt.Errorf("%s is neither a name nor a number", displayname.Quote(word))
	case !isNumber && strings.Trim(word, "0123456789") == "":
		return fmt.Errorf("%s is not the number of a message", displayname.Quote(word))
	}
	return nil
}

// number returns the number of a message. Digits are never a name, even if a contact has that name.
func (a argument) number() (int, bool) { return wallet.ParseNumber(string(a)) }

// numbers returns the numbers among the arguments.
func (r Read) numbers() (numbers []int) {
	for _, a := range r.Which {
		if n, ok := a.number(); ok {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// name returns the argument that chooses a conversation, or "".
func (r Read) name() string {
	if len(r.Which) != 1 || len(r.numbers()) > 0 {
		return ""
	}
	return string(r.Which[0])
}
