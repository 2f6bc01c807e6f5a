package hooks

import (
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// call is a call of a home computer.
type call func(c *computer, w http.ResponseWriter, r *http.Request) error

// authenticated answers a call with h for the home computer that has the token. It charges other
// clients for the attempt: guessing a token must not use up the budget of a home computer.
// The calls of home computers do not count against the memory budget of the other clients.
func (a *API) authenticated(h call) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Cache-Control", "no-store")
		c := a.computerWith(token(r))
		if c == nil {
			return a.refuseToken(w, r)
		}
		if err := c.Budgets.HomeComputer(r); err != nil {
			return err
		}
		request.Of(r).Memory = nil
		return h(c, w, r)
	}
}

// asCheck returns a handler whose errors count as no refusals if the caller is a home computer. Its checks ask every few
// minutes, and such an error turns no request of a sender away.
func (a *API) asCheck(h api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if a.computerWith(token(r)) != nil {
			info := request.Of(r)
			info.Refusals, info.Traffic = nil, nil
		}
		return h(w, r)
	}
}

// computerWith returns the home computer that has a token, or nil.
func (a *API) computerWith(token string) *computer {
	for _, c := range a.computers {
		if c.Setup.Admits(token) {
			return c
		}
	}
	return nil
}

func (a *API) refuseToken(w http.ResponseWriter, r *http.Request) error {
	if err := a.Unauthorized(r); err != nil {
		return err
	}
	w.Header().Set("WWW-Authenticate", "Bearer")
	return &api.Error{Status: http.StatusUnauthorized, Message: "the token is not this relay's", Close: api.HasBody(r)}
}

// token returns the bearer token from the Authorization header, the only place where it is
// accepted (RFC 6750 §2.1).
func token(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimLeft(token, " ")
}

// limitUploads limits the calls of h that run at the same time for a home computer to maxUploads.
func limitUploads(h call) call {
	return func(c *computer, w http.ResponseWriter, r *http.Request) error {
		select {
		case c.uploads <- struct{}{}:
			defer func() { <-c.uploads }()
			return h(c, w, r)
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
}
