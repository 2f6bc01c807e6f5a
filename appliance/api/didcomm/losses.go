package didcomm

import (
	"context"
	"encoding/json"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/status"
)

// wantsLosses reports whether the client asks what it has lost at this relay.
func (s signedRequest) wantsLosses() (bool, error) { return parseBool(s.losses, "losses") }

// lossesOf returns the member "losses" of a response. It returns nil if the client did not request it, or if the losses
// cannot be read: the client must still get its mail.
func (a *API) lossesOf(ctx context.Context, requested bool, owner did.ID) json.RawMessage {
	if !requested || a.Losses == nil {
		return nil
	}
	losses, err := a.Losses(ctx, owner)
	if err != nil {
		return nil
	}
	text, err := json.Marshal(status.Losses{Expired: losses.Expired, Refused: losses.Refused})
	if err != nil {
		return nil
	}
	return text
}
