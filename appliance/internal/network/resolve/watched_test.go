package resolve

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// resolverFunc is a Resolver.
type resolverFunc func() error

func (f resolverFunc) Resolve(context.Context, did.ID) (did.Document, error) {
	return did.Document{}, f()
}

func TestWatchedRemembersTheLastAnswer(t *testing.T) {
	down := fmt.Errorf("%w: the Gatekeeper answered 500", ErrUnreachable)
	synctest.Test(t, func(t *testing.T) {
		var result error
		w := &Watched{Resolver: resolverFunc(func() error { return result })}
		if answered, problem := w.State(); !answered.IsZero() || problem != nil {
			t.Errorf("State = %v, %v before the first lookup", answered, problem)
		}
		var lastAnswer time.Time
		for _, tt := range []struct {
			name     string
			result   error
			answered bool
			problem  error
		}{
			{"a document", nil, true, nil},
			{"no answer", down, false, down},
			{"a lookup that this relay cancelled", fmt.Errorf("%w: %w", ErrUnreachable, context.Canceled), false, down},
			{"an unknown DID, which is an answer", ErrNotFound, true, nil},
			{"a document without a key, which is an answer", did.ErrNoKey, true, nil},
		} {
			time.Sleep(time.Second)
			result = tt.result
			if _, err := w.Resolve(t.Context(), "did:cid:x"); !errors.Is(err, tt.result) {
				t.Errorf("%s: Resolve = %v, want %v", tt.name, err, tt.result)
			}
			if tt.answered {
				lastAnswer = time.Now()
			}
			if answered, problem := w.State(); !answered.Equal(lastAnswer) || problem != tt.problem {
				t.Errorf("%s: State = %v, %v; want %v, %v", tt.name, answered, problem, lastAnswer, tt.problem)
			}
		}
	})
}
