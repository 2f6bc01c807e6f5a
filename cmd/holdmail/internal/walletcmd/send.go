package walletcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/carrier"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/pack"
)

// Send encrypts a message and sends it.
type Send struct {
	To        string         `arg:"" help:"A DID, or the name of a contact."`
	Text      *string        `arg:"" optional:"" help:"The text, in quotes; the default is standard input."`
	Attach    []string       `sep:"none" placeholder:"FILE" help:"File to send with the text. Repeat the flag for several."`
	Anonymous bool           `help:"Do not say who has written the message. This needs no identity."`
	Via       string         `placeholder:"URL" help:"URL of your relay, if that is to deliver the message."`
	Retry     config.Seconds `default:"10" placeholder:"SECONDS" help:"How long to pause between tries, in all, if the relay is down or busy; the default is ${default}."`
	correspondentFlags
}

const maxRetry = 24 * 60 * 60 // seconds

// CheckFlags checks the flags.
func (s Send) CheckFlags() error {
	if s.Retry < 0 || s.Retry > maxRetry {
		return errors.New("--retry: want a time from 0 to 24h")
	}
	if s.Via != "" {
		if _, err := carrier.ParseRelay(s.Via); err != nil {
			return fmt.Errorf("--via: %w", err)
		}
	}
	return s.correspondentFlags.CheckFlags()
}

// Run prints one line once the recipient's relay has the message.
func (s Send) Run(ctx context.Context) error {
	to, err := s.recipient()
	if err != nil {
		return err
	}
	sender, err := s.sender(to)
	if err != nil {
		return err
	}
	directory := carrier.Directory{Network: sender.Network, Gatekeeper: s.Gatekeeper, Own: sender.Own, Private: sender.Private}
	lookup := func(id did.ID) (did.Party, error) { return directory.Party(ctx, id) }
	party, err := lookup(to.DID)
	if err != nil {
		return cli.Interrupted(ctx, lookupError(fmt.Errorf("the recipient's DID cannot be looked up: %w", err)))
	}
	if len(party.Routes) == 0 {
		return errors.New("this DID has no endpoint, so no relay is known for it: ask for an address such as \"holdmail identity new --relay URL\" makes")
	}
	d, err := readDraft(ctx, s.Text, s.Attach)
	if err != nil {
		return err
	}
	if err := s.sendOnce(ctx, sender, party, d, lookup); err != nil {
		return err
	}
	_, err = fmt.Println("sent to", cmp.Or(to.Name, string(to.DID)))
	return err
}

// recipient returns the contact that To names. For a DID it may have no name.
func (s Send) recipient() (contacts.Contact, error) {
	list, err := s.readContacts()
	if strings.HasPrefix(strings.TrimSpace(s.To), "did:") {
		if err != nil {
			cli.Warn("%v", err)
		}
		id, err := contacts.ParseDID(s.To)
		if known, ok := list.Of(id); ok && err == nil && (known.DID == id || id.IsShort()) {
			return known, nil
		}
		return contacts.Contact{DID: id}, err
	}
	known, ok := list.Named(s.To)
	if err == nil && !ok {
		err = fmt.Errorf("%.70q is neither a DID nor a contact: \"holdmail contact add NAME DID\" adds one", s.To)
	}
	return known, err
}

// sender returns the ways to a recipient. An anonymous message goes through the sender's relay only on request, because
// that relay learns who has sent it.
func (s Send) sender(to contacts.Contact) (carrier.Sender, error) {
	sender := carrier.Sender{Network: carrier.NewNetwork(s.Socks), Private: s.Private || to.Private, Patience: time.Duration(s.Retry) * time.Second, Pause: pause}
	var err error
	if !s.Anonymous {
		sender.Identity, err = openAddress(s.Identity)
	} else if sender.Identity, err = openIdentity(s.Identity); errors.Is(err, fs.ErrNotExist) && s.Identity == "" && s.Via == "" {
		return sender, nil
	}
	if err != nil {
		return sender, err
	}
	sender.Own = relaysOf(sender.Identity)
	if s.Via != "" {
		via, err := carrier.ParseRelay(s.Via)
		sender.Via = via.String()
		return sender, err
	}
	if len(sender.Own) > 0 && !s.Anonymous && s.Socks == "" {
		sender.Fallback = sender.Own[0]
	}
	return sender, nil
}

// pause waits for the next try, and tells a person why.
func pause(ctx context.Context, d time.Duration, why error) error {
	if cli.IsTerminal(os.Stderr) {
		fmt.Fprintf(os.Stderr, "%s; trying again in %v\n", terminal.Text(why.Error()), d)
	}
	return carrier.Sleep(ctx, d)
}

// sendOnce sends a draft. If it is unknown whether that has worked, it keeps the envelope for the next call with the same
// draft, so that the recipient sees the message once.
func (s Send) sendOnce(ctx context.Context, sender carrier.Sender, to did.Party, d draft, lookup pack.Lookup) error {
	var from did.ID
	if !s.Anonymous {
		from = sender.Identity.DID()
	}
	folder, err := s.inbox()
	if err != nil {
		return err
	}
	unsent := folder.Unsent(d.digest(from, to))
	envelope := unsent.Envelope()
	kept := envelope != nil
	if !kept {
		if envelope, err = d.encrypt(from, sender.Identity, to); err != nil {
			return err
		}
	}
	err = sendByRoutes(ctx, sender, to, envelope, lookup)
	switch {
	case err == nil && kept:
		if err := unsent.Forget(); err != nil {
			cli.Warn("the same text would be taken for this message again: %v", err)
		}
	case err != nil && !kept && (ctx.Err() != nil || cli.ExitCode(err) == cli.ExitLater):
		if err := unsent.Keep(envelope); err != nil {
			cli.Warn("if you send this message again, it may arrive twice: %v", err)
		}
	}
	return err
}

// encrypt packs the draft as authcrypt, or as anoncrypt if from is "".
func (d draft) encrypt(from did.ID, sender *identity.Identity, to did.Party) ([]byte, error) {
	m := pack.Basic(from, to.ID, d.text, time.Now())
	m.Attachments = d.attachments
	if from == "" {
		return pack.Anoncrypt(m, to)
	}
	return pack.Authcrypt(m, secretOf(sender), to)
}

// sendByRoutes tries the recipient's routes in their order, until one takes the envelope. It returns the most telling
// error: that of a relay that may work later, else of one that was called, else of the first route.
func sendByRoutes(ctx context.Context, sender carrier.Sender, to did.Party, envelope []byte, lookup pack.Lookup) error {
	var later, refused, unusable error
	for _, route := range to.Routes {
		endpoint, wrapped, err := pack.Wrap(envelope, to.ID, route, lookup)
		if err != nil {
			unusable = cmp.Or(unusable, lookupError(err))
			continue
		}
		switch err := sender.Send(ctx, endpoint, wrapped); {
		case err == nil || ctx.Err() != nil:
			return err
		case cli.ExitCode(err) == cli.ExitLater:
			later = cmp.Or(later, err)
		default:
			refused = cmp.Or(refused, err)
		}
	}
	return cli.Interrupted(ctx, cmp.Or(later, refused, unusable))
}

// lookupError marks the error of a lookup as temporary if it is.
func lookupError(err error) error {
	if carrier.MayWorkLater(err) {
		return cli.Temporary(err)
	}
	return err
}
