// Package fetch makes the calls of a pull to its relay: it registers the hooks, leases and decrypts deliveries, and
// acknowledges them.
//
// It does not know HTTP, what a hook is, or what becomes of a delivery. A [Sink] decides whether to take one.
package fetch

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Source is a relay. Its methods are safe for concurrent use.
type Source interface {
	// Next leases up to max deliveries, and waits for the first. registered is the digest of the hooks that the relay
	// should have, or "".
	Next(ctx context.Context, wait time.Duration, max int, registered string, now time.Time) (Batch, error)
	// Acknowledge has the relay remove deliveries. answers are for senders that still wait.
	Acknowledge(ctx context.Context, ids []string, answers map[string]webhook.Response) error
	// Renew replaces old connections, and reports whether it has.
	Renew() bool
	// MaxBatch returns how many deliveries a poll may ask for, or 0 if the relay has not said.
	MaxBatch() int64
	// Time returns the date of the last response.
	Time() time.Time
}

// Unavailable is the error of a relay that is down for now, or out of space.
type Unavailable struct{ Err error }

func (u Unavailable) Error() string { return u.Err.Error() }

// Sink takes deliveries. Its methods are called on the loop.
type Sink interface {
	// Prepare is called before each poll, and may call SetHooks.
	Prepare()
	// Room returns an error if a poll makes no sense, and otherwise whether it should ask only for UsualBatch deliveries.
	Room() (isTight bool, err error)
	// Expects reports whether a delivery that was left for lack of room would be taken now.
	Expects(hookHash string, size int64, received time.Time) bool
	// Begin is called before the deliveries of a poll arrive. isDrained means that the relay has none, not even leased ones.
	Begin(isDrained bool)
	// Arrive decides what to do with a delivery.
	Arrive(*Delivery) Arrival
	// Progress says how far a delivery has come.
	Progress(id string) Progress
	// Gathers reports whether events wait for the end of a backlog.
	Gathers() bool
}

// Arrival is what a Sink did with a delivery.
type Arrival struct {
	Fate Fate
	// Full says what a delivery that is Left waits for, if that is room or keys. With InOrder, the later ones of its
	// hook must stay at the relay too.
	Full    error
	InOrder bool
}

// Fate says where a delivery is after its arrival.
type Fate int

const (
	Taken      Fate = iota // the Sink has it, and calls Acknowledge in time
	Done                   // it needs nothing but its acknowledgement
	Left                   // it stays at the relay, which hands it out again
	Unreadable             // it cannot be decrypted, and is acknowledged
)

// Progress is as plan.Progress.
type Progress struct {
	Ahead                           int
	Live, Changed, Untried, Running bool
	Took                            time.Duration
}

// Report says how a call to the relay has ended.
type Report struct {
	Event        Event
	Problem      string // why the call has failed, or why deliveries stay at the relay
	BacklogEnded bool   // no more deliveries are to be expected at once
}

// Event is the reason for a Report.
type Event int

const (
	Registered Event = iota
	Polled
	Failed
)

// Fetcher makes the calls to one relay. Its methods must be called on the loop, after the exported fields are set.
type Fetcher struct {
	Source Source // nil if nothing is to be fetched
	Sink   Sink
	Loop   *loop.Loop
	Key    seal.Key
	Log    *slog.Logger
	Now    func() time.Time
	Report func(Report)
	// Once ends the polls when the relay has no more deliveries, or at the first error.
	Once bool
	// StopTimeout is how long an acknowledgement may take after its context has ended.
	StopTimeout time.Duration
	// AfterFailure is the backoff for a relay that fails, and AfterNothing for one that does not wait, or sends what cannot
	// be kept.
	AfterFailure, AfterNothing retry.Backoff

	registration
	polls
	holds map[string]hold // the keys are hashes of hooks
	acks  acknowledgements
	round round
	err   error
}

// Err returns, with Once, the last error of the relay or of a Sink without room.
func (f *Fetcher) Err() error { return f.err }

// IsDrained reports whether there is nothing to fetch.
func (f *Fetcher) IsDrained() bool { return f.Source == nil || f.drained }

// OwesAcknowledgements reports whether an acknowledgement waits for its call.
func (f *Fetcher) OwesAcknowledgements() bool { return f.acks.waiting() }
