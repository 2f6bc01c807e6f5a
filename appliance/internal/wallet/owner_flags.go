package wallet

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// OwnerFlags are the flags of all commands that read the mailbox of an identity.
type OwnerFlags struct {
	cli.RelayFlags
	Identity    string        `placeholder:"FILE" help:"Identity file; the default is ${folder}identity.json."`
	Audience    *string       `placeholder:"URL" relay:"" help:"Public URL of the relay. Your proof of identity is then valid only there, and the command fails if another relay answers."`
	Archive     bool          `help:"Use the archive at the relay instead of the mailbox."`
	OlderThan   cli.Age       `placeholder:"AGE" help:"Only messages that arrived longer ago than this, such as 12h or 7d."`
	MaxAnswer   flagtype.Size `placeholder:"SIZE" default:"64mb" help:"Size limit of the relay's answer; the default is ${default}. For mailbox show, the limit applies to each message."`
	MaxMessages int           `placeholder:"NUMBER" default:"${maxMessages=10000}" help:"How many messages to accept at once; the default is ${default}. It stops a hostile relay from sending messages endlessly."`
}

// Validate returns an error for a flag with a wrong value.
func (f OwnerFlags) Validate() error {
	if err := CheckAudience(f.Audience); err != nil {
		return err
	}
	if f.MaxAnswer <= 0 {
		return errors.New("--max-answer: want a number of bytes above 0")
	}
	if f.MaxMessages <= 0 {
		return errors.New("--max-messages: want a number above 0")
	}
	return nil
}

// CheckAudience returns an error unless audience is nil, or a valid value of --audience.
func CheckAudience(audience *string) error {
	if audience != nil && !cli.IsHTTP(*audience) { // --audience= is an error, not the default
		return errors.New("--audience: want an http or https URL, such as https://relay.example/didcomm")
	}
	return nil
}

// Open returns a Pickup for the mailbox of the identity at the relay of f.URL. Without a URL it
// is the identity's first relay, or else the one on this machine. The caller sets the Store.
func (f OwnerFlags) Open(ctx context.Context) (pickup.Pickup, error) {
	owner, err := OpenIdentity(f.Identity, notice.Print)
	if err != nil {
		return pickup.Pickup{}, err
	}
	relays := RelaysOf(owner)
	if f.URL == "" && len(relays) > 0 {
		f.URL = relays[0]
		if len(relays) > 1 {
			cli.Tell("this calls only the first of your relays; to call another, name it: %s", strings.Join(relays[1:], ", "))
		}
	}
	return f.Pickup(ctx, owner)
}

// Pickup returns a Pickup for the mailbox of owner at f.URL. The caller sets the Store.
func (f OwnerFlags) Pickup(ctx context.Context, owner *identity.Identity) (p pickup.Pickup, err error) {
	p.Owner = owner
	if p.Relay, err = ClientOf(ctx, owner, f.RelayFlags); err != nil {
		return p, err
	}
	p.Relay.MaxAnswer = int64(f.MaxAnswer)
	p.Relay.MaxMessages = f.MaxMessages
	p.Relay.Archive = f.Archive
	if f.Audience != nil {
		p.Relay.Audience = cli.AudienceAt(ctx, p.Relay, *f.Audience)
	}
	if f.OlderThan > 0 {
		p.Before = time.Now().Add(-time.Duration(f.OlderThan))
	}
	return p, nil
}

// ExplainFetch says how to get the rest of the messages, if there are too many for one call. again is
// the command to repeat for the rest, or "" if repeating it would get the same messages.
func ExplainFetch(err error, again string) error {
	switch {
	case errors.Is(err, client.ErrTooLong):
		return fmt.Errorf("%w: raise --max-answer", err)
	case !errors.Is(err, client.ErrTooMany):
		return cli.CallError(err)
	case again == "":
		return fmt.Errorf("%w: raise --max-messages", err)
	default:
		return cli.Temporary(fmt.Errorf("%w: %s again for the rest", err, again))
	}
}
