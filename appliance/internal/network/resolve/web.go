package resolve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
)

const (
	webTimeout     = 5 * time.Second // per request, including the wait for a slot
	maxWebRequests = 16              // requests at the same time, to all hosts
	maxWebDocument = 64 << 10        // bytes
)

// webMediaTypes are the media types of DID documents.
const webMediaTypes = "application/did+json, application/did+ld+json, application/json"

// Web resolves did:web. It requests the document over https from the host that the DID
// names, if its rules allow that host.
type Web struct {
	http    *http.Client
	timeout time.Duration
	onlyTor bool
	slots   chan struct{} // holds one value per request in progress
}

// NewWeb returns a resolver that connects only where rules allow. It makes at most 16
// requests at the same time, and at most two to the same host. A request may take five
// seconds, or longer through Tor, and a document may have 64 KiB.
func NewWeb(rules safehttp.Rules) *Web {
	timeout := rules.Way.Extend(webTimeout)
	return &Web{http: rules.Client(timeout), timeout: timeout, onlyTor: rules.Way.OnlyTor, slots: make(chan struct{}, maxWebRequests)}
}

// Resolve implements Resolver. A document with an id other than the DID counts as not
// found.
func (w *Web) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	select {
	case w.slots <- struct{}{}:
		defer func() { <-w.slots }()
	case <-ctx.Done():
		return did.Document{}, fmt.Errorf("%w: did:web: too many requests are in progress", ErrUnreachable)
	}
	status, body, err := w.request(ctx, id)
	switch {
	case err != nil:
		return did.Document{}, w.withRemedy(webError(err))
	case status == http.StatusNotFound || status == http.StatusGone:
		return did.Document{}, fmt.Errorf("%w: according to its host (%d)", ErrNotFound, status)
	case status != http.StatusOK:
		return did.Document{}, w.withRemedy(fmt.Errorf("%w: did:web: its host answered %d", ErrUnreachable, status))
	}
	doc, err := did.ParseAuthentication(body, id)
	if doc.ID != string(id) {
		return did.Document{}, fmt.Errorf("%w: its host has no document with this id", ErrNotFound)
	}
	return doc, err
}

// withRemedy names the setting if a host may be unreachable only through Tor.
func (w *Web) withRemedy(err error) error {
	if w.onlyTor && errors.Is(err, ErrUnreachable) {
		return fmt.Errorf("%w"+safehttp.CallDirectly, err)
	}
	return err
}

func (w *Web) request(ctx context.Context, id did.ID) (status int, body []byte, err error) {
	u, err := did.WebURL(id)
	if err != nil {
		return 0, nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return 0, nil, did.ErrNotWeb
	}
	req.Header.Set("Accept", webMediaTypes)
	req.Header.Set("User-Agent", "holdmail")
	res, err := w.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	body, err = io.ReadAll(io.LimitReader(res.Body, maxWebDocument+1))
	if err == nil {
		err = ctx.Err() // the host may have ended its answer because the request was canceled
	}
	if err == nil && len(body) > maxWebDocument {
		err = errTooLarge
	}
	return res.StatusCode, body, err
}

var errTooLarge = errors.New("the document is too large")

// webError converts the error of a request into one without any part of the DID. It
// returns ErrNotFound if another try would fail in the same way. A host that safehttp
// refuses and a host that does not exist give the same error, so that a client cannot use
// it to explore this network.
func webError(err error) error {
	var dns *net.DNSError
	switch {
	case errors.Is(err, did.ErrNotWeb):
		return fmt.Errorf("%w: %w", ErrNotFound, did.ErrNotWeb)
	case errors.Is(err, safehttp.ErrForbidden), errors.As(err, &dns) && dns.IsNotFound:
		return fmt.Errorf("%w: its host does not exist or is not allowed", ErrNotFound)
	case errors.Is(err, errTooLarge):
		return fmt.Errorf("%w: its document is larger than %d bytes", ErrNotFound, maxWebDocument)
	}
	return unreachable("did:web: its host", err)
}
