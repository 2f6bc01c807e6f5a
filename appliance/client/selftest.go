package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
)

const (
	sampleBytes      = 2 << 10 // in the test envelope
	stepTimeout      = 30 * time.Second
	proxyStepTimeout = 2 * time.Minute // Tor may first have to build a circuit
)

// StepClosed is the name of the last Step at a closed relay.
const StepClosed = "a closed relay refuses it"

// Step is the result of one step of a self-test.
type Step struct {
	Name string
	Took time.Duration
	Err  error // nil if it passed
}

// Selftest deposits, fetches and removes one envelope with a temporary identity. It
// also checks that the relay rejects a replayed challenge and a forged signature. It
// calls report after each step, and stops at the first step that fails. An envelope
// that is then left at the relay expires there.
//
// A closed relay refuses the envelope, because the identity is not on its list of owners. The
// self-test then ends there and has passed.
func (c *Client) Selftest(ctx context.Context, report func(Step)) error {
	t := &trial{relay: c}
	for _, s := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"the relay is ready", c.Health},
		{"make a throw-away identity", t.newIdentity},
		{"deposit an envelope", t.deposit},
		{"prove control and fetch", t.fetch},
		{"the envelope is unchanged", t.compare},
		{"a replayed challenge is refused", t.replay},
		{"a forged signature is refused", t.forge},
		{"remove the envelope", t.remove},
		{"the mailbox is empty", t.empty},
	} {
		step := c.runStep(ctx, s.name, s.do)
		if refused, ok := errors.AsType[*Error](step.Err); ok && refused.Status == http.StatusForbidden {
			report(Step{Name: StepClosed, Took: step.Took})
			return nil
		}
		report(step)
		if step.Err != nil {
			return fmt.Errorf("%s: %w", step.Name, step.Err)
		}
	}
	return nil
}

func (c *Client) runStep(ctx context.Context, name string, do func(context.Context) error) Step {
	timeout := stepTimeout
	if c.proxied {
		timeout = proxyStepTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errors.New("took too long"))
	defer cancel()
	start := time.Now()
	err := do(ctx)
	return Step{Name: name, Took: time.Since(start), Err: err}
}

// trial is the state of one self-test.
type trial struct {
	relay    *Client
	owner    *identity.Identity
	envelope []byte
	id       string    // of the deposited message
	proof    Proof     // of the first fetch, already used
	fetched  []Message // by the first fetch
}

func (t *trial) newIdentity(context.Context) (err error) {
	t.owner, err = identity.New()
	return err
}

func (t *trial) deposit(ctx context.Context) error {
	t.envelope = identity.SampleEnvelope(sampleBytes, t.owner.KeyID())
	ids, err := t.relay.Deposit(ctx, t.envelope)
	if err != nil {
		return err
	}
	if len(ids) != 1 {
		return fmt.Errorf("got %d ids, want one for the one recipient", len(ids))
	}
	t.id = ids[0]
	return nil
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
