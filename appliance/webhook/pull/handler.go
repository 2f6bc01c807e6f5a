package pull

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// ErrUnreachable is wrapped by a Handler's error if the request never reached the
// program behind the handler. The deliveries then wait for as long as that takes.
var ErrUnreachable = errors.New("the program cannot be reached")

// Handler hands deliveries to a target. Deliveries of one hook and path come one at a time, and
// others at the same time, unless Pull.Serial is set.
type Handler interface {
	// Deliver hands over a delivery and returns the answer for its sender.
	//
	// An error, a status of 500 or more, and a status that means "not now", such as 404 or 429,
	// lead to another try later. The header Retry-After can say when. Other statuses settle the
	// delivery: the target has accepted it, or refused it with 400 or more. A redirect other than
	// 303 sets it aside.
	//
	// Deliver may be called twice with the same ID if this program was killed before
	// it could record the first call. ctx ends some time after Run is told to stop.
	Deliver(ctx context.Context, d Delivery) (webhook.Response, error)
}

// Delivery is a request that was sent to a hook.
type Delivery struct {
	ID       string // given by the relay; the same for each try
	Hook     Hook
	Received time.Time // according to the relay, to the millisecond
	Waited   bool      // for more than a minute; the handler must measure a signature's age from Received
	// Repeat means that the target had an equal request that the ledger remembers, and that no id
	// and no time tells the two apart; if the hook names a sender, only signed ones count. Both may be
	// genuine, such as two heartbeats. It is also set if the owner has the delivery handed over again.
	Repeat  bool
	Path    string // below the hook, decoded and clean; "" if the sender called the hook's own URL
	Request webhook.Request
	// Verified means that the sender whom the hook names has signed the request. Signature then signs it afresh.
	Verified bool
	// Superseded counts the older events that this one has taken the place of, if the hook's Order is "latest".
	Superseded int
	// Stderr gets what a program writes to its standard error, unless it is nil. The log keeps the end of it. It is safe for
	// concurrent use.
	Stderr io.Writer
}
