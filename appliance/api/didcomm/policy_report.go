package didcomm

import (
	"encoding/json"
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/status"
)

// reportPolicies tells an owner what waits for other relays, and what has failed. It accepts only proofs for this relay.
func (a *API) reportPolicies(w http.ResponseWriter, r *http.Request) error {
	s, redeemed, err := a.readSigned(r, signedRequestLimit)
	if err != nil {
		return err
	}
	if s.proof.Audience == "" {
		return a.errNoAudience()
	}
	withLosses, err := s.wantsLosses()
	if err != nil {
		return err
	}
	owner, err := a.Verifier.Verify(r.Context(), redeemed)
	if err != nil {
		return err
	}
	report, err := a.Report(r.Context(), owner)
	if err != nil {
		return err
	}
	report.Targets, report.DeadLetters = append([]status.Target{}, report.Targets...), append([]status.DeadLetters{}, report.DeadLetters...)
	w.Header().Set("Cache-Control", "no-store")
	return api.JSON(w, http.StatusOK, struct {
		status.Routes
		Losses json.RawMessage `json:"losses,omitempty"`
	}{report, a.lossesOf(r.Context(), withLosses, owner)})
}
