package payloads

import (
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
)

func (a *API) prepareRegistration(w http.ResponseWriter, r *http.Request) error {
	q, err := decode[directory.Registration](r, maxRequest)
	if err != nil {
		return err
	}
	p, err := a.Directory.PrepareRegistration(r.Context(), q)
	return prepared(w, p, err)
}

func (a *API) register(w http.ResponseWriter, r *http.Request) error {
	q, err := decode[directory.Registration](r, maxRequest)
	if err != nil {
		return err
	}
	signed, err := a.Directory.Register(r.Context(), q, mailbox.SourceOf(r.Context()))
	return submitted(w, signed, err)
}

// change prepares or makes a change to a DID. Each action has a method and a path of its own, but the signed body
// alone says what happens.
func (a *API) change(w http.ResponseWriter, r *http.Request) error {
	part, _, _ := strings.Cut(strings.TrimPrefix(r.PathValue("part"), "/"), "/")
	if !slices.Contains([]string{"", "prepare", "document", "aliases", "devices", "root-pubkey", "deactivate"}, part) {
		return openpayload.NotFound.Errorf("no such call")
	}
	c, err := decode[directory.Change](r, maxRequest)
	switch {
	case err != nil:
		return err
	case c.DID != r.PathValue("did"):
		return openpayload.InvalidRequest.Errorf("the path and the body must name the same DID")
	case part == "prepare":
		p, err := a.Directory.PrepareChange(r.Context(), c)
		return prepared(w, p, err)
	}
	signed, err := a.Directory.Change(r.Context(), c)
	return submitted(w, signed, err)
}

// prepared answers with what a client is to sign, unless there is an error.
func prepared(w http.ResponseWriter, answer any, err error) error {
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, answer)
}

// submitted answers a change that is final, unless there is an error. The tools expect "pending", and then ask again.
func submitted(w http.ResponseWriter, s directory.Signed, err error) error {
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusAccepted, object{"tx_id": s.ID(), "tx_hash": s.ID(), "registration_status": "pending"})
}
