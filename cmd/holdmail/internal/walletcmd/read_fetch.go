package walletcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/carrier"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
)

// fetch saves and acknowledges the mail at one relay.
func (c collector) fetch(ctx context.Context, relay *client.Client, store *inbox.Store, wait time.Duration) error {
	p := pickup.Pickup{Relay: relay, Owner: c.owner, Store: c.held(store), Wait: wait}
	err := pickup.RunAll(ctx, []pickup.Pickup{p}, relayTimeout)[0]
	if _, onDisk := errors.AsType[*fs.PathError](err); onDisk {
		return fmt.Errorf("mail stays at the relay, because it cannot be saved: %w", err)
	}
	if carrier.IsUntrusted(err) {
		return fmt.Errorf("the relay is not trusted: %w", err)
	}
	if client.Temporary(err) && c.IsOwnOnion(relay.URL()) {
		err = fmt.Errorf("the relay of this machine does not answer, either locally or at its onion address (%w)", err)
	}
	return explain(err, "read")
}
