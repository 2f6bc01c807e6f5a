package payloads

import (
	"cmp"
	"mime"
	"net/http"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/policy"
)

// send returns a handler that accepts an envelope. With archive set, it is for the archive alone.
func (a *API) send(archive bool) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		labels, err := labelsOf(r.Header)
		if err := cmp.Or(checkPlainJSON(r.Header), err); err != nil {
			return err
		}
		labels.Archive = archive
		body, err := api.OpenUpload(r, openpayload.MaxEnvelopeBytes)
		if err != nil {
			return err
		}
		id, receipt, err := a.Relay.Accept(r.Context(), body, labels)
		if err != nil {
			return cmp.Or(body.Err(), err)
		}
		request.Of(r).Traffic.Deposited()
		return api.JSON(w, statusOf(receipt.Code), sent{
			Success: true, Code: receipt.Code, ID: id, Expires: receipt.Expires.Format(time.RFC3339), Recipient: labels.Recipient,
			Details: places{a.acceptedBy(receipt, openpayload.Cache), a.acceptedBy(receipt, openpayload.Archive)},
		})
	}
}

// sent is the response to an envelope that is accepted.
type sent struct {
	Success   bool             `json:"success"`
	Code      openpayload.Code `json:"code"`
	ID        string           `json:"message_id"`
	Expires   string           `json:"expires_at"`
	Recipient string           `json:"recipient,omitempty"` // the DID that another relay has sent it for
	Details   places           `json:"details"`
}

type places struct {
	Caches   []string `json:"accepted_caches"`
	Archives []string `json:"accepted_archives"`
}

// resolveBound tells another relay that send will deliver an alias to the DID in deliver.RecipientHeader. It leaves
// requests without that header to next.
func (a *API) resolveBound(next api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		bound := deliver.RouteLabels(r.Header).Recipient
		if bound == "" {
			return next(w, r)
		}
		to, err := a.Relay.Recipient(r.Context(), r.PathValue("target"), bound)
		if err != nil {
			return err
		}
		return api.JSON(w, http.StatusOK, struct {
			DID string `json:"recipient_did"`
		}{to.DID})
	}
}

func checkPlainJSON(h http.Header) error {
	mediaType, _, _ := mime.ParseMediaType(h.Get("Content-Type"))
	if encoding := h.Get("Content-Encoding"); mediaType != "application/json" || encoding != "" && encoding != "identity" {
		return openpayload.UnsupportedMedia.Errorf("want application/json without compression")
	}
	return nil
}

// labelsOf returns what another relay says about an envelope. It needs no proof, because it can only shorten the way
// and the life of the envelope, or name a DID that the sender could have put into it.
func labelsOf(h http.Header) (l mailbox.Labels, err error) {
	l = deliver.RouteLabels(h)
	if ttl := h.Get(deliver.TTLHeader); ttl != "" {
		if l.TTL, err = policy.ParseTTL(ttl); err != nil {
			return l, openpayload.InvalidTTL.Errorf("%s: %v", deliver.TTLHeader, err)
		}
	}
	return l, nil
}

// acceptedBy returns the URLs at which a shelf has the envelope so far.
func (a *API) acceptedBy(r parcel.Receipt, s openpayload.Shelf) []string {
	urls := []string{}
	if slices.Contains(r.Shelves, s) {
		urls = append(urls, a.Relay.URL)
	}
	return append(urls, r.Copies[s]...)
}
