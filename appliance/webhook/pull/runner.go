package pull

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// script is a Handler that runs a child process. The start of each run is saved first.
type script interface {
	// CheckStart returns nil if Deliver is likely to run the program. After an error, pull skips the commit that records the start.
	CheckStart(Hook) error
}

var errCutShort = errors.New("the run was cut short: pull was stopped")

// maxKeptAnswerBytes is how many bytes of a failed response the log keeps.
const maxKeptAnswerBytes = 200

// runner calls handlers, and says what their responses mean. It runs beside the loop, and changes no state.
type runner struct {
	inspector   *inspector
	now         func() time.Time
	retries     func(status int) bool
	stopTimeout time.Duration
}

// try calls the handler of a target. Before a script runs, it calls saveStart, which returns after the commit.
func (u runner) try(ctx context.Context, try plan.Try, hook Hook, saveStart func() error) plan.Result {
	handler, err := u.inspector.targets(try.Target.To)
	if err != nil {
		return plan.Result{Outcome: plan.Unreachable, Err: fmt.Errorf("%w: %w", ErrUnreachable, err)}
	}
	d, err := u.deliveryOf(try, hook)
	if err != nil { // the journal has lost the request, or the hook no longer accepts its path
		return plan.Result{Outcome: plan.Unusable, Err: fmt.Errorf("the request cannot be handed over: %w", err)}
	}
	s, isScript := handler.(script)
	if answer := d.handshake(); isScript && answer != nil {
		return plan.Result{Outcome: plan.Accepted, Status: answer.Status, ForSender: answer}
	}
	if isScript && s.CheckStart(hook) == nil && saveStart() != nil {
		return plan.Result{Outcome: plan.Stopped}
	}
	r, answer := u.call(ctx, handler, d)
	r.ForSender = &answer
	if isScript {
		r.ForSender, r.KeptBack = scriptAnswer(hook, d.Request, answer)
		r.KeptBack = r.KeptBack && r.Stdout != ""
		if r.Outcome == plan.Stopped {
			r.Outcome, r.Err = plan.Interrupted, errCutShort
		}
		hasFailed := r.Outcome == plan.Failed || r.Outcome == plan.Interrupted
		r.CutShort = hasFailed && ctx.Err() != nil // the signal that stops pull may also have killed the script
		wasKilled := hasFailed && r.Err != nil && !r.Exited
		r.MayHaveRun = r.MayHaveRun || r.CutShort || wasKilled
	}
	if r.ForSender != nil {
		r.ForSender.Headers = hookheader.OfAnswer(r.ForSender.Status, r.ForSender.Headers)
	}
	return r
}

// deliveryOf returns what a handler gets. It reads the request from the journal if the try lacks it.
func (u runner) deliveryOf(try plan.Try, hook Hook) (d Delivery, err error) {
	e, t := try.Entry, try.Target
	d = Delivery{
		ID: e.ID, Hook: hook, Received: receiptOf(e), Repeat: t.Marked, Superseded: t.Superseded, Expires: try.Expires,
		Verified: e.Verified != "" && e.Verified == hook.Verify,
	}
	if try.Request != nil {
		d.Request, d.Path = *try.Request, try.Path
		return d, nil
	}
	path := ""
	if d.Request, path, err = u.inspector.open(e); err != nil {
		return d, err
	}
	d.Path, err = hook.route(path)
	return d, err
}

// call calls a handler once. After ctx ends, the handler has stopTimeout to finish.
func (u runner) call(ctx context.Context, h Handler, d Delivery) (r plan.Result, answer webhook.Response) {
	ctx, cancel := loop.Finishing(ctx, u.stopTimeout)
	defer cancel()
	stdout, stderr, began := &tail{}, &tail{}, time.Now()
	d.Stdout, d.Stderr, d.Waited = stdout, stderr, u.now().Sub(d.Received) > waitedAfter
	d.Exited = func(code int) { r.Exited, r.ExitCode = true, code }
	d.MayHaveRun = func() { r.MayHaveRun = true }
	answer, r.Err = h.Deliver(ctx, d)
	r.Took, r.Status, r.Stdout, r.Stderr = time.Since(began), answer.Status, stdout.String(), stderr.String()
	r.Answer = string(answer.Body[:min(len(answer.Body), maxKeptAnswerBytes)])
	r.Cut = journal.Cut{Answer: len(r.Answer) < len(answer.Body), Stdout: stdout.isCut(), Stderr: stderr.isCut()}
	r.Outcome = u.outcomeOf(ctx, answer.Status, r.Err)
	switch r.Outcome {
	case plan.Failed:
		r.RetryAfter, r.TimedOut = retryAfter(answer, u.now()), r.Err != nil && timelimit.IsError(r.Err.Error())
	case plan.Redirected:
		r.Err = redirectError(answer)
	}
	proxyGaveUp := answer.Status == http.StatusBadGateway || answer.Status == http.StatusGatewayTimeout
	r.MayHaveRun = r.MayHaveRun || proxyGaveUp || r.Outcome == plan.Stopped
	return r, answer
}

// outcomeOf returns what the result of a handler means. ctx is the handler's.
func (u runner) outcomeOf(ctx context.Context, status int, err error) plan.Outcome {
	switch {
	case err != nil && ctx.Err() != nil:
		return plan.Stopped // a stop before the response is not a failure
	case errors.Is(err, ErrUnreachable):
		return plan.Unreachable
	case errors.Is(err, eventfilter.ErrVariable):
		return plan.Unusable
	case err != nil || u.retries(status):
		return plan.Failed
	case isRedirect(status):
		return plan.Redirected
	case status >= 400:
		return plan.Refused
	}
	return plan.Accepted
}

// isRedirect reports whether a status says that the request belongs elsewhere. A 303 says that it was handled.
func isRedirect(status int) bool {
	return status/100 == 3 && status != http.StatusSeeOther && status != http.StatusNotModified
}

func redirectError(answer webhook.Response) error {
	for _, location := range (webhook.Request{Headers: answer.Headers}).Values("Location") {
		return errors.New("the program redirects to " + location)
	}
	return errors.New("the program redirects without a Location")
}

// isRetryable reports whether a later try may get a different status. A program that restarts, or whose owner has not
// published a workflow yet, does not know the address: 404, 410, 421.
func isRetryable(status int) bool {
	switch status {
	case http.StatusNotFound, http.StatusRequestTimeout, http.StatusConflict, http.StatusGone,
		http.StatusMisdirectedRequest, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return status >= 500
}

// retryAfter returns the delay in the response's Retry-After header, or 0. A program that sends no Date shares our clock.
func retryAfter(answer webhook.Response, now time.Time) time.Duration {
	values := webhook.Request{Headers: answer.Headers}.Values
	return retryafter.Of(http.Header{
		"Retry-After": values("Retry-After"),
		"Date":        append(values("Date"), now.UTC().Format(http.TimeFormat)),
	})
}
