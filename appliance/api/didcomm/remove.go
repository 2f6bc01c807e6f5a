package didcomm

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/internal/receipts"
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
	discard, err := parseBool(s.discard, "discard")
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
	ctx := r.Context()
	if discard {
		ctx = receipts.AsDiscard(ctx)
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
