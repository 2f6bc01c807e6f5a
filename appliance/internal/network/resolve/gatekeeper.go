package resolve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// GatekeeperName is what the errors of a look-up call the server, for a caller that has a better name for it.
const GatekeeperName = "the Gatekeeper"

const (
	maxResponse       = 1 << 20 // bytes
	maxConnections    = 16      // connections to one host; further requests wait for a free one
	maxRedirects      = 5
	gatekeeperTimeout = 10 * time.Second
)

// Gatekeeper resolves DIDs with requests to an Archon Gatekeeper. It connects at the
// first request, so it can be created before the Gatekeeper is up.
type Gatekeeper struct {
	Timeout time.Duration // per request, including the wait for a connection

	base string
	http *http.Client
}

// NewGatekeeper returns a resolver that uses the Gatekeeper at base, an http or https
// URL. Its timeout is 10 seconds.
func NewGatekeeper(base string) (*Gatekeeper, error) {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("the Gatekeeper's address must be an http or https URL without query")
	}
	return &Gatekeeper{
		Timeout: gatekeeperTimeout,
		base:    strings.TrimRight(base, "/"),
		http: &http.Client{
			CheckRedirect: limitRedirects,
			Transport:     gatekeeperTransport(outgoing.Rule{}),
		},
	}, nil
}

// Resolve implements Resolver.
func (g *Gatekeeper) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	text, err := g.document(ctx, id)
	if err != nil {
		return did.Document{}, err
	}
	doc, err := did.ParseFirstMethod(text)
	if !matches(doc.ID, id) {
		return did.Document{}, errOtherDID
	}
	return doc, err
}

// ownDocument is like document, and refuses the document of another DID.
func (g *Gatekeeper) ownDocument(ctx context.Context, id did.ID) ([]byte, error) {
	text, err := g.document(ctx, id)
	if err != nil {
		return nil, err
	}
	if stated, _ := did.ParseServices(text); !matches(stated, id) {
		return nil, errOtherDID
	}
	return text, nil
}

// document returns the text of the document of id.
func (g *Gatekeeper) document(ctx context.Context, id did.ID) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	status, body, err := g.request(ctx, id)
	if err != nil {
		return nil, unreachable(GatekeeperName, err)
	}
	return parseResponse(status, body)
}

// Close closes idle connections.
func (g *Gatekeeper) Close() error {
	g.http.CloseIdleConnections()
	return nil
}

// request requests the document of id. The DID is part of the URL without escaping: all
// its characters are allowed in a path, and its own percent signs belong to its name.
func (g *Gatekeeper) request(ctx context.Context, id did.ID) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, g.base+"/api/v1/did/"+string(id), nil)
	if err != nil {
		return 0, nil, fixedError("the URL with the DID is invalid")
	}
	req.Header.Set("Accept", "application/json")
	res, err := g.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	body, err = io.ReadAll(io.LimitReader(res.Body, maxResponse+1))
	if err == nil && len(body) > maxResponse {
		err = fixedError("the answer is too long")
	}
	return res.StatusCode, body, err
}

// Through makes all requests with transport, such as one that leads through Tor. It must be called before the first one.
func (g *Gatekeeper) Through(transport http.RoundTripper) { g.http.Transport = transport }

// Follow makes all requests by a rule, and allows the time that they need. It must be called before the first one.
func (g *Gatekeeper) Follow(rule outgoing.Rule) {
	g.Timeout = rule.Extend(gatekeeperTimeout)
	g.http.Transport = gatekeeperTransport(rule)
	g.http.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		byExit := rule.NeedsTor(next.URL.Hostname()) && !onion.Is(next.URL.Hostname())
		if byExit && next.URL.Scheme != "https" && (rule.OnlyTor || onion.Is(via[0].URL.Hostname())) {
			return fixedError("it redirects to plain HTTP, where an exit of Tor could forge the answer")
		}
		return limitRedirects(next, via)
	}
}

func limitRedirects(_ *http.Request, via []*http.Request) error {
	if len(via) > maxRedirects {
		return fixedError("too many redirects")
	}
	return nil
}

// gatekeeperTransport ignores the proxies of the environment.
func gatekeeperTransport(rule outgoing.Rule) *http.Transport {
	t := outgoing.Dialer{Rule: rule, Login: url.UserPassword("holdmail", "gatekeeper"), Timeout: gatekeeperTimeout}.Transport()
	t.DisableCompression = false // the size of an answer is limited after that
	t.TLSHandshakeTimeout = rule.Extend(gatekeeperTimeout)
	t.MaxConnsPerHost = maxConnections
	t.MaxIdleConnsPerHost = maxConnections
	t.IdleConnTimeout = 90 * time.Second
	return t
}

// response has the members of a Gatekeeper's response that are used here. For an unknown
// DID, a Gatekeeper answers 200 with an empty document and an error in the metadata.
// Older versions, and proxies in front of them, answer 404 with a plain error.
type response struct {
	Document   json.RawMessage `json:"didDocument"`
	Resolution struct {
		Error string `json:"error"`
	} `json:"didResolutionMetadata"`
	Error string `json:"error"`
}

// errOtherDID means that a Gatekeeper did not answer with the document that it was asked for.
var errOtherDID = fmt.Errorf("%w: %s's document belongs to another DID", ErrNotFound, GatekeeperName)

// noNode is the error of a relay that has no node, and so knows nothing about any DID.
type noNode struct{ error }

// Unwrap adds errors.ErrUnsupported, by which a caller knows that it must ask elsewhere.
func (e noNode) Unwrap() []error { return []error{e.error, errors.ErrUnsupported} }

// parseResponse returns the text of the document in a Gatekeeper's response. It returns
// ErrNotFound only if the response says explicitly that the DID does not exist. If the
// Gatekeeper's URL is wrong or the Gatekeeper is broken, a wallet must not be told that
// its signature is bad.
func parseResponse(status int, body []byte) ([]byte, error) {
	switch status {
	case http.StatusOK, http.StatusBadRequest, http.StatusNotFound, http.StatusGone:
	default:
		return nil, fmt.Errorf("%w: %s answered %d", ErrUnreachable, GatekeeperName, status)
	}
	var r response
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("%w: %s's answer (%d) is not the JSON of a Gatekeeper", ErrUnreachable, GatekeeperName, status)
	}
	switch {
	case r.Resolution.Error == "internalError":
		return nil, fmt.Errorf("%w: %s reports an internal error", ErrUnreachable, GatekeeperName)
	case r.Error == verdict.NoSuchCall:
		return nil, noNode{fmt.Errorf("%w: a relay answers in the place of %s (%d)", ErrUnreachable, GatekeeperName, status)}
	case r.Resolution.Error != "", status != http.StatusOK && r.Error != "":
		return nil, fmt.Errorf("%w: according to %s (%d)", ErrNotFound, GatekeeperName, status)
	case status != http.StatusOK, r.Document == nil, string(r.Document) == "null":
		return nil, fmt.Errorf("%w: %s's answer (%d) has no didDocument", ErrUnreachable, GatekeeperName, status)
	}
	return r.Document, nil
}

// matches reports whether a document with the id stated can be the document of id. A
// Gatekeeper identifies a DID by its last segment and replaces the rest with its own
// prefix (did:cid:x for did:test:x), so only the last segments are compared. The mailbox
// always belongs to the DID in the request.
func matches(stated string, id did.ID) bool {
	return stated == "" || lastSegment(stated) == lastSegment(string(id))
}

func lastSegment(s string) string { return s[strings.LastIndexByte(s, ':')+1:] }
