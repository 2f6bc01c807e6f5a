package invitation

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

// serveOffer answers a program with the offer that the page has in data-offer.
func serveOffer(w http.ResponseWriter, o offer) error {
	setJSONHeaders(w.Header())
	return api.JSON(w, http.StatusOK, o)
}

// refuse returns the error that tells a program why a link has no offer.
func refuse(w http.ResponseWriter, why reason) error {
	setJSONHeaders(w.Header())
	switch why {
	case damaged:
		return &api.Error{Status: http.StatusBadRequest, Message: "the invitation link is cut off or damaged"}
	case needsWallet:
		return &api.Error{Status: http.StatusNotFound, Message: "this link has no offer, because its address contains no X25519 key"}
	}
	return &api.Error{Status: http.StatusNotFound, Message: "this relay has no offer for this link"}
}

// refuseUnknown returns the error that tells a program that a short link leads nowhere.
func refuseUnknown(w http.ResponseWriter) error {
	setJSONHeaders(w.Header())
	return &api.Error{Status: http.StatusNotFound, Message: "this link leads to nobody"}
}

func setJSONHeaders(h http.Header) {
	h.Set("Cache-Control", "no-store") // the owners and their policies may change
	h.Set("X-Content-Type-Options", "nosniff")
}
