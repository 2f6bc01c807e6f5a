// Package late lets a write end after its caller has got an error. An engine that does not know the outcome of a write
// in time calls Release, finds the outcome, and returns it to the function that Do runs.
//
// It knows no engine and no record.
package late

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// MaxSearch is how long an engine tries to find out whether a write that has failed is stored after all.
const MaxSearch = time.Hour

// caller is a call of Do.
type caller struct {
	answered atomic.Bool   // whoever sets it writes err and closes done
	done     chan struct{} // closed when Do may return
	err      error         // from Release
}

type callerKey struct{}

// Do returns the results of f, which runs in a goroutine of its own. After a call of Release, Do returns that error at once,
// and f runs to its end without a caller. A panic of f reaches the caller as long as there is one.
func Do[T any](ctx context.Context, f func(context.Context) (T, error)) (T, error) {
	c := &caller{done: make(chan struct{})}
	var (
		result   T
		err      error
		panicked string
	)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				panicked = fmt.Sprintf("%v\n%s", p, debug.Stack())
			}
			if !c.answer(nil) && panicked != "" {
				panic(panicked)
			}
		}()
		result, err = f(context.WithValue(ctx, callerKey{}, c))
	}()
	<-c.done
	if c.err != nil {
		var none T
		return none, c.err
	}
	if panicked != "" {
		panic(panicked)
	}
	return result, err
}

// answer lets Do return, and reports whether Do was still waiting.
func (c *caller) answer(err error) bool {
	if c.answered.Swap(true) {
		return false
	}
	c.err = err
	close(c.done)
	return true
}

// Release makes the innermost Do of ctx return err, which must not be nil. It reports whether there is such a Do. If not,
// the engine must return err itself.
func Release(ctx context.Context, err error) bool {
	c, ok := ctx.Value(callerKey{}).(*caller)
	if ok {
		c.answer(err)
	}
	return ok
}
