package pull

import (
	"errors"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
)

var errNoSecret = errors.New("its signature cannot be checked, because the hook has no secret")

// Signature returns headers with a fresh signature, which replace the headers of the same names in the request. It returns
// nil unless the delivery is Verified. url is where the request goes, for senders that sign it, or "" to keep their
// signature.
func (d Delivery) Signature(url string) [][2]string {
	sender, err := signature.Of(d.Hook.Verify)
	if err != nil || !d.Verified {
		return nil
	}
	return sender.Sign(d.Request, d.Hook.Secrets, url, time.Now())
}

// Query returns the raw query of the request. If the delivery is Verified and its signature is in the query, as WeChat's is,
// that signature is fresh.
func (d Delivery) Query() string {
	sender, err := signature.Of(d.Hook.Verify)
	if err != nil || !d.Verified {
		return d.Request.Query()
	}
	return sender.SignQuery(d.Request, d.Hook.Secrets, time.Now())
}

// handshake returns the answer to a sender's check of the URL if no script is needed for it, or nil.
func (d Delivery) handshake() *webhook.Response {
	sender, _ := signature.Of(d.Hook.Verify) // the zero Sender has no handshake
	if echo := sender.Handshake(d.Request); echo != "" && d.Verified {
		return &webhook.Response{Status: http.StatusOK, Headers: [][2]string{{"Content-Type", "text/plain; charset=utf-8"}}, Body: []byte(echo)}
	}
	return nil
}

// keySets returns the URLs of the public keys that the hook's sender signs with.
func (h Hook) keySets() []string {
	sender, _ := signature.Of(h.Verify) // the zero Sender has none
	return sender.KeySets(h.Secrets)
}

// verify checks the signature of a request as of the time at which a relay received it. It returns plan.ErrProbe for a
// probe of the sender, and signature.ErrNoKeys if it cannot decide yet.
func (in *inspector) verify(h Hook, r webhook.Request, path string, received time.Time) (identity.Identity, error) {
	sender, err := signature.Of(h.Verify)
	if err != nil {
		return identity.Identity{}, err
	}
	if sender.IsProbe(r) {
		return identity.Identity{}, plan.ErrProbe
	}
	if len(h.Secrets) == 0 {
		return identity.Identity{}, errNoSecret
	}
	if sender.UsesPublicKeys() || sender.HasTimeInBody { // hook test cannot make such a signature, or renew its time
		if trial := trialOf(in.key, h, r); trial != "" {
			return identity.OfSigned(h.forIdentity(), path, r, signature.Proof{}, trial), nil
		}
	}
	a := signature.Arrival{Request: r, Received: received, Below: identity.WithQuery(path, r), URLs: []string{h.URL(in.base)}}
	a.VerifyToken = func(set, token string) ([]string, error) { return in.keys.Verify(set, token, received) }
	if h.Relay != "" {
		a.URLs = append(a.URLs, h.URL(h.Relay))
	}
	proof, err := sender.Check(a, h.Secrets)
	if err != nil {
		return identity.Identity{}, err
	}
	if sender.IsUnlisted() {
		clean, _ := h.route(path) // a request to a wrong path reaches no program
		return identity.Of(h.forIdentity(), clean, r), nil
	}
	return identity.OfSigned(h.forIdentity(), path, r, proof, signedTrialID(h, r)), nil
}

func (h Hook) forIdentity() identity.Hook {
	return identity.Hook{ID: h.ID, Verify: h.Verify, WithholdsEqual: h.Repeats == withhold}
}
