// Package sendcmd has the commands send, reply, identity announce and outbox, and tries the letters that wait in the outbox again.
//
// It fetches no mail.
package sendcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// Send encrypts a message and sends it.
type Send struct {
	To   string  `arg:"" help:"A DID, or the name of a contact."`
	Text *string `arg:"" optional:"" help:"The text, in quotes, and after -- if it begins with a hyphen; the default is standard input."`
	LetterFlags
}

// LetterFlags are the flags of send and reply.
type LetterFlags struct {
	Attach    []string `sep:"none" placeholder:"FILE" help:"File to send with the text. Repeat the flag for several."`
	Anonymous bool     `help:"Hide the sender from the recipient. This needs no identity."`
	NoOutbox  bool     `env:"HOLDMAIL_SEND_NO_OUTBOX" help:"Leave nothing in the outbox if the message cannot be delivered now. For scripts that retry by themselves."`
	DeliveryFlags
}

// DeliveryFlags are the flags of all commands that send letters.
type DeliveryFlags struct {
	NoCopy bool           `env:"HOLDMAIL_SEND_NO_COPY" help:"Keep no copy of the message for \"holdmail read NAME\"."`
	Via    string         `placeholder:"URL" help:"URL of your relay, to have it deliver the message."`
	Retry  config.Seconds `default:"10" placeholder:"SECONDS" help:"For how long to begin new tries if the relay is down or busy, before the message goes into the outbox; the default is ${default}. A try that has begun is not cut short."`
	wallet.CorrespondentFlags
}

const maxRetry = 24 * 60 * 60 // seconds

// Validate returns an error for a flag with a wrong value.
func (f DeliveryFlags) Validate() error {
	if f.Retry < 0 || f.Retry > maxRetry {
		return errors.New("--retry: want a time from 0 to 24h")
	}
	if f.Via != "" {
		if _, err := transport.ParseRelay(f.Via); err != nil {
			return fmt.Errorf("--via: %w", err)
		}
	}
	return f.CorrespondentFlags.Validate()
}

// Run prints one line once the recipient's relay has the message. It also tries the letters in the outbox again.
func (s Send) Run(ctx context.Context) error {
	to, err := s.recipient()
	if err != nil {
		return err
	}
	s.warnOfText(to)
	return s.write(ctx, to, "")
}

// write reads the text and the files, and sends them in a thread, which may be "".
func (s Send) write(ctx context.Context, to contacts.Contact, thread string) error {
	debug.SetGCPercent(wallet.FrugalGC)
	ctx = cli.ShowTransfers(ctx)
	o, err := s.address(ctx, to)
	if err != nil {
		return err
	}
	typing := time.Now()
	if o.draft, err = readDraft(ctx, s.Text, s.Attach); err != nil {
		return err
	}
	o.draft.thread = thread
	o.Until = o.Until.Add(time.Since(typing)) // the time to write the message does not count
	return o.send(ctx, NewRetrier(s.CorrespondentFlags))
}

// address returns a letter to a recipient, without its draft. It returns an error if the recipient can get no letter.
func (s Send) address(ctx context.Context, to contacts.Contact) (*outgoing, error) {
	c, err := s.letterSender(ctx, to)
	if err != nil {
		return nil, err
	}
	o := &outgoing{letterSender: c, to: to, noOutbox: s.NoOutbox, noCopy: s.NoCopy}
	if o.book, err = s.ReadBook(); err != nil && len(o.book.List) > 0 { // recipient has reported an error in the contacts
		cli.Warn("%v", err)
	}
	if left, ok := o.book.ByFormer(to.DID); ok {
		cli.Warn("the letter goes to a former DID of %s, and not to the present one", left.Name)
	}
	start := time.Now()
	o.party, o.unknown = c.forLookup(ctx, NewRetrier(s.CorrespondentFlags), to.DID).party(to.DID)
	o.lookupTime = time.Since(start)
	if o.unknown != nil && (ctx.Err() != nil || cli.ExitCode(o.unknown) != cli.ExitLater) {
		return nil, cli.Interrupted(ctx, o.unknown)
	}
	o.mail, err = s.Inbox()
	return o, err
}

// warnOfLoopback warns if the sender's own relay may have taken a message for a friend who has made an address with
// localhost on another machine.
func warnOfLoopback(sender transport.Sender, to did.ID) {
	isHere := func(address string) bool { return cli.IsThisMachine(cli.HostOf(address)) }
	theirs := wallet.EndpointsIn(to)
	if len(theirs) > 0 && isHere(theirs[0]) && !sender.Private && len(sender.Own) > 0 && !isHere(sender.Own[0]) {
		cli.Warn("the relay in this DID is %s, so the message has not left this machine: a friend elsewhere must give you another DID", terminal.Line(theirs[0]))
	}
}

// letterSender returns the letterSender for the way that the flags choose.
func (s Send) letterSender(ctx context.Context, to contacts.Contact) (letterSender, error) {
	self, err := s.self()
	if err != nil {
		return letterSender{}, err
	}
	way := outbox.Way{Anonymous: s.Anonymous, Private: s.Private || to.Private, Socks: s.Socks, Gatekeeper: s.Gatekeeper, Proxied: hasHTTPSProxy()}
	if self != nil {
		way.Own = wallet.RelaysOf(self)
		way.OnlyOnion = wallet.HasOnlyOnion(self) && wallet.NetworkOf(self, s.Socks).HidesIP()
	}
	if s.Via != "" {
		via, err := transport.ParseRelay(s.Via)
		if err != nil {
			return letterSender{}, err
		}
		way.Via = via.String()
	}
	c := newLetterSender(ctx, way, self)
	c.Until = time.Now().Add(time.Duration(s.Retry) * time.Second)
	c.Pause = pause
	return c, nil
}

// self returns the identity of the sender. An anonymous sender may have none.
func (s Send) self() (*identity.Identity, error) {
	if !s.Anonymous {
		return s.openSender()
	}
	self, err := wallet.OpenIdentity(s.Identity)
	if errors.Is(err, fs.ErrNotExist) && s.Identity == "" && s.Via == "" {
		return nil, nil
	}
	return self, err
}

// pause waits before a retry, and tells a person why.
func pause(ctx context.Context, d time.Duration, why error) error {
	if cli.IsTerminal(os.Stderr) {
		show := cli.HideTransfers()
		fmt.Fprintf(os.Stderr, "%s; retrying in %v\n", typed.Text(why.Error()), d)
		show()
	}
	return transport.Sleep(ctx, d)
}
