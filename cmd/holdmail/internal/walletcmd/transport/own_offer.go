package transport

import (
	"context"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
)

// OwnOffer is like Line.Offer for the owner of a mailbox. It takes the same way as the owner's other calls to the relay.
func (n Network) OwnOffer(ctx context.Context, relay *client.Client, owner did.ID) (Offer, error) {
	line := Line{sender: Sender{Network: n}, endpoint: relay.URL(), relay: relay, url: relay.URL()}
	return line.Offer(ctx, owner)
}
