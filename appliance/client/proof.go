package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/policy"
)

var (
	// ErrNotChallenge means that the relay sent a text that does not have the form of a
	// challenge. The client did not sign it: a signature of such a text could be valid for
	// another purpose.
	ErrNotChallenge = errors.New("nothing was signed: the relay sent a text that is not a challenge")
	// ErrAudience means that the relay's name for itself is not Client.Audience, or, with
	// Client.NamedOnly, that it does not belong to the URL that was called. The client did
	// not sign the challenge.
	ErrAudience = errors.New("nothing was signed, because the relay does not have the expected name")
)

// challengeForm matches 32 bytes in base64url, or 64 if the challenge is bound to a
// DID.
var challengeForm = lazy.Regexp(`^(?:[A-Za-z0-9_-]{43}|[A-Za-z0-9_-]{86})$`)

// Proof proves to a relay that the caller controls a DID: it is the DID's signature over a
// challenge from the relay. It is valid for one call.
type Proof struct {
	DID       string `json:"did"`
	Challenge string `json:"challenge"`
	Signature string `json:"signature"`
	// Audience is the relay that the proof is valid for. If it is "", the signature covers
	// the challenge alone.
	Audience string `json:"audience,omitempty"`
}

// Prove requests a challenge and signs it. See Client.Audience for the relays that the
// proof is valid for.
func (c *Client) Prove(ctx context.Context, signer *identity.Identity) (Proof, error) {
	return c.proveAs(ctx, signer.DID(), signer)
}

// proveAs returns a proof for id that signer has signed. The proof is valid only if
// signer controls id.
func (c *Client) proveAs(ctx context.Context, id did.ID, signer *identity.Identity) (Proof, error) {
	ch, err := c.challenge(ctx, id)
	if err != nil {
		return Proof{}, err
	}
	return c.sign(ch, id, signer)
}

// sign returns the proof for id over a challenge.
func (c *Client) sign(ch challenge, id did.ID, signer *identity.Identity) (Proof, error) {
	audience, err := c.audienceFor(ch)
	if err != nil {
		return Proof{}, err
	}
	text := ch.Text
	if audience != "" {
		text = "holdmail pickup\n" + audience + "\n" + ch.Text
	}
	return Proof{DID: string(id), Challenge: ch.Text, Signature: signer.Sign(text), Audience: audience}, nil
}

// challenge is a relay's answer to a request for a challenge.
type challenge struct {
	Text     string `json:"challenge"`
	Audience string `json:"audience"`        // the relay's name for itself; may be ""
	Further  string `json:"furtherAudience"` // the name that was called, if it is a further one of the relay
}

// challenge requests a challenge. It is valid for five minutes and for one proof, which
// must be a proof for id if the relay can bind a challenge to a DID.
func (c *Client) challenge(ctx context.Context, id did.ID) (ch challenge, err error) {
	if err := c.get(ctx, "/api/v1/challenge?did="+url.QueryEscape(string(id)), &ch); err != nil {
		return challenge{}, err
	}
	if ch.Text == "" {
		return challenge{}, errors.New("the relay gave no challenge")
	}
	if !challengeForm().MatchString(ch.Text) {
		return challenge{}, ErrNotChallenge
	}
	return ch, nil
}

// audienceFor returns the audience of the proof to make, or "" for a plain proof. A
// hostile relay may give the name of another relay and use the proof there, so the
// client signs a name only if it belongs to the URL that is called.
func (c *Client) audienceFor(ch challenge) (string, error) {
	switch {
	case c.Audience == "" && sameOrigin(ch.Audience, c.base):
		return ch.Audience, nil
	case c.Audience == "" && sameOrigin(ch.Further, c.base):
		return ch.Further, nil
	case c.Audience == "" && c.NamedOnly:
		return "", fmt.Errorf("%w: it names itself %+.200q, want a name that begins like %q", ErrAudience, ch.Audience, c.base)
	case c.Audience == "":
		return "", nil
	case ch.Audience == c.Audience, ch.Further == c.Audience, ch.Audience == "" && c.Audience == policy.Here:
		return c.Audience, nil
	default:
		return "", fmt.Errorf("%w: it names itself %+.200q, want %q", ErrAudience, ch.Audience, c.Audience)
	}
}

// sameOrigin reports whether two URLs have the same scheme, host and port.
func sameOrigin(a, b string) bool {
	originA, okA := origin(a)
	originB, okB := origin(b)
	return okA && okB && originA == originB
}

// origin returns the scheme, host and port of an http or https URL.
func origin(address string) (o [3]string, ok bool) {
	u, err := url.Parse(address) // rejects line feeds, which would change the signed text
	if err != nil || u.Host == "" {
		return o, false
	}
	port := u.Port()
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return o, false
	case port == "" && u.Scheme == "http":
		port = "80"
	case port == "":
		port = "443"
	}
	return [3]string{u.Scheme, strings.ToLower(u.Hostname()), port}, true
}
