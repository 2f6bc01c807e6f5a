package resolve

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// Watched passes lookups on to another resolver, and remembers whether that answers.
type Watched struct {
	Resolver

	mu       sync.Mutex // guards the fields below
	answered time.Time
	problem  error
}

// Resolve implements Resolver.
func (w *Watched) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	doc, err := w.Resolver.Resolve(ctx, id)
	if errors.Is(err, context.Canceled) {
		return doc, err // this relay has ended the lookup
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problem = nil
	if errors.Is(err, ErrUnreachable) {
		w.problem = err
	} else {
		w.answered = time.Now()
	}
	return doc, err
}

// State returns when the resolver last gave an answer, which is zero if it never did, and why it did
// not answer the last lookup, or nil if it did.
func (w *Watched) State() (answered time.Time, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.answered, w.problem
}
