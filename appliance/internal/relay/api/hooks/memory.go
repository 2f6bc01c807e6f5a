package hooks

import (
	"context"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/storage"
)

const (
	// maxMemoryWait is how long a delivery may wait for memory before its body is read. A
	// short wait is better for the sender than a resend.
	maxMemoryWait = 5 * time.Second
	// busyRetryAfter is the Retry-After for senders of deliveries that got no memory.
	busyRetryAfter = 2 * time.Second
	// headerOverhead is half of the JSON around a header, in bytes, since PlaintextFor
	// doubles it.
	headerOverhead = len(`["",{"base64":""}],`)/2 + 1
)

// PlaintextFor returns the largest plaintext of a delivery with a body of the given size.
func PlaintextFor(body int64) int64 { return footprint.Plaintext(body, footprint.DeliveryHeaders) }

// memory returns how much memory a delivery needs in holdmail's format.
func memory(body, headers int64) int64 { return footprint.Sealing(footprint.Plaintext(body, headers)) }

// admit charges a delivery and reserves memory for all of it before any of its body is read.
// It returns membudget.ErrBusy if memory does not become free in time, or an error of Budgets.
//
// A delivery that has to wait for memory gets its charge back, and is charged after the wait.
// The charge could not be given back later, since the budget refills meanwhile.
func (c *computer) admit(r *http.Request, hook storage.Hook) (giveBack func(), err error) {
	if giveBack, err = c.Budgets.Delivery(r, hook); err != nil {
		return nil, err
	}
	// A body over the limit would wait for memory in vain.
	if err := api.CheckRawBody(r, c.format.maxBody()); err != nil {
		return nil, err
	}
	need := c.memoryNeeded(r)
	if err = request.Of(r).Memory.Reserve(need); err == nil {
		return giveBack, nil
	}
	giveBack()
	if err := c.waitForMemory(r, need); err != nil {
		return nil, err
	}
	return c.Budgets.Delivery(r, hook)
}

// waitForMemory reserves memory as soon as there is some.
func (a *API) waitForMemory(r *http.Request, need int64) error {
	ctx, cancel := context.WithTimeout(r.Context(), maxMemoryWait)
	defer cancel()
	return request.Of(r).Memory.Wait(ctx, need, 0)
}

// memoryNeeded returns how much memory to reserve for a delivery with the declared length.
func (c *computer) memoryNeeded(r *http.Request) int64 {
	length := r.ContentLength
	if length < 0 {
		length = c.format.maxBody()
	}
	return c.format.memory(length, headerSize(r))
}

// headerSize returns the size of headers and URL. In the plaintext they take at most twice as
// much.
func headerSize(r *http.Request) int64 {
	size := len(r.RequestURI) + len(r.Host)
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value) + headerOverhead
		}
	}
	return int64(size)
}

// body reads the body exactly as it was sent, and frees the memory that was reserved for a
// longer one.
func (c *computer) body(r *http.Request) ([]byte, error) {
	body, err := api.RawBody(r, c.format.maxBody())
	if err != nil {
		return nil, err
	}
	request.Of(r).Memory.Free(c.memoryNeeded(r) - c.format.memory(int64(len(body)), headerSize(r)))
	return body, nil
}

// format is how a home computer gets the requests of senders: in holdmail's own form, or in Conch's.
type format interface {
	// hook returns the hash of an id, and false if the home computer can get no such request to it. below is the
	// path after the id.
	hook(method, id, below string) (storage.Hook, bool)
	// maxBody returns the limit for a body, in bytes.
	maxBody() int64
	// memory returns how much memory a delivery needs for the given size of its body and headers. It is at most
	// what a delivery of Options.MaxBody needs.
	memory(body, headers int64) int64
	// plaintext returns what is to be sealed, or an *api.Error.
	plaintext(r *http.Request, body []byte) ([]byte, error)
}

// byFormat answers a call with own, or with conch for a Conch gateway.
func byFormat(own, conch call) call {
	return func(c *computer, w http.ResponseWriter, r *http.Request) error {
		if c.Conch != nil {
			return conch(c, w, r)
		}
		return own(c, w, r)
	}
}

// ownFormat is holdmail's format.
type ownFormat struct{ *API }

// hookID matches the id of a hook. Its characters are never escaped in a URL (RFC 3986 §2.3),
// so that each id has only one spelling.
var hookID = lazy.Regexp(`^[A-Za-z0-9._~-]{1,256}$`)

func (ownFormat) hook(_, id, _ string) (storage.Hook, bool) {
	return hookhash.Sum(id), hookID().MatchString(id)
}

func (f ownFormat) maxBody() int64 { return f.MaxBody }

func (ownFormat) memory(body, headers int64) int64 { return memory(body, headers) }

func (f ownFormat) plaintext(r *http.Request, body []byte) ([]byte, error) {
	return f.request(r, body).AppendJSON(nil), nil
}
