package resolve

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

const (
	maxResponse       = 1 << 20 // bytes
	maxConnections    = 16      // to one host; further requests wait for a free one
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
		return nil, unreachable("the Gatekeeper", err)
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
