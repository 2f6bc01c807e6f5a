package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// Reading says which messages a read shows. Without further fields, it shows the new ones.
type Reading struct {
	FetchFlags
	With    string         // the contact or the DID of a conversation, or ""
	Numbers []int          // chooses only these earlier messages, and no fetch
	All     bool           // adds all earlier messages
	Last    int            // adds this many earlier messages
	After   *wallet.Number // chooses all messages with a higher number
	Follow  bool           // waits for further messages

	JSON        bool                // a script reads: it gets no hints, and attachments that were removed are saved again
	Attachments string              // the folder for attachments; "" gives each message one in the inbox
	Silences    *transport.Silences // learns which fetches have timed out; may be nil
}

// Screen shows the messages of a Reading.
type Screen interface {
	// Show shows a received message. The message counts as read once Show has returned nil.
	Show(opening.Message) error
	// ShowOwn shows the owner's side of a conversation.
	ShowOwn(opening.Copy) error
	// Finish is called after the last message, and before the last notices.
	Finish()
}

// FetchFlags are the flags of read and inbox.
type FetchFlags struct {
	Offline   bool          `help:"Do not use the network; show only what is on this computer."`
	Keep      bool          `help:"Leave all messages at the relay. Each is new only once."`
	Archive   bool          `help:"Read the copies in your archive at the relay instead of your mailbox, and remove nothing; see \"holdmail policy archive\"."`
	LookUp    bool          `help:"Also open messages that need a key from the sender's web server, as those from a did:web do. That server learns your IP address."`
	Relay     []string      `sep:"none" placeholder:"URL" relay:"" help:"URL of a relay. Repeat the flag for several. The default is the list of \"holdmail identity relays\"."`
	MaxAnswer flagtype.Size `placeholder:"SIZE" default:"64mb" help:"How much to download from a relay in one request; the default is ${default}. More mail takes several requests."`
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

// Show shows the earlier messages that the Reading asks for, and then fetches and shows the new ones.
func (r Reading) Show(ctx context.Context, screen Screen) error {
	owner, err := wallet.OpenAddress(r.Identity, r.Notify)
	if err != nil {
		return err
	}
	folder, err := r.Inbox()
	if err != nil {
		return err
	}
	newAccount(r.FetchFlags, owner, folder).convert(ctx)
	if r.With != "" {
		return r.showConversation(ctx, owner, folder, screen)
	}
	earlier, err := r.earlier(folder)
	if err != nil {
		return err
	}
	c := r.newCollector(ctx, owner, folder)
	defer c.senders.close()
	d := r.newDisplay(ctx, c, screen, earlier)
	defer d.finish(ctx)
	if len(r.Numbers) == 0 {
		if err := c.withInbox(func() error { return d.saveUnsaved(ctx, folder.Marks().UnsavedIDs(), r.Notify.Warn) }); err != nil {
			return err
		}
	}
	switch {
	case len(r.Numbers) > 0: // the user has asked only for these messages
		err = d.showNumbers(ctx)
		d.warnOfUnopened(d.failed)
	case r.Follow:
		f := follower{display: d}
		defer f.close()
		if err := d.showEarlier(ctx); err != nil {
			return err
		}
		return d.followSaving(ctx, c, func(string) bool { return true }, f.isDue, func() error { return f.show(ctx) })
	default:
		err = d.readOnce(ctx, c)
	}
	if errors.Is(err, inbox.ErrBusy) {
		return cli.Temporary(err)
	}
	if err == nil && d.shown == 0 && !r.JSON {
		r.Notify.Give(notice.NothingNew, "%s", nothingNew(folder))
	}
	if err == nil {
		c.warnOfEmptyArchive()
	}
	return d.withUnsaved(err)
}

// newCollector returns the collector of a read. The caller must close its senders.
func (r Reading) newCollector(ctx context.Context, owner *identity.Identity, folder inbox.Inbox) collector {
	a := newAccount(r.FetchFlags, owner, folder)
	a.known = newKnownFiles()
	c := newCollector(ctx, a)
	c.silences = r.Silences
	return c
}

// earlier returns the earlier messages that the flags ask for.
func (r Reading) earlier(folder inbox.Inbox) ([]inbox.Entry, error) {
	if r.After != nil { // each pass lists them anew
		return nil, checkAfter(folder, int(*r.After))
	}
	if !r.All && r.Last == 0 && len(r.Numbers) == 0 {
		return nil, nil
	}
	seen, err := folder.SeenIf(func(e inbox.Entry) bool { return len(r.Numbers) == 0 || slices.Contains(r.Numbers, e.Number) })
	if err != nil {
		return nil, err
	}
	return r.choose(folder, seen)
}

// choose is like earlier for a list of messages.
func (r Reading) choose(folder inbox.Inbox, seen []inbox.Entry) (chosen []inbox.Entry, err error) {
	if r.All {
		return seen, nil
	}
	for _, number := range r.Numbers {
		i := slices.IndexFunc(seen, func(e inbox.Entry) bool { return e.Number == number })
		if i < 0 {
			return nil, cmp.Or(r.ErrElsewhere(folder, number, r.Numbers), fmt.Errorf("no message has the number %d", number))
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
