package didcomm

import (
	"context"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
)

// remove deletes messages of the client.
func (a *API) remove(w http.ResponseWriter, r *http.Request) error {
	s, redeemed, err := a.readSigned(r, signedRequestLimit)
	if err != nil {
		return err
	}
	next, err := s.wantsNext()
	if err != nil {
		return err
	}
	archive, err := s.wantsArchive()
	if err != nil {
		return err
	}
	ids, err := s.messageIDs()
	if err != nil {
		return err
	}
	ctx, err := s.withDiscard(r.Context())
	if err != nil {
		return err
	}
	owner, err := a.Verifier.Verify(r.Context(), redeemed)
	if err != nil {
		return err
	}
	remove := a.Mailbox.Remove
	if archive {
		remove = a.Mailbox.RemoveArchived
	}
	removed, err := remove(ctx, owner, ids)
	if err != nil {
		return err
	}
	if next {
		w.Header().Set("Cache-Control", "no-store")
	}
	return api.JSON(w, http.StatusOK, struct {
		Removed   int    `json:"removed"`
		Challenge string `json:"challenge,omitempty"`
	}{removed, a.nextChallenge(r, next, redeemed, owner)()})
}

// withDiscard returns the context for a removal, which says what the client discards.
func (s signedRequest) withDiscard(ctx context.Context) (context.Context, error) {
	discard, err := parseBool(s.discard, "discard")
	if err != nil || !discard {
		return ctx, err
	}
	var before time.Time
	if s.discardBefore != nil {
		text, _ := api.String(s.discardBefore)
		if before, err = time.Parse(time.RFC3339, text); err != nil {
			return nil, badRequest("discardBefore must be a time such as 2027-01-05T12:00:00Z")
		}
	}
	return receipts.AsDiscard(ctx, before), nil
}
