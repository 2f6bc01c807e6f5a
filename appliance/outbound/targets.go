package outbound

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/egress"
)

const (
	directTTL = time.Hour
	maxDirect = 1000 // endpoints of at most 2 KiB
)

// directEndpoints remembers for an hour which endpoints take envelopes at their own URL only.
// The zero value is empty. It is safe for concurrent use.
type directEndpoints struct {
	mu    sync.Mutex // guards since
	since map[egress.Endpoint]time.Time
}

// has reports whether to is remembered.
func (d *directEndpoints) has(to egress.Endpoint) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	since, ok := d.since[to]
	return ok && time.Since(since) < directTTL
}

// add remembers to. If there are too many endpoints, it forgets any other.
func (d *directEndpoints) add(to egress.Endpoint) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.since == nil {
		d.since = map[egress.Endpoint]time.Time{}
	}
	for other := range d.since {
		if len(d.since) < maxDirect {
			break
		}
		delete(d.since, other)
	}
	d.since[to] = time.Now()
}

// remove forgets to.
func (d *directEndpoints) remove(to egress.Endpoint) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.since, to)
}

// send posts an envelope to the relay at an endpoint, and returns its answer. It posts below
// the endpoint first, unless that relay is known to take envelopes at the endpoint itself, as
// standard DIDComm agents do.
//
// The order matters: some web servers answer every path with a 200, and must not seem to have
// accepted the envelope.
func (s *Service) send(ctx context.Context, to egress.Endpoint, m egress.Message) (r receipt, err error) {
	direct := false
	m.MediaType, m.Targets = mediaType, []egress.Target{
		{Path: depositPath, Accept: func(_ int, answer []byte) (err error) {
			direct = false
			r, err = parseReceipt(answer)
			return err
		}},
		{Path: "", Accept: func(status int, answer []byte) (err error) {
			direct = true
			if r, err = parseReceipt(answer); status == http.StatusAccepted {
				return nil // the answer of a standard agent has no ids
			}
			return err
		}},
	}
	if s.direct.has(to) {
		slices.Reverse(m.Targets)
	}
	if err := s.Courier.Send(ctx, to, m); err != nil {
		s.direct.remove(to)
		return receipt{}, err
	}
	if direct {
		s.direct.add(to)
	} else {
		s.direct.remove(to)
	}
	return r, nil
}
