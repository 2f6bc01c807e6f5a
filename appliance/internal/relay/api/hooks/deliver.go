package hooks

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookroute"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
)

// deliver stores a request to a registered hook. It passes on the home computer's answer, or
// answers with an empty 200 when the wait for that is over. For any other hook it answers 404
// and does not read the body.
func (a *API) deliver(w http.ResponseWriter, r *http.Request) error {
	arrived := time.Now()
	w.Header().Set("Cache-Control", "no-store") // an error now does not mean an error later
	c, hook, err := a.hook(r)
	if err != nil {
		return closeUnread(r, err)
	}
	if c == nil {
		if err := a.Unauthorized(r); err != nil {
			return err
		}
		return notFound(r)
	}
	pending, err := c.accept(r, hook)
	if err != nil {
		c.countRefusal(hook, err)
		return closeUnread(r, err)
	}
	request.Of(r).Traffic.Deposited()
	request.Of(r).Memory.FreeAll() // waiting for the answer needs no memory
	query := r.URL.RawQuery
	if c.Conch != nil { // Conch answers WeChat itself, and uses more of the five seconds than this relay would leave it
		query = ""
	}
	if deadline := signature.DeadlineOf(r.Header, query); deadline > 0 {
		pending.Hurry(arrived.Add(deadline))
	}
	answer := pending.Wait(r.Context())
	if err := r.Context().Err(); err != nil {
		return err
	}
	if answer == nil {
		return writeAccepted(w, r)
	}
	return writeAnswer(w, answer)
}

// accept charges a request to a registered hook, and stores it.
func (c *computer) accept(r *http.Request, hook storage.Hook) (*hookqueue.PendingAnswer, error) {
	giveBack, err := c.admit(r, hook)
	if err != nil {
		return nil, err
	}
	pending, err := c.store(r, hook)
	if isOutOfMemory(err) {
		giveBack() // the sender will try again, and pays then
	}
	return pending, err
}

// store reads a request and puts it in the queue. The body itself can be freed when this calls
// Deliver, so that at most two copies are in memory.
func (c *computer) store(r *http.Request, hook storage.Hook) (*hookqueue.PendingAnswer, error) {
	plaintext, err := c.plaintext(r)
	if err != nil {
		return nil, err
	}
	return c.Queue.Deliver(r.Context(), hook, plaintext)
}

// plaintext reads a request and returns the JSON that is to be sealed.
func (c *computer) plaintext(r *http.Request) ([]byte, error) {
	body, err := c.body(r)
	if err != nil {
		return nil, err
	}
	return c.format.plaintext(r, body)
}

// isOutOfMemory reports whether the relay had no memory for a delivery, or gave it to one that
// arrives faster.
func isOutOfMemory(err error) bool {
	return errors.Is(err, membudget.ErrBusy) || errors.Is(err, membudget.ErrPreempted)
}

// closeUnread has the connection closed if the relay had no memory for the whole body, since
// the rest of it is not read.
func closeUnread(r *http.Request, err error) error {
	if !api.HasBody(r) || !isOutOfMemory(err) {
		return err
	}
	e := api.Unavailable(membudget.ErrBusy.Error(), busyRetryAfter)
	e.Close, e.Cause = true, err
	return &e
}

// hook returns the hook that a request was sent to, and the home computer that has registered it, or nil. It
// ignores an id with escaped characters, since the home computer would compute another hash from the URL.
//
// The formats have different hashes, so computers with different formats can both register one id. The first gets it.
func (a *API) hook(r *http.Request) (*computer, storage.Hook, error) {
	id := r.PathValue("id")
	below, found := hookroute.PathBelow(target(r), func(sent string) bool { return sent == id })
	if !found {
		return nil, storage.Hook{}, nil
	}
	for _, c := range a.computers {
		hook, ok := c.format.hook(r.Method, id, below)
		if !ok {
			continue
		}
		if registered, err := c.Queue.Registered(r.Context(), hook); registered || err != nil {
			return c, hook, err
		}
	}
	return nil, storage.Hook{}, nil
}

// target returns path and query of a request as the sender wrote them.
func target(r *http.Request) string {
	if strings.HasPrefix(r.RequestURI, "/") {
		return r.RequestURI
	}
	_, rest, _ := strings.Cut(r.RequestURI, "://") // the absolute form (RFC 9112 §3.2.2)
	if start := strings.IndexByte(rest, '/'); start >= 0 {
		return rest[start:]
	}
	return "/"
}

// request returns the sender's request for the home computer. The URL is exactly as the sender
// wrote it, because some senders sign it.
func (a *API) request(r *http.Request, body []byte) webhook.Request {
	base := a.PublicURL
	if base == "" {
		base = request.Of(r).Source.Scheme + "://" + r.Host
	}
	headers := slices.DeleteFunc(forwardedHeaders(r.Header), func(h [2]string) bool { return strings.EqualFold(h[0], a.ClientHeader) })
	return webhook.Request{Method: r.Method, URL: base + target(r), Headers: headers, Body: body}
}

// forwardedHeaders returns the headers for the home computer. Names are in canonical form and
// sorted. The values of one name stay in their order.
func forwardedHeaders(h http.Header) (forwarded [][2]string) {
	hopByHop := map[string]bool{}
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			hopByHop[http.CanonicalHeaderKey(strings.TrimSpace(name))] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if hopByHop[name] || hookheader.IsForRelay(name) {
			continue
		}
		for _, value := range h[name] {
			forwarded = append(forwarded, [2]string{name, value})
		}
	}
	return forwarded
}

// emptyTwiML tells Twilio to do nothing. Twilio treats an empty answer as an error.
const emptyTwiML = `<?xml version="1.0" encoding="UTF-8"?><Response></Response>`

// writeAccepted tells the sender that its request is stored.
func writeAccepted(w http.ResponseWriter, r *http.Request) error {
	if len(r.Header["X-Twilio-Signature"]) == 0 {
		w.Header()["Content-Type"] = nil // there is no content
		w.WriteHeader(http.StatusOK)
		return nil
	}
	w.Header().Set("Content-Type", "text/xml")
	_, err := io.WriteString(w, emptyTwiML)
	return err
}

// writeAnswer passes on the home computer's answer: status, body, and the headers that are safe.
func writeAnswer(w http.ResponseWriter, answer *webhook.Response) error {
	h := w.Header()
	h["Content-Type"] = nil                    // net/http would otherwise guess one from the body
	h.Set("X-Content-Type-Options", "nosniff") // a browser would otherwise guess the type
	for _, header := range hookheader.OfAnswer(answer.Status, answer.Headers) {
		if strings.EqualFold(header[0], "Content-Type") {
			h.Set(header[0], header[1]) // the last one counts
		} else {
			h.Add(header[0], header[1])
		}
	}
	if answer.Status == http.StatusNoContent || answer.Status == http.StatusNotModified {
		w.WriteHeader(answer.Status)
		return nil
	}
	h.Set("Content-Length", strconv.Itoa(len(answer.Body)))
	w.WriteHeader(answer.Status)
	_, err := w.Write(answer.Body)
	return err
}

// probe answers a sender that tests a URL with HEAD or OPTIONS before it uses it.
func (a *API) probe(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Cache-Control", "no-store")
	if err := a.Unauthorized(r); err != nil {
		return err
	}
	c, _, err := a.hook(r)
	if err != nil {
		return err
	}
	if c == nil {
		return notFound(r)
	}
	h := w.Header()
	h.Set("Allow", strings.Join(append(hookroute.Methods(), http.MethodHead, http.MethodOptions), ", "))
	// Senders of CloudEvents, such as Azure Event Grid, ask for consent (CloudEvents webhooks §4).
	// Whoever knows the id of a hook may send to it.
	if origin := r.Header.Get("Webhook-Request-Origin"); origin != "" {
		h.Set("Webhook-Allowed-Origin", origin)
		h.Set("Webhook-Allowed-Rate", "*")
	}
	if api.HasBody(r) {
		h.Set("Connection", "close") // the body is not read
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

// notFound is the answer for a hook that is not registered.
func notFound(r *http.Request) error {
	return &api.Error{Status: http.StatusNotFound, Message: verdict.NoSuchCall, Close: api.HasBody(r)}
}
