package payloads

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/policy"
)

// shownPersona is a persona as everyone sees it.
type shownPersona struct {
	Name        string              `json:"persona"`
	Operator    string              `json:"operator_did"`
	Controllers []string            `json:"controller_keys"`
	Threshold   int                 `json:"controller_threshold"`
	Constraints *policy.Constraints `json:"delivery_constraints"`
	Active      bool                `json:"active"`
	DNS         bool                `json:"dns_required"`
	Expires     int64               `json:"verification_expires_at"`
	VerifiedBy  string              `json:"verified_by,omitzero"`
}

func (a *API) persona(w http.ResponseWriter, r *http.Request) error {
	name, _ := policy.ParsePersona(r.PathValue("name")) // no persona has the name ""
	p, err := a.Directory.Persona(r.Context(), name)
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, map[string]shownPersona{"persona": {
		Name: p.Name, Operator: p.Operator, Controllers: p.Controllers, Threshold: 1, Constraints: p.Constraints,
		Active: p.Active(a.Directory.Now()), DNS: p.IsDNS(), Expires: p.Expires, VerifiedBy: verifierOf(p),
	}})
}

// verifierOf returns how a DNS persona was verified, and "" for a named persona.
func verifierOf(p directory.Persona) string {
	switch {
	case p.Entered:
		return "relay_operator"
	case p.IsDNS():
		return "txt_record"
	}
	return ""
}

func (a *API) preparePersona(w http.ResponseWriter, r *http.Request) error {
	q, err := decodePersona(r)
	if err != nil {
		return err
	}
	p, err := a.Directory.PreparePersona(r.Context(), q)
	return prepared(w, p, err)
}

func (a *API) challenge(w http.ResponseWriter, r *http.Request) error {
	claim, err := decode[directory.Claim](r, maxRequest)
	if err != nil {
		return err
	}
	claim.Name = r.PathValue("name")
	c, err := a.Directory.Challenge(r.Context(), claim)
	return prepared(w, c, err)
}

func (a *API) verifyPersona(w http.ResponseWriter, r *http.Request) error {
	q, err := decodePersona(r)
	switch {
	case err != nil:
		return err
	case q.Challenge != r.PathValue("id"):
		return openpayload.ChallengeNotFound.Errorf("the path and the body must name the same challenge")
	}
	v, err := a.Directory.VerifyPersona(r.Context(), q, mailbox.SourceOf(r.Context()))
	return prepared(w, v, err)
}

// setPersona carries out a request for either kind of persona. The signed body says which.
func (a *API) setPersona(w http.ResponseWriter, r *http.Request) error {
	q, err := decodePersona(r)
	if err != nil {
		return err
	}
	signed, err := a.Directory.SetPersona(r.Context(), q, mailbox.SourceOf(r.Context()))
	return submitted(w, signed, err)
}

func decodePersona(r *http.Request) (directory.PersonaRequest, error) {
	q, err := decode[directory.PersonaRequest](r, maxRequest)
	if err == nil && q.Name != r.PathValue("name") {
		err = openpayload.InvalidRequest.Errorf("the path and the body must name the same persona")
	}
	return q, err
}
