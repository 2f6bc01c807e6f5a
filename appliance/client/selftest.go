package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
)

const (
	sampleBytes      = 2 << 10 // size of the test envelope's content
	stepTimeout      = 30 * time.Second
	proxyStepTimeout = 2 * time.Minute // Tor may first have to build a circuit
)

// StepClosed is the name of the last Step at a closed relay.
const StepClosed = "a closed relay refuses it"

// Step is the result of one step of a self-test.
type Step struct {
	Name    string
	Took    time.Duration
	Err     error  // nil if it passed
	Warning string // what the owner should know although Err is nil; may be ""
}

// SelftestOptions add steps to a self-test. They test what stands in front of a relay.
type SelftestOptions struct {
	Endpoint bool // post an envelope to the client's URL itself, as standard DIDComm senders do
	Largest  bool // send and fetch an envelope at the relay's limit
}

// Selftest deposits, fetches and removes one envelope with a temporary identity. It
// also checks that the relay rejects a replayed challenge and a forged signature. It
// calls report after each step, and stops at the first step that fails. It then removes its
// envelope, or reports a warning if it cannot.
//
// A closed relay refuses the envelopes, because the identity is not on its list of owners. The
// self-test has then passed, if each refusal is the relay's own.
func (c *Client) Selftest(ctx context.Context, o SelftestOptions, report func(Step)) error {
	marked := *c
	marked.selftest = true
	t := &trial{relay: &marked}
	defer t.cleanUp(ctx, report)
	var closed Step
	for _, s := range t.steps(o) {
		if t.closed && !s.ifClosed {
			continue
		}
		result := s.run(ctx)
		if t.closed && closed.Name == "" {
			closed = Step{Name: StepClosed, Took: result.Took}
			continue
		}
		report(result)
		if result.Err != nil {
			return fmt.Errorf("%s: %w", result.Name, result.Err)
		}
	}
	if t.closed {
		report(closed)
	}
	return nil
}

// step is one step of a self-test.
type step struct {
	name     string
	do       func(context.Context) error // may return a warning
	timeout  time.Duration               // 0 leaves it to the client's IdleTimeout
	ifClosed bool                        // it also runs after a closed relay has refused the first envelope
}

// warning is the error of a step that does not fail the self-test.
type warning string

// Error returns the text for the owner.
func (w warning) Error() string { return string(w) }

func (t *trial) steps(o SelftestOptions) []step {
	timeout := t.stepTimeout()
	steps := []step{
		{name: "the relay is ready", do: t.relay.Health, timeout: timeout},
		{name: "make a throw-away identity", do: t.newIdentity, timeout: timeout},
		{name: "deposit an envelope", do: t.deposit, timeout: timeout},
		{name: "prove control and fetch", do: t.fetch, timeout: timeout},
		{name: "the envelope is unchanged", do: t.compare, timeout: timeout},
		{name: "a replayed challenge is refused", do: t.replay, timeout: timeout},
		{name: "a forged signature is refused", do: t.forge, timeout: timeout},
		{name: "remove the envelope", do: t.remove, timeout: timeout},
		{name: "the mailbox is empty", do: t.empty, timeout: timeout},
	}
	if o.Endpoint {
		steps = append(steps, step{name: "post to the endpoint itself", do: t.postToEndpoint, timeout: timeout, ifClosed: true})
	}
	if o.Largest {
		steps = append(steps, step{name: "send the largest envelope", do: t.sendLargest, ifClosed: true})
	}
	return steps
}

func (t *trial) stepTimeout() time.Duration {
	if t.relay.proxied {
		return proxyStepTimeout
	}
	return stepTimeout
}

func (s step) run(ctx context.Context) Step {
	if s.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, s.timeout, errors.New("took too long"))
		defer cancel()
	}
	start := time.Now()
	err := s.do(ctx)
	if w, ok := errors.AsType[warning](err); ok {
		return Step{Name: s.name, Took: time.Since(start), Warning: string(w)}
	}
	return Step{Name: s.name, Took: time.Since(start), Err: err}
}

// cleanUp removes an envelope that is left, also after ctx has ended.
func (t *trial) cleanUp(ctx context.Context, report func(Step)) {
	if !t.stored {
		return
	}
	result := step{name: "clean up", do: t.removeRest, timeout: t.stepTimeout() / 6}.run(context.WithoutCancel(ctx))
	if result.Err != nil {
		report(Step{Name: result.Name, Took: result.Took, Warning: "a test envelope may stay at the relay until it expires: " + result.Err.Error()})
	}
}

// trial is the state of one self-test.
type trial struct {
	relay    *Client
	owner    *identity.Identity
	closed   bool      // the relay keeps no mail for owner
	stored   bool      // the relay may have an envelope for owner
	envelope []byte    // the last one that was sent
	id       string    // its message id; "" if the relay has named none
	proof    Proof     // the used proof of the last fetch
	fetched  []Message // the result of the last fetch
}

func (t *trial) newIdentity(context.Context) (err error) {
	t.owner, err = identity.New()
	return err
}

func (t *trial) deposit(ctx context.Context) error {
	err := t.depositEnvelope(ctx, identity.SampleEnvelope(sampleBytes, t.owner.KeyID()))
	t.closed = isNotKept(err)
	if t.closed {
		return nil
	}
	return err
}

func (t *trial) depositEnvelope(ctx context.Context, envelope []byte) error {
	ids, err := t.relay.Deposit(ctx, envelope)
	t.sent(envelope, err)
	if err != nil {
		return err
	}
	if len(ids) != 1 {
		return fmt.Errorf("got %d ids, want one for the one recipient", len(ids))
	}
	t.id = ids[0]
	return nil
}

// sent records an envelope that was sent with the result err.
func (t *trial) sent(envelope []byte, err error) {
	refused, answered := errors.AsType[*Error](err)
	t.envelope, t.id, t.stored = envelope, "", !answered || refused.Status >= http.StatusInternalServerError
}

// isNotKept reports whether err is a closed relay's refusal. A 403 of a proxy is not.
func isNotKept(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status == http.StatusForbidden && strings.HasPrefix(refused.Message, posting.NotKept)
}

func (t *trial) fetch(ctx context.Context) (err error) {
	if t.proof, err = t.relay.Prove(ctx, t.owner); err != nil {
		return err
	}
	t.fetched, err = t.relay.FetchWith(ctx, t.proof)
	return err
}

func (t *trial) compare(context.Context) error {
	if len(t.fetched) != 1 {
		return fmt.Errorf("fetched %d messages, want the one deposited", len(t.fetched))
	}
	if got := t.fetched[0]; got.ID != t.id || got.Envelope != string(t.envelope) {
		return errors.New("what was fetched is not what was deposited")
	}
	return nil
}

func (t *trial) replay(ctx context.Context) error {
	_, err := t.relay.FetchWith(ctx, t.proof)
	return wantUnauthorized(err)
}

func (t *trial) forge(ctx context.Context) error {
	other, err := identity.New()
	if err != nil {
		return err
	}
	// The relay may bind the challenge to a DID. Ask with the right DID, so that only the
	// signature is wrong.
	p, err := t.relay.proveAs(ctx, t.owner.DID(), other)
	if err != nil {
		return err
	}
	_, err = t.relay.FetchWith(ctx, p)
	return wantUnauthorized(err)
}

func (t *trial) remove(ctx context.Context) error {
	removed, err := t.relay.Remove(ctx, t.owner, []string{t.id})
	if err == nil && removed != 1 {
		return fmt.Errorf("removed %d messages, want 1", removed)
	}
	return err
}

func (t *trial) empty(ctx context.Context) error {
	left, err := t.relay.Fetch(ctx, t.owner)
	if err == nil && len(left) != 0 {
		return fmt.Errorf("%d messages are left, want none", len(left))
	}
	t.stored = err != nil
	return err
}

// removeRest removes whatever a failed step has left in the mailbox.
func (t *trial) removeRest(ctx context.Context) error {
	ids := []string{t.id}
	if t.id == "" {
		left, err := t.relay.Fetch(ctx, t.owner)
		if err != nil || len(left) == 0 {
			return err
		}
		ids = []string{left[0].ID} // each step removes its envelope before the next one is sent
	}
	_, err := t.relay.Remove(ctx, t.owner, ids)
	return err
}

// wantUnauthorized returns nil if err is a 401 from the relay.
func wantUnauthorized(err error) error {
	refused, ok := errors.AsType[*Error](err)
	switch {
	case err == nil:
		return errors.New("the relay answered 200, want 401")
	case ok && refused.Status == http.StatusUnauthorized:
		return nil
	default:
		return fmt.Errorf("want 401: %w", err)
	}
}

const (
	usualUploadLimit = 5 << 20 // bytes that a relay is assumed to take if it names no limit
	maxUploadLimit   = 1 << 30 // the highest limit that a relay can be set to
)

// postToEndpoint checks that an envelope for the endpoint itself reaches the mailbox. The status alone proves
// nothing: a proxy may answer in the relay's place.
func (t *trial) postToEndpoint(ctx context.Context) error {
	envelope := identity.SampleEnvelope(sampleBytes, t.owner.KeyID())
	answer := t.relay.postOnce(ctx, t.relay.base, envelope)
	t.sent(envelope, answer.Err)
	switch {
	case t.closed && isNotKept(answer.Err):
		return nil
	case answer.IsMissing():
		return warning(fmt.Sprintf("a POST to %s gets %d, so standard DIDComm senders and Archon's newer relays cannot deliver here; "+
			"a proxy must pass on this path too", t.relay.base, answer.Status))
	case answer.Err != nil:
		return answer.Err
	}
	if !t.closed {
		if err := t.fetch(ctx); err != nil {
			return err
		}
	}
	if len(t.fetched) == 0 {
		t.stored = false
		return fmt.Errorf("the answer is %d, but nothing was stored, so senders lose mail: a proxy must pass on %s itself, too", answer.Status, t.relay.base)
	}
	t.id = t.fetched[0].ID
	return inTurn(ctx, t.compare, t.remove, t.empty)
}

// sendLargest checks that an envelope at the relay's limit arrives and comes back. A closed relay reads all of it
// before it refuses it.
func (t *trial) sendLargest(ctx context.Context) error {
	limit, named, err := t.relay.uploadLimit(ctx)
	if err != nil {
		return err
	}
	t.relay.MaxAnswer = max(t.relay.MaxAnswer, limit+maxShortAnswer)
	err = t.depositEnvelope(ctx, envelopeOfSize(limit, t.owner.KeyID()))
	refused, answered := errors.AsType[*Error](err)
	switch {
	case t.closed && isNotKept(err):
	case answered && named && (refused.Status == http.StatusRequestEntityTooLarge || !refused.ByRelay):
		return fmt.Errorf("the relay takes %d bytes, but something in front of it answers %d: %s", limit, refused.Status, proxyAdvice(limit))
	case err != nil && !answered && ctx.Err() == nil:
		return fmt.Errorf("with %d bytes: %w; behind a proxy, %s", limit, err, proxyAdvice(limit))
	case err != nil:
		return fmt.Errorf("with %d bytes: %w", limit, err)
	default:
		if err := inTurn(ctx, t.fetch, t.compare, t.remove, t.empty); err != nil {
			return err
		}
	}
	if !named {
		return warning(fmt.Sprintf("the relay does not name its limit; the usual %d bytes have passed", limit))
	}
	return nil
}

// proxyAdvice names the settings with which the usual proxies let an envelope of limit bytes pass.
func proxyAdvice(limit int64) string {
	const mib = 1 << 20
	return fmt.Sprintf("raise the proxy's limits: for nginx client_max_body_size %dm, for Caddy max_size, for Traefik maxRequestBodyBytes and readTimeout",
		(limit+mib-1)/mib)
}

// uploadLimit returns the size of the largest envelope that the relay takes, and whether the relay has named it.
func (c *Client) uploadLimit(ctx context.Context) (limit int64, named bool, err error) {
	ctx, timer := idle.WithTimeout(ctx, c.IdleTimeout, 0)
	defer timer.Stop()
	res, err := c.send(ctx, request{method: http.MethodGet, path: "/health"}, timer)
	if err != nil {
		return 0, false, err
	}
	defer res.Body.Close()
	text := res.Header.Get("Holdmail-Upload-Limit")
	if text == "" {
		return usualUploadLimit, false, nil
	}
	if limit, err = strconv.ParseInt(text, 10, 64); err != nil || limit < 1 || limit > maxUploadLimit {
		return 0, false, fmt.Errorf("%w: it names the limit %+.40q", errNotRelay, text)
	}
	return limit, true, nil
}

// envelopeOfSize returns a sample envelope of exactly size bytes, or the smallest possible one if size is too small.
func envelopeOfSize(size int64, kid string) []byte {
	room := max(int(size)-len(identity.SampleEnvelope(0, kid)), 4)
	envelope := identity.SampleEnvelope(room/4*3, kid)
	padding := bytes.Repeat([]byte(" "), room%4) // base64 grows by four characters
	return append(append(envelope[:len(envelope)-1], padding...), '}')
}

// inTurn calls the functions until one fails.
func inTurn(ctx context.Context, all ...func(context.Context) error) error {
	for _, do := range all {
		if err := do(ctx); err != nil {
			return err
		}
	}
	return nil
}
