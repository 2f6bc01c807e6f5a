package didcomm

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/invitation"
	"github.com/holdmail/holdmail/storage"
)

type health struct {
	Ready  bool   `json:"ready"`
	Reason string `json:"reason,omitempty"`
	Self   *bool  `json:"self,omitempty"` // whether this relay is the instance that the request names
}

// health reports whether a deposit can be stored now. A relay that keeps mail only for known
// owners is ready, because it works for those who use it. It says so all the same, and also if it has found
// damaged mail. A header names the size of the largest envelope. With ?for=fetch, it reports whether mail can be fetched.
func (a *API) health(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Holdmail-Upload-Limit", strconv.FormatInt(a.UploadLimit, 10))
	var self *bool
	if instance := r.URL.Query().Get("instance"); instance != "" {
		self = new(instance == a.Instance)
	}
	ready := a.Mailbox.Ready
	if r.URL.Query().Get("for") == "fetch" {
		ready = a.canFetch
	}
	err := ready(r.Context())
	if err == nil {
		return api.JSON(w, http.StatusOK, health{Ready: true, Self: self})
	}
	for _, partly := range []error{storage.ErrFullForNewOwners, storage.ErrPartlyDamaged} {
		if errors.Is(err, partly) {
			return api.JSON(w, http.StatusOK, health{Ready: true, Reason: partly.Error(), Self: self})
		}
	}
	message := publicReason(err)
	return &api.Error{
		Status:  http.StatusServiceUnavailable,
		Message: message,
		Body:    health{Reason: message, Self: self},
		Cause:   err,
	}
}

// canFetch reads a mailbox that nobody can have.
func (a *API) canFetch(ctx context.Context) error {
	for _, err := range a.Mailbox.FetchArchive(ctx, "health", "") {
		return err
	}
	return nil
}

// publicReason returns a description of err without details such as file names.
func publicReason(err error) string {
	if errors.Is(err, storage.ErrDamaged) && !errors.Is(err, storage.ErrUnavailable) { // no waiting or restart ends that
		return storage.ErrDamaged.Error()
	}
	for _, known := range []error{storage.ErrDiskFull, storage.ErrMemoryFull, storage.ErrReopening, storage.ErrBroken, storage.ErrNotReplicated, storage.ErrNotAnswering, storage.ErrUnavailable, storage.ErrClosed, storage.ErrFull} {
		if errors.Is(err, known) {
			return known.Error()
		}
	}
	return "storage is not ready"
}

// capabilities lists what this node supports. Wallets request it before they send. Load balancers request it to
// see whether the relay runs, also while the budgets are used up. A wallet tries a service that the list leaves out.
func (a *API) capabilities(w http.ResponseWriter, _ *http.Request) error {
	return api.JSON(w, http.StatusOK, struct {
		DIDComm   bool `json:"didcomm"`
		Lightning bool `json:"lightning"`
		Names     bool `json:"names"`
		Cashu     bool `json:"cashu"`
	}{DIDComm: true})
}

// endpoint returns the URL that a wallet publishes in its DID document.
func (a *API) endpoint(w http.ResponseWriter, _ *http.Request) error {
	var response struct {
		Endpoint *string `json:"endpoint"`
	}
	if a.Endpoint != "" {
		response.Endpoint = &a.Endpoint
	}
	return api.JSON(w, http.StatusOK, response)
}

// description is for a person who opens the endpoint.
const description = `This is a DIDComm mailbox, run with holdmail.

Wallets leave encrypted messages here, and the wallets of the recipients fetch them. The
mailbox cannot read them, and a browser has nothing to show.
`

// usage follows the description in a browser, where the QR code of a relay leads.
const usage = `
To write to somebody here, ask that person for the whole link. It goes on after the name of
this server, for example with /to/ and a name.

To get your mail here, copy the URL of this page.

In holdmail, run: holdmail identity new --relay URL

In Archon's wallet, enter it under More, DIDComm, Endpoint, and choose Publish. Ask the
operator of this mailbox which Node URL to enter under Settings.
`

// describe answers a GET of the endpoint. Invitation links lead here too, because they begin with the endpoint.
func (a *API) describe(w http.ResponseWriter, r *http.Request) error {
	w.Header().Add("Vary", "Accept")
	isBrowser := invitation.AcceptsPage(r)
	takesInvitation := isBrowser || invitation.PrefersJSON(r)
	if takesInvitation && invitation.IsLink(r.URL) {
		if a.Invitation == nil {
			return invitation.ServeFixed(w, r)
		}
		return a.Invitation(w, r)
	}
	text := description
	if isBrowser {
		text += usage
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, err := io.WriteString(w, text)
	return err
}
