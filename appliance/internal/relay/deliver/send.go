package deliver

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
)

const (
	directTTL = time.Hour
	maxDirect = 1000 // an endpoint has at most 2 KiB
)

// directEndpoints remembers for an hour which endpoints take envelopes at their own URL only.
// The zero value is empty. It is safe for concurrent use.
type directEndpoints struct {
	mu    sync.Mutex // guards since
	since map[safehttp.Endpoint]time.Time
}

// has reports whether to is remembered.
func (d *directEndpoints) has(to safehttp.Endpoint) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	since, ok := d.since[to]
	return ok && time.Since(since) < directTTL
}

// add remembers to. If there are too many endpoints, it forgets any other.
func (d *directEndpoints) add(to safehttp.Endpoint) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.since == nil {
		d.since = map[safehttp.Endpoint]time.Time{}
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
func (d *directEndpoints) remove(to safehttp.Endpoint) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.since, to)
}

// exchange is one delivery of an envelope: where it begins, and what has confirmed it.
type exchange struct {
	first   posting.Path
	receipt receipt
	direct  bool // the endpoint itself has taken the envelope
}

// choose follows the rule of package posting. It is for safehttp.Message.Choose.
func (x *exchange) choose(post func(posting.Path) posting.Answer) error {
	r, err := posting.Send(x.first, post)
	if errors.Is(err, posting.ErrUnconfirmed) {
		return errNotRelay()
	}
	x.receipt, x.direct = receipt{IDs: r.IDs()}, r.Direct
	return err
}

// strictTargets accept only a list of ids, or a 202 without a page or an error at the endpoint itself. They are for
// policies, which give up the copy here, and for private hosts, where any program that answers with JSON would show itself.
func (x *exchange) strictTargets() []safehttp.Target {
	targets := []safehttp.Target{
		{Path: string(posting.Messages), Accept: func(_ int, answer []byte) (err error) {
			x.direct = false
			x.receipt, err = parseReceipt(answer)
			return err
		}},
		{Path: string(posting.Endpoint), Accept: func(status int, answer []byte) (err error) {
			x.direct = true
			x.receipt, err = parseReceipt(answer)
			if status == http.StatusAccepted && !(posting.Answer{Status: status, Body: answer}).Denies() {
				return nil // the answer of a standard agent has no ids
			}
			return err
		}},
	}
	if x.first == posting.Endpoint {
		slices.Reverse(targets)
	}
	return targets
}

// send posts an envelope to the relay at an endpoint, and returns its answer. It posts below
// the endpoint first, unless that relay is known to take envelopes at the endpoint itself, as
// standard DIDComm agents do. With strict, every host is held to the strict targets.
func (s *Service) send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message, strict bool) (receipt, error) {
	x := exchange{first: posting.Messages}
	if s.direct.has(to) {
		x.first = posting.Endpoint
	}
	m.MediaType, m.Targets = mediaType, x.strictTargets()
	if !strict {
		m.Choose = x.choose
	}
	err := s.Courier.Send(ctx, to, m)
	if err == nil && x.direct {
		s.direct.add(to)
	} else {
		s.direct.remove(to)
	}
	return x.receipt, err
}

// ErrUnconfirmed means that a relay has taken an envelope, but perhaps not for the recipient that it was sent for.
var ErrUnconfirmed = errors.New("the answer does not show that this recipient was accepted")

// receipt is a relay's answer to an envelope.
type receipt struct {
	IDs       []string `json:"ids"`       // it is nil for a standard agent, which answers only with a status
	Recipient string   `json:"recipient"` // a relay that has obeyed RecipientHeader repeats its value
}

// parseReceipt fails for anything else than a relay's JSON: a web server that answers every request with 200 has not
// accepted the envelope.
func parseReceipt(answer []byte) (r receipt, err error) {
	if json.Unmarshal(answer, &r) != nil || r.IDs == nil {
		return receipt{}, errNotRelay()
	}
	return r, nil
}

func errNotRelay() error {
	return &safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint's answer is not a relay's"}
}

// messageIDs omits what does not look like an id. The endpoint may be a service in the network of this relay, and its
// answer is not for the client.
func (r receipt) messageIDs() []string {
	ids := slices.DeleteFunc(append([]string{}, r.IDs...), func(id string) bool { return !isID(id) })
	return ids[:min(len(ids), maxIDs)]
}

// isID reports whether text is a UUID in its usual form, as relays use it.
func isID(text string) bool {
	const length = 36
	_, err := uuid.Parse(text)
	return err == nil && len(text) == length
}

// confirms reports whether the relay has accepted the envelope for this recipient by name.
func (r receipt) confirms(recipient string) bool {
	return r.Recipient != "" && r.Recipient == mailbox.ShortName(recipient) && len(r.IDs) > 0
}

// coversAll reports whether the relay has accepted the envelope for each of its recipients. An id does not name its recipient.
func (r receipt) coversAll(packed []byte) bool {
	named, _ := mailbox.Recipients(packed, math.MaxInt) // the deposit has checked the envelope, and their number
	if r.IDs == nil {
		return len(named) <= 1
	}
	distinct := slices.Compact(slices.Sorted(slices.Values(r.IDs)))
	return len(slices.DeleteFunc(distinct, func(id string) bool { return id == "" })) >= max(len(named), 1)
}
