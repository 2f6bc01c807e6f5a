package didcomm

import (
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/request"
)

// deposit returns a handler that stores an envelope for all its recipients, and answers with the
// given status. It needs no proof. With archive set, it stores the envelope in their archives.
func (a *API) deposit(status int, archive bool) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		start := time.Now()
		if err := a.checkDeclaredSize(w, r); err != nil {
			return err
		}
		body, err := api.Body(r, a.UploadLimit)
		if err != nil {
			return err
		}
		packed, members, err := extractEnvelope(r.Header.Get("Content-Type"), body)
		if err != nil {
			return err
		}
		labels, err := labelsOf(r, members)
		if err != nil {
			return err
		}
		labels.Archive = archive
		if labels.TTL > 0 { // it counts from the beginning of the request, which may be slow
			labels.TTL = max(labels.TTL-time.Since(start), time.Millisecond)
		}
		ids, err := a.Mailbox.Deposit(r.Context(), packed, labels)
		if err != nil {
			return refusedBy(w, err)
		}
		request.Of(r).Traffic.Deposited()
		return api.JSON(w, status, deposited{IDs: ids, Recipient: labels.Recipient})
	}
}

// deposited is the response to a deposit or a delivery.
type deposited struct {
	IDs       []string `json:"ids"`
	Recipient string   `json:"recipient,omitempty"` // the only one that the envelope was stored for
	Challenge string   `json:"challenge,omitempty"`
}
