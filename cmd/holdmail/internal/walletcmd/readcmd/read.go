// Package readcmd has the command read, which saves the mail of an identity, acknowledges it, and prints it. It also
// prints the conversation with one contact, and tells of the new addresses that letters announce. Mailbox gives the
// inbox page the same rules.
//
// It leaves the letters in the outbox to sending.
package readcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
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
	FetchFlags

	silences *transport.Silences // tells the outbox which fetches have timed out; may be nil
}

// FetchFlags are the flags of read and inbox.
type FetchFlags struct {
	Offline   bool        `help:"Do not use the network; show only what is on this computer."`
	Keep      bool        `help:"Leave all messages at the relay. Each is new only once."`
	Archive   bool        `help:"Read the copies in your archive at the relay instead of your mailbox, and remove nothing; see \"holdmail policy archive\"."`
	LookUp    bool        `help:"Also open messages that need a key from the sender's web server, as those from a did:web do. That server learns your IP address."`
	Relay     []string    `sep:"none" placeholder:"URL" relay:"" help:"URL of a relay. Repeat the flag for several. The default is the list of \"holdmail identity relays\"."`
	MaxAnswer config.Size `placeholder:"SIZE" default:"64mb" help:"How much to download from a relay in one request; the default is ${default}. More mail takes several requests."`
	wallet.CorrespondentFlags
}

// Validate returns an error for a flag with a wrong value.
func (f FetchFlags) Validate() error {
	switch {
	case f.MaxAnswer <= 0:
		return errors.New("--max-answer: want a number of bytes above 0")
	case f.Offline && (f.Archive || f.LookUp):
		return errors.New("--archive and --look-up need the network: leave out --offline")
	}
	return cmp.Or(wallet.CheckEnteredRelays(f.Relay), f.CorrespondentFlags.Validate())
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
	debug.SetGCPercent(wallet.FrugalGC)
	ctx = cli.ShowTransfers(ctx)
	p := sending.NewRetrier(r.CorrespondentFlags)
	p.Attended = wallet.IsTerminal(os.Stderr)
	if r.Follow {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		running.Go(func() { p.Follow(ctx) })
		return r.print(ctx)
	}
	r.silences = p.Silences
	err := r.print(ctx)
	p.RetryAll(ctx, r.Offline || len(r.numbers()) > 0)
	return err
}

// print prints the earlier messages that the flags ask for, and then the new ones.
func (r Read) print(ctx context.Context) error {
	owner, err := wallet.OpenAddress(r.Identity)
	if err != nil {
		return err
	}
	folder, err := r.Inbox()
	if err != nil {
		return err
	}
	if name := r.name(); name != "" {
		return r.printConversation(ctx, owner, folder, name)
	}
	earlier, err := r.earlier(folder)
	if err != nil {
		return err
	}
	c := r.newCollector(ctx, owner, folder)
	defer c.senders.close()
	d := r.newDisplay(ctx, c, earlier)
	defer d.finish(ctx)
	switch {
	case len(r.numbers()) > 0: // the user has asked only for these messages
		err = d.showNumbers(ctx)
		warnOfUnopened(d.failed)
	case r.Follow:
		f := follower{display: d}
		defer f.close()
		if err := d.showEarlier(ctx); err != nil {
			return err
		}
		return c.follow(ctx, f.isDue, func() error { return f.show(ctx) })
	default:
		err = c.readOnce(ctx, d)
	}
	if errors.Is(err, inbox.ErrBusy) {
		return cli.Temporary(err)
	}
	if err == nil && d.shown == 0 && !r.JSON {
		fmt.Fprintln(os.Stderr, nothingNew(folder))
	}
	if err == nil {
		c.warnOfEmptyArchive()
	}
	return d.withUnsaved(err)
}

// newCollector returns the collector of a read. The caller must close its senders.
func (r Read) newCollector(ctx context.Context, owner *identity.Identity, folder inbox.Inbox) collector {
	c := collector{Network: wallet.NetworkOf(owner, r.Socks), owner: owner, inbox: folder, relays: r.Relay, maxAnswer: int64(r.MaxAnswer), source: r.source()}
	c.Warnings = r.Warnings
	if len(c.relays) == 0 {
		c.relays = wallet.RelaysOf(owner)
	}
	c.fetchState = fetchState{read: r, cursors: &cursors{}, directory: r.newDirectory(c)}
	c.senders = newLookups(ctx, c.directory, maxSenders)
	if !r.Keep && !r.Archive && isOfWallet(owner) {
		c.unsorted = &unsorted{ids: map[string]bool{}}
	}
	return c
}

// readOnce prints the earlier and the new messages, then those whose senders were slow to look up, and last those that an
// earlier read could not open.
func (c collector) readOnce(ctx context.Context, d *display) error {
	retries := d.startRound(ctx)
	defer retries.close()
	err := d.showEarlier(ctx)
	if err != nil {
		return err
	}
	show := func() error { err = d.showAll(ctx); return err }
	var unfetched error // a relay that fails holds up no mail that is saved
	if !c.read.Offline {
		unfetched = c.collect(ctx, show)
	}
	for again := c.read.Offline || c.unsorted != nil || d.isWaiting(); again && err == nil; again = d.isWaiting() {
		c.senders.wait(ctx)
		err = cmp.Or(context.Cause(ctx), c.withInbox(show))
	}
	if err == nil {
		err = retries.finish(ctx, func() error { return c.withInbox(func() error { return retries.show(ctx) }) })
	}
	if err == nil {
		warnOfUnopened(append(retries.failed, d.failed...))
	}
	return cmp.Or(err, unfetched)
}

// earlier returns the earlier messages that the flags ask for.
func (r Read) earlier(folder inbox.Inbox) ([]inbox.Entry, error) {
	if r.After != nil { // each pass lists them anew
		return nil, checkAfter(folder, int(*r.After))
	}
	numbers := r.numbers()
	if !r.All && r.Last == 0 && len(numbers) == 0 {
		return nil, nil
	}
	seen, err := folder.SeenIf(func(e inbox.Entry) bool { return len(numbers) == 0 || slices.Contains(numbers, e.Number) })
	if err != nil {
		return nil, err
	}
	return r.choose(seen)
}

// choose is like earlier for a list of messages.
func (r Read) choose(seen []inbox.Entry) (chosen []inbox.Entry, err error) {
	if r.All {
		return seen, nil
	}
	for _, number := range r.numbers() {
		i := slices.IndexFunc(seen, func(e inbox.Entry) bool { return e.Number == number })
		if i < 0 {
			return nil, fmt.Errorf("no message has the number %d", number)
		}
		chosen = append(chosen, seen[i])
	}
	return append(chosen, seen[max(0, len(seen)-r.Last):]...), nil
}

func nothingNew(folder inbox.Inbox) string {
	earlier := 0
	folder.SeenIf(func(inbox.Entry) bool { earlier++; return false }) // the count is only advice
	if earlier == 0 {
		return "no new messages"
	}
	return fmt.Sprintf("no new messages; \"holdmail read --all\" prints the earlier ones (%d)", earlier)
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

// folderFlags returns the flags with which another command finds the same mail folder.
func (f FetchFlags) folderFlags() string { return flag("identity", f.Identity) + flag("mail", f.Mail) }

// flag returns a flag for a shell with a space before it, or "" if the value is empty.
func flag(name, value string) string {
	if value == "" {
		return ""
	}
	return " --" + name + " " + terminal.ShellWord(value)
}

// command returns a read of the same mail, which reveals no more than this one.
func (f FetchFlags) command(arguments string) string {
	return strings.TrimSpace("holdmail read "+arguments) + f.folderFlags() + flag("contacts", f.Contacts) +
		flag("socks", f.Socks) + flag("gatekeeper", f.Gatekeeper)
}
