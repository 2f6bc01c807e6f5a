package client

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
)

// Eager returns a copy of c that gets challenges ahead of their use, which saves round trips on a slow line. A fetch
// asks for the challenge of the next call, and a question about a policy asks for one at the same time. A challenge that
// stays unused counts against the relay's limit for five minutes. Copies of an eager client share its challenge.
func (c *Client) Eager() *Client {
	eager := *c
	if eager.spare == nil {
		eager.spare = &spare{}
	}
	return &eager
}

// spare holds a challenge that was not used. A nil one holds nothing.
type spare struct {
	mu        sync.Mutex // guards all below
	id        did.ID     // that the challenge is for; "" if there is none
	challenge challenge
}

// put ignores a text that is not a challenge, so that it is never signed.
func (s *spare) put(id did.ID, ch challenge) {
	if s == nil || !challengeForm().MatchString(ch.Text) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.id, s.challenge = id, ch
}

// take returns the challenge for id, once.
func (s *spare) take(id did.ID) (ch challenge, found bool) {
	if s == nil {
		return challenge{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.id != id {
		return challenge{}, false
	}
	s.id = ""
	return s.challenge, true
}

// withProof makes a call with a proof of signer. It uses the spare challenge if there is one, and a new one if the
// relay refuses that: it may have expired, or the relay may have restarted.
func (c *Client) withProof(ctx context.Context, signer *identity.Identity, call func(Proof) error) error {
	if ch, found := c.spare.take(signer.DID()); found {
		p, err := c.sign(ch, signer.DID(), signer)
		if err != nil {
			c.spare.put(signer.DID(), ch) // a call that needs no name may still use it
			return err
		}
		err = call(p)
		if refused, ok := errors.AsType[*Error](err); !ok || refused.Status != http.StatusUnauthorized {
			return c.explainSignIn(ctx, signer.DID(), err)
		}
	}
	p, err := c.Prove(ctx, signer)
	if err != nil {
		return err
	}
	return c.explainSignIn(ctx, signer.DID(), call(p))
}

// challengeDuring runs call. An eager client gets a spare challenge for id meanwhile.
func (c *Client) challengeDuring(ctx context.Context, id did.ID, call func() error) error {
	if c.spare == nil {
		return call()
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() {
		if ch, err := c.challenge(ctx, id); err == nil { // otherwise withProof asks again, and reports the error
			c.spare.put(id, ch)
		}
	})
	return call()
}
