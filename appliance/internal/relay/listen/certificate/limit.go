package certificate

import (
	"errors"
	"net/http"
	"time"

	"golang.org/x/crypto/acme"

	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
)

// repeatRequest implements RetryBackoff of acme.Client, whose default waits for a rate limit in silence. It ends the
// order if the server asks for a pause, and repeats a request only after a stale nonce or a brief fault.
func repeatRequest(tries int, _ *http.Request, res *http.Response) time.Duration {
	switch {
	case res.StatusCode == http.StatusBadRequest && tries <= 10: // the client asks only if the nonce is the cause
		return 100 * time.Millisecond
	case res.StatusCode == http.StatusTooManyRequests, retryafter.Of(res.Header) > 0, tries > 3:
		return 0
	}
	return time.Duration(tries) * time.Second
}

// serverWait returns how long the server has forbidden another order (RFC 8555, section 6.6), or 0.
func serverWait(err error) time.Duration {
	if refusal, ok := errors.AsType[*acme.Error](err); ok {
		return retryafter.Of(refusal.Header)
	}
	return 0
}

// isLimit reports whether the server wants no more requests for now.
func isLimit(err error) bool {
	refusal, ok := errors.AsType[*acme.Error](err)
	return ok && refusal.StatusCode == http.StatusTooManyRequests || serverWait(err) > 0
}
