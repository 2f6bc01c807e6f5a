package pull

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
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
	// Deliver may be called twice with the same ID if this program was killed or stopped before it could record the first
	// call. The second call then has Repeat set, as it has after a 502 or a 504. ctx ends some time after Run is told to stop.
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
	// heartbeats. Repeat is also set when the owner replays the delivery, and if an earlier try may have run.
	Repeat  bool
	Path    string // the decoded and clean path below the hook; "" if the sender called the hook's own URL
	Request webhook.Request
	// Verified means that the sender whom the hook names has signed the request. Signature and Query then sign it afresh.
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
	// MayHaveRun, unless it is nil, makes all later tries repeats. Call it before Deliver returns if the program may have done
	// the work without saying so, as after a timeout or a broken connection.
	MayHaveRun func()
}

// waitedAfter is the age above which Delivery.Waited is set.
const waitedAfter = time.Minute

// Open decrypts a delivery of the journal. It returns what a handler gets, except for the hook, of which it
// knows only the name.
func Open(key seal.Key, e journal.Entry, sealed []byte) (d Delivery, err error) {
	d = Delivery{ID: e.ID, Hook: Hook{Name: e.Hook}, Received: receiptOf(e), Waited: time.Since(receiptOf(e)) > waitedAfter}
	path := ""
	if d.Request, path, err = fetch.Open(key, e.ID, e.Received, e.HookHash, sealed); err != nil {
		return d, err
	}
	if d.Path, err = identity.PathOf(path); err != nil {
		d.Path = path // no handler has got this path
	}
	return d, nil
}

// IsStray reports whether a delivery that has failed at a target looks like the request of a browser, a link preview
// or a scanner. Such a failure is no evidence of a fault.
func IsStray(e journal.Entry, t journal.Target) bool { return e.IsStray(t) }
