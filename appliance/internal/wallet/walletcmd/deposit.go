package walletcmd

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Deposit deposits an envelope at a relay.
type Deposit struct {
	cli.RelayFlags
	File string `placeholder:"FILE" help:"File with the envelope; the default is standard input."`
	Tag  string `placeholder:"TAG" help:"A label, such as ads, that the recipient's delivery policy can act on. The label is not encrypted."`
	TTL  ttl    `name:"ttl" placeholder:"TIME" help:"How long the relay may keep the message, such as 90m or 2d; the default is the relay's own limit."`
}

// ttl is the time after which a message expires.
type ttl time.Duration

// UnmarshalText implements encoding.TextUnmarshaler. It accepts what a relay accepts, which has no upper limit, and the
// other spellings of a duration.
func (t *ttl) UnmarshalText(text []byte) error {
	d, err := policy.ParseTTL(string(text))
	if err != nil {
		var s flagtype.Seconds
		if err := s.UnmarshalText(text); err != nil {
			return err
		}
		if s > 0 && s <= math.MaxInt64/flagtype.Seconds(time.Second) {
			d, err = time.Duration(s)*time.Second, nil
		}
	}
	*t = ttl(d)
	return err
}

func (d Deposit) Validate() error {
	if d.Tag == "" {
		return nil
	}
	return policy.CheckTag(d.Tag)
}

// Run prints the message ids, one for each recipient.
func (d Deposit) Run(ctx context.Context) error {
	// The envelope may name its sender, who is probably the owner of the usual identity.
	var owner *identity.Identity
	if file, err := wallet.IdentityFile(""); err == nil {
		owner, _ = identity.Open(file) // a deposit needs none
		d.OnlyOnion = wallet.HasOnlyOnion(owner)
	}
	relay, err := d.Client()
	if err != nil {
		return err
	}
	envelope, err := openEnvelope(d.File)
	if err != nil {
		return err
	}
	defer envelope.Close()
	ids, err := relay.DepositFrom(cli.ShowTransfers(ctx), envelope, envelope.size, client.Labels{Tag: d.Tag, TTL: time.Duration(d.TTL)})
	if transport.IsNotKept(err) {
		return fmt.Errorf("%w; %s", err, transport.UnlistedAdvice)
	}
	if err != nil {
		return cli.CallError(cli.Interrupted(ctx, envelope.explain(err)))
	}
	return wallet.PrintLines(ids)
}
