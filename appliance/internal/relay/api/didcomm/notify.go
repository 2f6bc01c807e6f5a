package didcomm

import (
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// notified is the response to a notify.
type notified struct {
	Confirmed bool       `json:"confirmed"`
	Expires   *time.Time `json:"expires,omitempty"`
	Challenge string     `json:"challenge,omitempty"`
}

// notify sets the URL that the relay calls when mail for the client arrives. The Archon reference
// relay does not have this call. It accepts only proofs for this relay: with any other, a hostile
// relay could set a URL for its own clients here.
func (a *API) notify(w http.ResponseWriter, r *http.Request) error {
	s, redeemed, err := a.readSigned(r, signedRequestLimit)
	if err != nil {
		return err
	}
	next, err := s.wantsNext()
	if err != nil {
		return err
	}
	url, isText := api.String(s.url)
	code, _ := api.String(s.code)
	switch {
	case s.proof.Audience == "":
		return a.errNoAudience()
	case !isText:
		return badRequest("url is required, and may be empty")
	}
	owner, err := a.servedOwner(r.Context(), redeemed)
	if err != nil {
		return err
	}
	var expires time.Time
	if url == "" {
		err = a.Notifications.Remove(r.Context(), owner)
	} else {
		expires, err = a.Notifications.Set(r.Context(), owner, url, code, request.Of(r).Source)
	}
	if err != nil {
		return err
	}
	answer := notified{Confirmed: !expires.IsZero(), Challenge: a.nextChallenge(r, next, redeemed, owner)()}
	status := http.StatusOK
	if answer.Confirmed {
		answer.Expires = &expires
	} else if url != "" {
		status = http.StatusAccepted // a code is on its way
	}
	if next {
		w.Header().Set("Cache-Control", "no-store")
	}
	return api.JSON(w, status, answer)
}
