package pull

import (
	"errors"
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

// verify checks the signature of a request as of the time at which a relay received it. It returns plan.ErrProbe for a
// probe of the sender.
func (h Hook) verify(relay string, r webhook.Request, path string, received time.Time) (identity.Identity, error) {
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
	a := signature.Arrival{Request: r, Received: received, Below: identity.WithQuery(path, r), URLs: []string{h.URL(relay)}}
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
