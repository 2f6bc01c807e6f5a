// Package dispatch carries out delivery policies: it decides what happens to an envelope that arrives,
// and sends it on to other relays.
//
// Everything that remains to be done for an envelope is in the store, in a note beside it. A note says
// which steps of the plan have ended, and what each target has answered. In memory there is only an
// index of the notes, so that a restart at any moment loses nothing. It may then send an envelope twice.
//
// It does not know how policies come into the store, nor how requests are made.
package dispatch

import (
	"context"
	"errors"
	"hash/maphash"
	"iter"
	"log/slog"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Store is the part of a storage engine that this package uses.
type Store interface {
	// Policies returns the record of each scope, as of one moment. A scope without a record has an
	// empty one.
	Policies(ctx context.Context, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error)
	Notes
}

// Personas is the part of a storage engine that lists personas.
type Personas interface {
	// PersonasOf yields the record of each persona of a recipient, at least once. An error is the last thing it yields.
	PersonasOf(ctx context.Context, recipient string) iter.Seq2[storage.PolicyRecord, error]
}

// Notes keeps envelopes together with the state of their delivery.
type Notes interface {
	// Notes yields the envelopes with a note that have not expired, in the order of arrival. If after
	// is the id of a note, even of one that was removed, Notes starts behind it. It holds no
	// transaction while the caller uses an envelope. An error is the last thing it yields.
	Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error]

	// Noted returns the envelope with this note, or storage.ErrGone.
	Noted(ctx context.Context, id string) (storage.NotedEnvelope, error)

	// Settle makes all of a change or, after an error, nothing. Once it returns nil, the change
	// survives a crash. It returns storage.ErrGone if Noted would. It returns storage.ErrFull and
	// storage.ErrDiskFull only if the change adds mail or has extra copies, and storage.ErrChanged if the note is no longer
	// s.From.
	Settle(ctx context.Context, id string, s storage.Settlement) (ids [][]string, err error)
}

// Changes is implemented by Notes that know their last changes. Without it, each report reads all notes.
type Changes interface {
	// NoteChanges returns what has happened to the notes since a version that it has returned. A change is in the result
	// once the call that made it has returned.
	NoteChanges(ctx context.Context, version string) (storage.NoteChanges, error)
}

// Directory finds the services that policies name.
type Directory interface {
	// Here reports whether t is a service of this relay. It makes no request.
	Here(t policy.Target) bool
	// Locate returns where the service takes envelopes, for a type of step.
	Locate(ctx context.Context, t policy.Target, step string) (services.Place, error)
}

// Sender is the part of deliver.Service that this package calls.
type Sender interface {
	Send(ctx context.Context, to safehttp.Endpoint, e deliver.Stored, limits ...quota.Limit) error
	Load(ctx context.Context, e deliver.Stored, use func(packed []byte) error, limits ...quota.Limit) error
}

// ErrPaused is for a Sender that has sent a part of an envelope, and goes on with the rest when it is called again.
var ErrPaused = errors.New("other envelopes go first")

// ErrNoRoute is for a Sender that must not give an envelope to a target. It is wrapped with the reason.
var ErrNoRoute = errors.New("not sent")

// Outbox is where the envelopes of one protocol wait, and how they travel. The names of its mailboxes differ from the
// names in other outboxes. All outboxes share the queues and the workers.
type Outbox struct {
	Notes     Notes
	Directory Directory
	Sender    Sender
	Arrived   func(mailboxes []string) // Arrived is like Options.Arrived
}

// outboxes returns the outbox of the mail, and the others.
func (s *Service) outboxes() []Outbox {
	return append([]Outbox{{s.Store, s.Directory, s.Sender, s.Arrived}}, s.Others...)
}

// Options configure a Service. All fields must be set, except Others, Personas, Listed, PartArrived, Rows and Peers.
type Options struct {
	Store     Store
	Directory Directory
	Sender    Sender
	Slots     int      // Slots is how many envelopes Sender sends at the same time
	Others    []Outbox // Others are the outboxes of protocols other than DIDComm
	Personas  Personas // nil leaves them out of reports
	// TorDelay is added to the time in which a service must be found.
	TorDelay time.Duration
	// RouteTimeout is how long a target may be out of reach until a plan goes on without it, if it has no standby.
	RouteTimeout time.Duration
	// Listed reports whether the owner of a mailbox is on the relay's list. Nil means that none is.
	Listed func(mailbox string) bool
	// Arrived is called with mailboxes that have new mail. It must not block.
	Arrived func(mailboxes []string)
	// PartArrived is called in place of Arrived if the new mail is a part of a large file. Nil means Arrived.
	PartArrived func(mailboxes []string)
	// Rows keeps the failures of targets, and which envelopes may come back. With nil, a restart forgets the failures, and
	// an envelope that comes back counts as a repeat.
	Rows storage.Rows
	// Peers are the other relays with the same store. Nil means that there can be none.
	Peers Peers
	Log   *slog.Logger
}

// Service carries out the delivery policies of all recipients, and implements mailbox.Followup. It is safe for concurrent use.
type Service struct {
	Options
	delays         *delays
	seed           maphash.Seed  // seeds the hashes in the keys of queues
	jobsStored     chan struct{} // buffers one signal of JobsStored
	storeRestarted chan struct{} // buffers one signal that the store may have lost results
	targetChanged  chan struct{} // buffers one signal that an envelope has to go to another target now
	lease          *lease        // nil without Peers

	started time.Time
	indexes func() []*index // returns the index of each outbox

	sentRecords tally.Memo[sentRecord]
	failures    *failureLog
	claims      claims
	probing     sync.Mutex // held while a target that hangs gets a second envelope
	ignored     *ignored
	reporting   chan struct{} // has an element while Report reads the notes for an owner
}

// New returns a Service that sends nothing before Run.
func New(o Options) *Service {
	s := &Service{Options: o, delays: newDelays(firstRetry), seed: maphash.MakeSeed(), jobsStored: make(chan struct{}, 1), ignored: newIgnored()}
	s.sentRecords = tally.Memo[sentRecord]{Rows: o.Rows, Prefix: table.Local + "handover/"}
	s.sentRecords.Limits[tally.Stranger] = tally.Limit{Max: maxSentRecords, Keep: sentRetention}
	s.failures, s.reporting = newFailureLog(o), make(chan struct{}, 1)
	s.started, s.indexes = time.Now(), sync.OnceValue(s.newIndexes)
	s.storeRestarted, s.targetChanged = make(chan struct{}, 1), make(chan struct{}, 1)
	if o.Peers != nil {
		s.lease = &lease{time: leaseTime}
	}
	return s
}

// JobsStored implements mailbox.Policies.
func (s *Service) JobsStored() {
	select {
	case s.jobsStored <- struct{}{}:
	default: // Run has yet to look at the last signal
	}
}
