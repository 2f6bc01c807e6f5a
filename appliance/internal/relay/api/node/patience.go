package node

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/ratelimit"
)

// defaultPause is how long a call waits after a 429 of the node that does not say when to try again.
const defaultPause = 5 * time.Second

// patience is how much longer a call may wait for a rate limit.
type patience struct{ left time.Duration }

// allows reports whether the call may wait so long.
func (p *patience) allows(pause time.Duration) bool { return 0 < pause && pause <= p.left }

// patiently returns a handler that charges a call to the classes and passes it on. After a 429 it waits and
// begins again, because wallets take every error for a DID that does not exist. It refuses at once if the wait
// would be too long, or if too many calls wait.
func (a *API) patiently(path string, classes ...ratelimit.Class) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		p := &patience{a.Patience}
		h := a.passOn(path, p)
		if path == lookupPath {
			h = orPeer(h)
		}
		for _, class := range slices.Backward(classes) {
			h = a.Charge(class, h)
		}
		for {
			err := h(w, r)
			e, ok := errors.AsType[*api.Error](err)
			if !ok || e.Status != http.StatusTooManyRequests || !p.allows(e.RetryAfter) {
				return err
			}
			p.left -= e.RetryAfter
			switch paused := a.slots.pause(r.Context(), a.Limits(r), e.RetryAfter); {
			case errors.Is(paused, errBusy):
				return err
			case paused != nil:
				return paused
			}
		}
	}
}

// checkLimit returns an error if the answer is a 429 for which the call can wait.
func (p *patience) checkLimit(answer *http.Response) error {
	if answer.StatusCode != http.StatusTooManyRequests {
		return nil
	}
	pause := defaultPause
	if asked, ok := retryafter.Lookup(answer.Header); ok {
		pause = max(asked, time.Second)
	}
	if !p.allows(pause) {
		return nil
	}
	return &api.Error{Status: http.StatusTooManyRequests, Message: "the node gets too many calls", RetryAfter: pause}
}
