package didcomm

import (
	"net/http"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/auth"
	"github.com/holdmail/holdmail/appliance/did"
)

// challenge issues a challenge. For a HEAD request it only sends the headers, because the
// client could not receive a challenge.
func (a *API) challenge(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Cache-Control", "no-store")
	id, bound, err := boundDID(r)
	if err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusOK)
		return nil
	}
	var response struct {
		Challenge string `json:"challenge"`
		Audience  string `json:"audience,omitempty"`
		Further   string `json:"furtherAudience,omitempty"`
	}
	if bound {
		response.Audience, response.Further = a.Endpoint, a.FurtherEndpoint
		response.Challenge, err = a.Verifier.BoundChallenge(r.Context(), id, limits(a.ChallengeLimits, r)...)
	} else {
		response.Challenge, err = a.Verifier.Challenge(r.Context(), limits(a.ChallengeLimits, r)...)
	}
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, response)
}

// boundDID returns the DID in the query, for which a bound challenge is requested.
// Without one, bound is false.
func boundDID(r *http.Request) (id did.ID, bound bool, err error) {
	values, bound := r.URL.Query()["did"]
	if !bound {
		return "", false, nil
	}
	if len(values) > 1 {
		return "", false, badRequest("did may be there once")
	}
	id, err = did.Parse(values[0])
	return id, true, err
}

// nextChallenge returns a function that issues the challenge for the client's next call.
// The function returns "" if the client did not request one, or if issuing it fails: the
// call itself has succeeded, and the client can still request a challenge separately.
func (a *API) nextChallenge(r *http.Request, requested bool, last auth.Redeemed, owner did.ID) func() string {
	return func() string {
		if !requested {
			return ""
		}
		challenge, err := a.Verifier.NextChallenge(r.Context(), last, owner, limits(a.ChallengeLimits, r)...)
		if err != nil {
			return ""
		}
		return challenge
	}
}
