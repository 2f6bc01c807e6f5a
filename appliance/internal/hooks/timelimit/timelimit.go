// Package timelimit limits how long the program of a hook may take, and has the words for a program that took longer.
//
// It does not know how a program is called or ended.
package timelimit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// errOver is the cause of the end of a context that has reached its limit.
var errOver = errors.New("the time is over")

// maxStep is the longest time between two looks at the clock.
const maxStep = time.Second

// Start returns a context that ends when this process has run for limit. Time in which the computer sleeps does not
// count, although the monotonic clock of Windows goes on then. The caller calls stop.
func Start(ctx context.Context, limit time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	step, began := min(limit/10+1, maxStep), time.Now()
	timer := time.AfterFunc(step, func() { // a short run needs no goroutine
		count(ctx, limit, step, began, time.Now)
		cancel(errOver)
	})
	return ctx, func() { timer.Stop(); cancel(nil) }
}

// count returns when ctx ends, or when the time since last is limit. A step that takes more than twice as long as it
// should has a sleep in it, and counts only for that much.
func count(ctx context.Context, limit, step time.Duration, last time.Time, now func() time.Time) {
	for {
		at := now()
		limit -= min(at.Sub(last), 2*step)
		last = at
		if limit <= 0 {
			return
		}
		if times.Sleep(ctx, min(step, limit)) != nil {
			return
		}
	}
}

// IsOver reports whether a context of Start has ended because of its limit.
func IsOver(ctx context.Context) bool { return context.Cause(ctx) == errOver }

// exceeded begins the text of each Error. Journals have stored it.
const exceeded = "the program did not "

// BeforeRemedy ends the cause in the text of an Error. Journals have stored it.
const BeforeRemedy = ";"

// Error returns the error for the program of a hook that did not do something within a limit. verb is such as "end".
func Error(verb string, limit time.Duration, hook string) error {
	return fmt.Errorf("%s%s within %v%s to allow more, %s", exceeded, verb, limit, BeforeRemedy, Remedy(hook, limit))
}

// IsError reports whether the text of a stored error is about a limit. Up to release 6, that text has the
// words of net/http.
func IsError(text string) bool {
	return strings.HasPrefix(text, exceeded) || strings.Contains(text, "Client.Timeout")
}

// Remedy says how to give the program of a hook clearly more time than it has had.
func Remedy(hook string, had time.Duration) string {
	return fmt.Sprintf("run holdmail hook set %s --timeout %dm", cmp.Or(hook, "NAME"), max(10, 2*int64(had.Round(time.Minute)/time.Minute)))
}
