package transport

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
)

// maxRedirects is how many redirects one call follows.
const maxRedirects = 3

var errRedirected = errors.New("it redirects to another path in your own network: if you trust this DID, add --private")

// Line is the way to one endpoint of a DID. Its calls share one client, and so its connections and a circuit of Tor. They
// never go through the sender's relay. After an offer, posts may run at the same time.
type Line struct {
	sender   Sender
	endpoint string

	relay          *client.Client // nil before the first call
	url            string         // to post to
	hasConnected   atomic.Bool    // during the last call
	takesCoding    atomic.Bool    // the offer says so, and no post has shown otherwise
	hasTakenCoding atomic.Bool
}

// LineTo returns a Line, which connects at its first call. The caller must call Close.
func (s Sender) LineTo(endpoint string) *Line { return &Line{sender: s, endpoint: endpoint} }

// Close ends the connections. A later call makes another, on the same circuit.
func (l *Line) Close() {
	if l.relay != nil {
		l.relay.HTTP.CloseIdleConnections()
	}
}

// HasConnected reports whether the last call has reached a server.
func (l *Line) HasConnected() bool { return l.hasConnected.Load() }

// Send is like Sender.Send.
func (l *Line) Send(ctx context.Context, envelope []byte) error {
	_, err := l.SendAfter(ctx, envelope, "")
	return err
}

// ErrPartsLost means that a relay has stored nothing, because it may have lost a part for which it has given a receipt.
var ErrPartsLost = errors.New("the relay has lost parts that it had confirmed")

// SendAfter is Send for an envelope that needs the parts up to some receipts, which are joined by commas. It returns the
// envelope's own receipt, or "". The error may be ErrPartsLost.
func (l *Line) SendAfter(ctx context.Context, envelope []byte, receipts string) (receipt string, err error) {
	headers := headerTransport{receipts: receipts}
	c := l.postCompressed(ctx, l.sender.newCall(l.endpoint, envelope), envelope, &headers)
	if answer, ok := errors.AsType[*client.Error](c.err); ok && answer.Status == http.StatusPreconditionFailed && receipts != "" {
		return "", ErrPartsLost
	}
	return headers.given, l.sender.conclude(c)
}

// post makes the call c, and returns it with its outcome.
func (l *Line) post(ctx context.Context, c call, body []byte, headers *headerTransport) call {
	var hasConnected atomic.Bool
	if c.err = l.open(ctx); c.err == nil {
		relay := *l.relay
		headers.next, headers.tag = relay.HTTP.Transport, l.sender.Tag
		relay.HTTP = &http.Client{Transport: headers, CheckRedirect: followWithinOrigin}
		trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { hasConnected.Store(true) }}
		c.err = relay.PostTo(httptrace.WithClientTrace(ctx, trace), l.url, body)
	}
	c.unsent = !hasConnected.Load()
	l.hasConnected.Store(!c.unsent)
	return c
}

// open chooses the client and the URL, unless it has done so.
func (l *Line) open(ctx context.Context) error {
	if l.relay != nil {
		return nil
	}
	s := l.sender
	to, written, err := parseURI(l.endpoint)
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
	l.relay, l.url = relay, written
	if relay.URL() != to.String() { // the relay of this machine, at its local port
		if written == relay.Audience { // its own URL has no persona, however it ends
			persona = ""
		}
		l.url = cli.WithPersona(relay.URL(), persona)
	}
	return nil
}

const receiptHeader = "Holdmail-Receipt"

// validReceipt matches a receipt. It comes from a stranger, and is saved in the outbox.
var validReceipt = lazy.Regexp(`^[\w.-]{1,200}$`)

// headerTransport adds any tag, receipts and content coding to the requests of one call, and notes the receipt in its response.
type headerTransport struct {
	next                  http.RoundTripper
	tag, receipts, coding string
	given                 string
}

// RoundTrip implements http.RoundTripper.
func (t *headerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	if t.tag != "" {
		r.Header.Set("Holdmail-Tag", url.PathEscape(t.tag))
	}
	if t.receipts != "" {
		r.Header.Set(receiptHeader, t.receipts)
	}
	if t.coding != "" {
		r.Header.Set("Content-Encoding", t.coding)
	}
	res, err := t.next.RoundTrip(r)
	if err == nil {
		t.given = validReceipt().FindString(res.Header.Get(receiptHeader))
	}
	return res, err
}

// parseURI returns the endpoint of a URI, and the URL to post to. The URL keeps trailing slashes and the query, which an
// safehttp.Endpoint cannot have.
func parseURI(uri string) (to safehttp.Endpoint, written string, err error) {
	uri, _, _ = strings.Cut(uri, "#")
	base, _, _ := strings.Cut(uri, "?")
	if to, err = safehttp.ParseEndpoint(base); err != nil {
		return safehttp.Endpoint{}, "", err
	}
	rest := uri[len(strings.TrimRight(base, "/")):]
	written = to.String() + strings.ReplaceAll(rest, " ", "%20")
	if _, err := url.Parse(written); err != nil {
		return safehttp.Endpoint{}, "", safehttp.ErrEndpoint
	}
	return to, written, nil
}

// followWithinOrigin follows a redirect to the same scheme, host and port, but that of a post only if it is a 307. It is for
// http.Client.CheckRedirect.
func followWithinOrigin(next *http.Request, via []*http.Request) error {
	from, errFrom := safehttp.ParseEndpoint(via[0].URL.Scheme + "://" + via[0].URL.Host)
	to, errTo := safehttp.ParseEndpoint(next.URL.Scheme + "://" + next.URL.Host)
	sameOrigin := errFrom == nil && errTo == nil && from == to && next.URL.User == nil
	keepsRequest := via[0].Method == http.MethodGet || next.Response.StatusCode == http.StatusTemporaryRedirect
	if !keepsRequest || !sameOrigin || len(via) > maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}

// foreign returns a client for another person's relay. written is the full URL from the DID document.
func (s Sender) foreign(to safehttp.Endpoint, written string) (*client.Client, error) {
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
	to, err := safehttp.ParseEndpoint(base)
	usual := "http://relay" + usualPath
	relay, _ := cli.CutPersona(usual + strings.TrimPrefix(to.Path, usualPath))
	return hasSuffix && err == nil && relay == usual
}

// invitationQuery matches the query of an invitation link, which this program has written itself.
var invitationQuery = lazy.Regexp(`\?_oob=[\w-]+$`)

// neighbourTransport lets only requests for a relay's usual URLs, and for their invitation links, reach the sender's
// network, also after a redirect. The two clients share no connection.
type neighbourTransport struct {
	usual *http.Client
	other *http.Client // for all other URLs; if nil, they are refused
}

// RoundTrip implements http.RoundTripper.
func (n neighbourTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	address := r.URL.String()
	if r.Method == http.MethodGet {
		address = invitationQuery().ReplaceAllString(address, "")
	}
	if isUsual(address, "") || isUsual(address, "/api/v1/messages") {
		return n.usual.Transport.RoundTrip(r)
	}
	if n.other == nil {
		if r.Body != nil {
			_ = r.Body.Close() // it reads from memory
		}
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
