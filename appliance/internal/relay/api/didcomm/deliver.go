package didcomm

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/status"
)

// deliver sends an envelope to another relay, for any client that controls a DID. It
// verifies the proof before it connects anywhere.
func (a *API) deliver(w http.ResponseWriter, r *http.Request) error {
	s, redeemed, err := a.readSigned(r, a.UploadLimit)
	if err != nil {
		return err
	}
	next, err := s.wantsNext()
	if err != nil {
		return err
	}
	endpoint, packed, err := s.delivery()
	if err != nil {
		return err
	}
	owner, err := a.servedOwner(r.Context(), redeemed)
	if err != nil {
		return err
	}
	if endpoint == "" && len(packed) == 0 {
		// A wallet that cannot read its policy asks so at each read whether the relay serves it. As an *api.Error, holdmail
		// status would list that among the refused requests.
		return api.JSON(w, http.StatusBadRequest, map[string]string{"error": verdict.BadEndpoint})
	}
	ids, err := a.Outbound.Deliver(withReceipts(w, r), endpoint, packed, limits(a.DeliverLimits, r)...)
	if f, ok := errors.AsType[*safehttp.Failure](err); ok {
		f.Limit.Set(w.Header())
		if f.ByRelay {
			w.Header().Set(posting.RefusedWithHeader, strconv.Itoa(f.Status))
		}
		return failedDelivery(endpoint, f)
	}
	if err != nil {
		return refusedBy(w, err)
	}
	if next {
		w.Header().Set("Cache-Control", "no-store")
	}
	return api.JSON(w, http.StatusOK, deposited{IDs: ids, Challenge: a.nextChallenge(r, next, redeemed, owner)()})
}

// failedDelivery returns the response to a delivery that failed. Its message says which
// party failed. The cause, which may contain addresses, is only logged.
//
// If the other relay has refused the envelope, the client gets the words of the reference
// relay. They contain the host of the endpoint, so they are not logged.
func failedDelivery(endpoint string, f *safehttp.Failure) *api.Error {
	e := &api.Error{Status: http.StatusBadGateway, Message: f.Message, RetryAfter: f.RetryAfter, Cause: f.Cause}
	if f.ByExit {
		e.Hiding = status.HidingUsesTor
	}
	to, err := safehttp.ParseEndpoint(endpoint)
	if err != nil || f.Status == 0 {
		return e
	}
	reason := strconv.Itoa(f.Status)
	if f.Status/100 == 3 {
		reason = fmt.Sprintf("endpoint redirected (%d); redirects are not followed", f.Status)
	}
	e.Body = struct {
		Error string `json:"error"`
	}{fmt.Sprintf(verdict.DeliveryFailed, to.Authority(), reason)}
	return e
}

// delivery returns the packed envelope of a delivery and its destination. It overwrites
// the body.
func (s signedRequest) delivery() (endpoint string, packed []byte, err error) {
	endpoint, ok := api.String(s.endpoint)
	if !ok || s.message.Kind() != jsontext.KindString {
		return "", nil, badRequest(verdict.NoEndpoint)
	}
	packed, err = unquoteInPlace(s.message)
	return endpoint, packed, err
}
