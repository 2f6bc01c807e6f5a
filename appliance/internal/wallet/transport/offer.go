package transport

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
)

const (
	// answerTimeout is how long a server may be silent after it has been asked for the form.
	answerTimeout = 15 * time.Second
	maxPageBytes  = 1 << 20
	// offerTypes names HTML too, because a relay of release 12 or earlier has the offer only in its page.
	offerTypes = "application/json, text/html;q=0.9"
)

var (
	// ErrNoOffer means that an endpoint has shown that it has no form. An error page that may be a proxy's does not.
	ErrNoOffer = errors.New("it offers no form")
	// ErrSilent means that an endpoint has taken the request for its form, and has not answered. It may still take posts.
	ErrSilent = errors.New("it does not answer")
)

// offerAttribute matches the offer in the form's page. A proxy that minifies pages may have changed the quotes.
var offerAttribute = lazy.Regexp(`data-offer=["']?([A-Za-z0-9+/=]+)`)

// Offer has the limits that a relay names in the form of a recipient, as docs/clients/parts.md describes them. A stranger
// has chosen each value.
type Offer struct {
	KeyID       string   `json:"kid"`
	UploadLimit int64    `json:"uploadLimit"` // of an envelope, in bytes
	Room        *float64 `json:"room"`        // for one sender's envelopes, in bytes; nil for a relay that knows no parts
	Lifetime    float64  `json:"lifetime"`    // of mail, in seconds
	RawParts    bool     `json:"rawParts"`    // the recipient's reader takes raw parts
	Encodings   []string `json:"encodings"`   // of a posted body
}

// Offer asks for the form of a recipient. The error wraps ErrNoOffer, or is like that of Send.
func (l *Line) Offer(ctx context.Context, to did.ID) (offer Offer, err error) {
	c := l.sender.newCall(l.endpoint, nil)
	var text []byte
	text, c.err = l.getOffer(ctx, to)
	answer, hasAnswered := errors.AsType[*client.Error](c.err)
	switch {
	case hasAnswered && deniesForm(answer):
		return offer, fmt.Errorf("%w (%s)", ErrNoOffer, quote(answer))
	case errors.Is(c.err, errRedirected):
		return offer, ErrNoOffer
	case c.err != nil:
		return offer, l.sender.conclude(c)
	}
	if json.Unmarshal(text, &offer) != nil || offer.UploadLimit <= 0 {
		return Offer{}, ErrNoOffer
	}
	l.takesCoding.Store(slices.Contains(offer.Encodings, unbase64.Name))
	return offer, nil
}

// deniesForm reports whether an answer comes from the endpoint itself, and holds for later queries too.
func deniesForm(answer *client.Error) bool {
	takesOnlyPosts := answer.Status == http.StatusMethodNotAllowed || answer.Status == http.StatusNotImplemented
	return takesOnlyPosts || answer.Status < http.StatusBadRequest
}

// Presence is what an empty post shows of an endpoint.
type Presence int

const (
	// Absent means no answer, or one that a proxy gives while its relay is off.
	Absent Presence = iota
	// Failing means an error that an agent may give only to an empty post, and a proxy to every request.
	Failing
	// Present means that the endpoint has judged the post.
	Present
)

// Probe posts an empty body, which cannot become a message.
func (l *Line) Probe(ctx context.Context) Presence {
	err := l.Send(ctx, nil)
	switch status := FailureIn(err).status; {
	case err == nil, status == http.StatusBadRequest:
		return Present
	case status == 0, status == http.StatusNotFound, status == http.StatusTooManyRequests, status >= http.StatusBadGateway:
		return Absent
	}
	return Failing
}

// getOffer returns the JSON that the recipient's invitation link gives, or nil. Any status but 200 is a *client.Error.
func (l *Line) getOffer(ctx context.Context, to did.ID) ([]byte, error) {
	l.hasConnected.Store(false)
	if err := l.open(ctx); err != nil {
		return nil, err
	}
	ctx, timer := idle.WithTimeout(ctx, l.relay.IdleTimeout, 0)
	defer timer.Stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	patience := l.sender.RuleFor(l.endpoint).Extend(answerTimeout)
	silence := time.AfterFunc(patience, func() { cancel(ErrSilent) })
	silence.Stop()
	defer silence.Stop()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { silence.Stop() },
		GotConn: func(httptrace.GotConnInfo) {
			l.hasConnected.Store(true)
			silence.Reset(patience)
		},
	})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, l.link(to), nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", offerTypes)
	res, err := (&http.Client{Transport: l.relay.HTTP.Transport, CheckRedirect: followWithinOrigin}).Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, harmless{cli.Interrupted(ctx, failed.Err)} // the URL has the DID, which makes the error hard to read
	}
	defer res.Body.Close()
	silence.Stop()
	if res.StatusCode != http.StatusOK {
		return nil, &client.Error{Status: res.StatusCode, RetryAfter: retryafter.Plausible(res.Header)}
	}
	mediaType := strings.ToLower(res.Header.Get("Content-Type"))
	isJSON := strings.HasPrefix(mediaType, "application/json")
	if !isJSON && !strings.Contains(mediaType, "html") { // it may be a stream without an end
		return nil, nil
	}
	body, err := io.ReadAll(timer.Reader(io.LimitReader(res.Body, maxPageBytes)))
	if err != nil {
		return nil, harmless{fmt.Errorf("the answer was cut off: %w", cli.Interrupted(ctx, err))}
	}
	if isJSON {
		return body, nil
	}
	return offerIn(body), nil
}

// offerIn returns the JSON in the attribute data-offer of a page, or nil.
func offerIn(page []byte) []byte {
	found := offerAttribute().FindSubmatch(page)
	if found == nil {
		return nil
	}
	text, err := base64.StdEncoding.DecodeString(string(found[1]))
	if err != nil {
		return nil
	}
	return text
}

// link returns the recipient's invitation link at the relay, without a persona that the sender has chosen.
func (l *Line) link(to did.ID) string {
	endpoint, query, hasQuery := strings.Cut(l.url, "?")
	if l.sender.Persona != "" {
		endpoint = strings.TrimSuffix(endpoint, "/as/"+l.sender.Persona)
	}
	if hasQuery {
		return to.Invitation(endpoint) + "&" + query
	}
	return to.Invitation(endpoint)
}

// harmless is an error of the network. Its text may quote the other side.
type harmless struct{ error }

func (h harmless) Error() string { return terminal.Line(h.error.Error()) }

func (h harmless) Unwrap() error { return h.error }
