package pull

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// ErrUnreachable is wrapped by a Handler's error if the request never reached the program behind the handler. The
// deliveries then wait until it is reachable, regardless of Pull.TryFor.
var ErrUnreachable = errors.New("the program cannot be reached")

// Handler hands deliveries to a target. Deliveries of one hook and path come one at a time, and others concurrently,
// unless Pull.Serial is set.
type Handler interface {
	// Deliver hands over a delivery and returns the response for its sender.
	//
	// An error, a status of 500 or more, and a status that means "not now", such as 404 or 429, lead to another try later.
	// The header Retry-After can say when. Other statuses settle the delivery: the target has accepted it, or refused it with
	// 400 or more. A redirect other than 303 sets it aside.
	//
	// Deliver may be called twice with the same ID if this program was killed before
	// it could record the first call. The second call then has Repeat set. ctx ends some time after Run is told to stop.
	Deliver(ctx context.Context, d Delivery) (webhook.Response, error)
}

// Delivery is a request that was sent to a hook.
type Delivery struct {
	ID       string // given by the relay; the same for each try
	Hook     Hook
	Received time.Time // when the relay has received it, to the millisecond
	Waited   bool      // it has waited for more than a minute, so the handler must measure a signature's age from Received
	// Repeat means that the ledger has an identical earlier request for this target, with no id or timestamp to tell the two
	// apart. If the hook verifies a sender, only signed ids and timestamps count. Both requests may be genuine, such as two
	// heartbeats. Repeat is also set when the owner replays the delivery, and if it may have run before a crash.
	Repeat  bool
	Path    string // the decoded and clean path below the hook; "" if the sender called the hook's own URL
	Request webhook.Request
	// Verified means that the sender whom the hook names has signed the request. Signature then signs it afresh.
	Verified bool
	// Superseded counts the older events that this one has taken the place of, if the hook's Order is "latest".
	Superseded int
	// Expires is when the delivery exceeds the hook's MaxAge, or zero. A handler that first waits for its program to be ready
	// should check it.
	Expires time.Time
	// Stderr gets what a program writes to its standard error, unless it is nil. The log keeps the end of it. It is safe for
	// concurrent use.
	Stderr io.Writer
	// Stdout is like Stderr for its standard output.
	Stdout io.Writer
	// Exited, unless it is nil, takes the exit code of a program for the log. Call it before Deliver returns.
	Exited func(code int)
}

// waitedAfter is the age above which Delivery.Waited is set.
const waitedAfter = time.Minute

// errUnusable means that a request in the journal cannot be handed over: the journal has lost it,
// or the hook no longer accepts its path.
var errUnusable = errors.New("the request cannot be handed over")

// isUnusable reports whether a try has failed because of its request, so that another would fail too.
func isUnusable(err error) bool {
	return errors.Is(err, errUnusable) || errors.Is(err, eventfilter.ErrVariable)
}

// callTarget calls the handler of a target. It reads the request from the journal if d lacks it. Before a script runs, it
// calls saveStart on the goroutine of Run, and waits for the commit.
func (p *Pull) callTarget(ctx context.Context, to string, d Delivery, e journal.Entry, saveStart func(saved chan<- error)) (r result) {
	handler, err := p.Targets(to)
	if err != nil {
		return result{err: fmt.Errorf("%w: %w", ErrUnreachable, err)}
	}
	if d.Request.Method == "" {
		if err := p.loadRequest(&d, e); err != nil {
			return result{err: fmt.Errorf("%w: %w", errUnusable, err)}
		}
	}
	s, isScript := handler.(script)
	if isScript && s.CheckStart(d.Hook) == nil && p.ask(ctx, saveStart) != nil {
		return result{err: errStopped}
	}
	stdout, stderr, began := &tail{}, &tail{}, time.Now()
	d.Stdout, d.Stderr = stdout, stderr
	d.Exited = func(code int) { r.exited, r.exitCode = true, code }
	r.answer, r.err = p.callHandler(ctx, handler, d)
	if isScript {
		r.forSender, r.keptBack = scriptAnswer(d.Hook, d.Request, r.answer)
	} else {
		r.forSender = new(r.answer)
	}
	r.took, r.stdout, r.stderr = time.Since(began), stdout.String(), stderr.String()
	r.cut = journal.Cut{Stdout: stdout.isCut(), Stderr: stderr.isCut()}
	if isScript && errors.Is(r.err, errStopped) {
		r.err = errCutShort
	}
	r.cutShort = isScript && (r.err != nil || p.Retries(r.answer.Status)) && ctx.Err() != nil // the signal that stops pull may also have killed the script
	return r
}

// loadRequest reads the request of a delivery from the journal.
func (p *Pull) loadRequest(d *Delivery, e journal.Entry) error {
	request, path, err := p.openSaved(&e)
	if err != nil {
		return err
	}
	d.Request = request
	d.Path, err = d.Hook.route(path)
	return err
}

// callHandler calls the handler once. After ctx ends, the handler has StopTimeout to
// finish.
func (p *Pull) callHandler(ctx context.Context, h Handler, d Delivery) (webhook.Response, error) {
	ctx, cancel := p.finishing(ctx)
	defer cancel()
	d.Waited = p.Now().Sub(d.Received) > waitedAfter
	answer, err := h.Deliver(ctx, d)
	if err != nil && ctx.Err() != nil {
		return answer, errStopped // a stop before the response is not a failure
	}
	return answer, err
}

// finishing returns a context that ends StopTimeout after ctx.
func (p *Pull) finishing(ctx context.Context) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		times.Sleep(later, p.StopTimeout)
		cancel()
	})
	return later, func() { stop(); cancel() }
}

// errStopped means that Run was told to stop before the handler had answered.
var errStopped = errors.New("stopped")

// maxTailBytes is how many bytes the log keeps of each output stream of a program.
const maxTailBytes = 4 << 10

// tail is a writer that keeps the last maxTailBytes.
type tail struct {
	mu   sync.Mutex // guards the rest; a process that a program leaves behind may write later
	last []byte
	cut  bool
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cut = t.cut || len(t.last)+len(b) > maxTailBytes
	t.last = append(t.last, b[max(0, len(b)-maxTailBytes):]...)
	t.last = t.last[max(0, len(t.last)-maxTailBytes):]
	return len(b), nil
}

func (t *tail) isCut() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cut
}

// String returns the bytes, without the rest of a character that was cut.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	start := 0
	for t.cut && start < utf8.UTFMax-1 && !utf8.RuneStart(t.last[start]) {
		start++
	}
	return string(t.last[start:])
}
