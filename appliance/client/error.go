package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
)

// errNotRelay means that something other than a relay answered.
var errNotRelay = errors.New("the answer does not come from a relay")

// ErrTooMany means that an answer has more than Client.MaxMessages messages. Those up to
// the limit were passed on. Once they are removed, another fetch returns the next.
var ErrTooMany = errors.New("the relay has more messages than one fetch accepts")

// ErrTooLong means that an answer has a message that is longer than Client.MaxEnvelope. Those
// before it were passed on.
var ErrTooLong = errors.New("the relay has a message that is longer than the limit")

// idForm matches ids that are safe in a list, on a terminal, and as an argument of another
// command.
var idForm = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9._~-]{0,63}$`)

// checkIDs returns an error if the relay sent an id that cannot be one.
func checkIDs(ids ...string) error {
	for _, id := range ids {
		if !idForm().MatchString(id) {
			return fmt.Errorf("%w: it has the malformed id %+.64q", errNotRelay, id)
		}
	}
	return nil
}

// Error is an answer with a status other than 200.
type Error struct {
	Status     int
	Message    string        // the relay's text; may be ""
	Code       string        // a name of the error for programs; "" for most errors
	Revision   uint64        // the delivery policy's revision, if the error is about that
	RetryAfter time.Duration // how long the relay asks to wait; 0 if it does not say

	// Limit names what has made a relay refuse an envelope: "upload", "policy" or "space", as in docs/clients/protocol.md. It is ""
	// if that is unknown. After a delivery with the status 502 it is a limit of the other relay.
	Limit      string
	LimitBytes int64 // size of the largest envelope; 0 if it is unknown

	// ByRelay means that a relay itself has refused an envelope. Otherwise the answer may be from the proxy of a stopped relay.
	ByRelay bool
	// RefusedWith is, after a delivery, the status with which the recipient's relay itself has refused the envelope. It is 0
	// if the answer does not show that.
	RefusedWith int
}

// Error quotes the beginning of the relay's message, because that text is not trusted.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("the relay answered %d", e.Status)
	}
	return fmt.Sprintf("the relay answered %d: %+.300q", e.Status, e.Message)
}

// outage is an error of the relay or of the network.
type outage struct{ error }

// Error returns the text of the underlying error in a safe form. It may have text of the
// other side, such as the names in a certificate.
func (o outage) Error() string { return terminal.Line(o.error.Error()) }

// Unwrap returns the underlying error.
func (o outage) Unwrap() error { return o.error }

// Temporary reports whether the call that returned err may succeed later: the relay
// could not be reached, its answer broke off, or it asked to try again.
func Temporary(err error) bool {
	if refused, ok := errors.AsType[*Error](err); ok {
		return refused.Status == http.StatusTooManyRequests || refused.Status == http.StatusRequestTimeout || refused.Status >= 500
	}
	_, ok := errors.AsType[outage](err)
	return ok
}

// readError reads an answer with a status other than 200. Its body is {"error": "…"},
// or {"ready": false, "reason": "…"} from /health.
func readError(res *http.Response) *Error {
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxError)) // the status stands if the body breaks off
	return errorOf(res, body)
}

// errorOf is readError for a body that was read already.
func errorOf(res *http.Response, b []byte) *Error {
	e := &Error{Status: res.StatusCode, RetryAfter: retryafter.Plausible(res.Header)}
	answer := posting.Answer{Status: res.StatusCode, Body: b, Err: e}
	limit := answer.Limit(res.Header)
	e.Limit, e.LimitBytes = limit.Name, limit.Bytes
	e.ByRelay = verdict.IsByRelay(res.StatusCode, b)
	e.RefusedWith = answer.RefusedWith(res.Header)
	var body struct {
		Error, Reason, Code string
		Revision            uint64
	}
	switch {
	case json.Unmarshal(b, &body) == nil:
		e.Message = body.Error + body.Reason
		e.Code = body.Code
		e.Revision = body.Revision
	case bytes.HasPrefix(b, []byte(notHTTPS)):
		e.Message = "this port speaks HTTPS: give the URL of the relay, which begins with https://"
	}
	return e // a proxy may send any other body: then the status is all there is
}

// notHTTPS is what the servers of Go answer to plain HTTP at a port for HTTPS.
const notHTTPS = "Client sent an HTTP request to an HTTPS server"
