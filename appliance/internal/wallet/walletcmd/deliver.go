package walletcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// Deliver asks a relay to deliver an envelope to another relay.
type Deliver struct {
	Endpoint string  `arg:"" relay:"" help:"URL of the recipient's relay. It must use https or be an onion address."`
	Via      string  `placeholder:"URL" relay:"" help:"URL of the relay that delivers${defaultIsHere}."`
	Socks    string  `placeholder:"HOST:PORT" help:"SOCKS5 proxy for calls to the delivering relay. Without it, an onion address is called through Tor."`
	File     string  `placeholder:"FILE" help:"File with the envelope; the default is standard input."`
	Identity string  `placeholder:"FILE" help:"Identity file of the sender; the default is ${folder}identity.json."`
	Audience *string `placeholder:"URL" relay:"" help:"Public URL of the delivering relay. Your proof of identity is then valid only there, and the command fails if another relay answers."`
}

func (d Deliver) Validate() error { return wallet.CheckAudience(d.Audience) }

// Run prints the message ids from the other relay.
func (d Deliver) Run(ctx context.Context) error {
	sender, err := wallet.OpenIdentity(d.Identity, notice.Print)
	if err != nil {
		return err
	}
	relay, err := wallet.ClientOf(ctx, sender, cli.RelayFlags{URL: d.Via, Socks: d.Socks})
	if err != nil {
		return err
	}
	if err := wallet.NetworkOf(sender, d.Socks).CheckVia(ctx, cmp.Or(d.Via, relay.URL()), d.Endpoint); err != nil {
		return err
	}
	relay.IdleTimeout = transport.DeliverTimeout
	if d.Audience != nil {
		relay.Audience = cli.AudienceAt(ctx, relay, *d.Audience)
	}
	file, err := openEnvelope(d.File)
	if err != nil {
		return err
	}
	defer file.Close()
	envelope, err := file.readAll()
	if err != nil {
		return err
	}
	ids, err := relay.Deliver(cli.ShowTransfers(ctx), sender, d.Endpoint, envelope)
	if transport.IsNotKept(err) { // the relay that delivers is the recipient's too
		return fmt.Errorf("%w; %s", err, transport.UnlistedAdvice)
	}
	if err != nil {
		return cli.CallError(cli.Interrupted(ctx, file.explain(err)))
	}
	return wallet.PrintLines(ids)
}
