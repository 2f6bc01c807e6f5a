package transport

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
)

// maxRedirects is how many redirects one post follows.
const maxRedirects = 3

var errRedirected = errors.New("it redirects to another path in your own network: if you trust this DID, add --private")

// post posts an envelope to the URI of a DID document.
func (s Sender) post(ctx context.Context, uri string, envelope []byte) error {
	to, written, err := parseURI(uri)
	if err != nil {
		return err
	}
	bare, persona := cli.CutPersona(written)
	if s.Persona != "" { // it is known below any base path
		bare, persona = strings.TrimSuffix(written, "/as/"+s.Persona), s.Persona
	}
	var relay *client.Client
	if main := s.SuccessorOf(bare); main != "" { // it needs no --private, because the owner of this machine has chosen that name
		if s.isBehindNAT(ctx, bare) {
			relay = s.here(ctx, main)
		}
		if relay == nil {
			relay, err = s.remote(to.String())
		}
	} else if slices.ContainsFunc(s.Own, func(own string) bool { return SameRelay(own, bare) }) {
		if to, _, err = parseURI(bare); err == nil {
			relay, err = s.Relay(ctx, to.String())
		}
	} else {
		relay = s.here(ctx, bare)
		if relay == nil {
			relay, err = s.foreign(to, written)
		}
	}
	if err != nil {
		return err
	}
	defer relay.HTTP.CloseIdleConnections()
	if s.Tag != "" {
		relay.HTTP = &http.Client{Transport: tagTransport{relay.HTTP.Transport, s.Tag}, CheckRedirect: relay.HTTP.CheckRedirect}
	}
	if relay.URL() != to.String() { // the relay of this machine, at its local port
		if written == relay.Audience { // its own URL has no persona, however it ends
			persona = ""
		}
		return relay.PostTo(ctx, cli.WithPersona(relay.URL(), persona), envelope)
	}
	relay.HTTP.CheckRedirect = followWithinOrigin
	return relay.PostTo(ctx, written, envelope)
}

// tagTransport adds a tag to each request.
type tagTransport struct {
	next http.RoundTripper
	tag  string
}

// RoundTrip implements http.RoundTripper.
func (t tagTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Holdmail-Tag", url.PathEscape(t.tag))
	return t.next.RoundTrip(r)
}

// parseURI returns the endpoint of a URI, and the URL to post to. The URL keeps trailing slashes and the query, which an
// egress.Endpoint cannot have.
func parseURI(uri string) (to egress.Endpoint, written string, err error) {
	uri, _, _ = strings.Cut(uri, "#")
	base, _, _ := strings.Cut(uri, "?")
	if to, err = egress.ParseEndpoint(base); err != nil {
		return egress.Endpoint{}, "", err
	}
	rest := uri[len(strings.TrimRight(base, "/")):]
	written = to.String() + strings.ReplaceAll(rest, " ", "%20")
	if _, err := url.Parse(written); err != nil {
		return egress.Endpoint{}, "", egress.ErrEndpoint
	}
	return to, written, nil
}

// followWithinOrigin follows a 307 to the same scheme, host and port. It is for http.Client.CheckRedirect.
func followWithinOrigin(next *http.Request, via []*http.Request) error {
	from, errFrom := egress.ParseEndpoint(via[0].URL.Scheme + "://" + via[0].URL.Host)
	to, errTo := egress.ParseEndpoint(next.URL.Scheme + "://" + next.URL.Host)
	sameOrigin := errFrom == nil && errTo == nil && from == to && next.URL.User == nil
	if next.Response.StatusCode != http.StatusTemporaryRedirect || !sameOrigin || len(via) > maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}

// foreign returns a client for another person's relay. written is the full URL from the DID document.
func (s Sender) foreign(to egress.Endpoint, written string) (*client.Client, error) {
	if s.Private || !s.hasNeighbours(to.String()) || !isUsual(written, "") {
		return s.Foreign(to.String(), s.Private)
	}
	relay, err := s.Foreign(to.String(), true)
	if err != nil {
		return nil, err
	}
	transport := neighbourTransport{usual: relay.HTTP}
	if strict, err := s.Foreign(to.String(), false); err == nil { // it fails for a name that is always private
		transport.other = strict.HTTP
	}
	relay.HTTP = &http.Client{Transport: transport}
	return relay, nil
}

// isUsual reports whether a URL has no query, and a relay's usual path followed by any persona and by suffix. Only such a
// URL may be on the local network, so that a DID cannot direct requests at a router or another local service.
func isUsual(address, suffix string) bool {
	base, hasSuffix := strings.CutSuffix(strings.TrimRight(address, "/"), suffix)
	to, err := egress.ParseEndpoint(base)
	usual := "http://relay" + usualPath
	relay, _ := cli.CutPersona(usual + strings.TrimPrefix(to.Path, usualPath))
	return hasSuffix && err == nil && relay == usual
}

// neighbourTransport lets only requests for a relay's usual URLs reach the sender's network, also after a redirect.
// The two clients share no connection.
type neighbourTransport struct {
	usual *http.Client
	other *http.Client // for all other URLs; if nil, they are refused
}

// RoundTrip implements http.RoundTripper.
func (n neighbourTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if isUsual(r.URL.String(), "") || isUsual(r.URL.String(), "/api/v1/messages") {
		return n.usual.Transport.RoundTrip(r)
	}
	if n.other == nil {
		_ = r.Body.Close() // it reads from memory
		return nil, errRedirected
	}
	res, err := n.other.Transport.RoundTrip(r)
	if errors.Is(err, errPrivate) {
		return nil, errRedirected
	}
	return res, err
}

// CloseIdleConnections is for http.Client.CloseIdleConnections.
func (n neighbourTransport) CloseIdleConnections() {
	n.usual.CloseIdleConnections()
	if n.other != nil {
		n.other.CloseIdleConnections()
	}
}
