// Package engine opens the storage engine that the settings name, and checks, copies and migrates its store.
//
// It is the only part of the relay that knows which engines there are. It knows nothing of HTTP or of listeners.
package engine

import (
	"context"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/redis"
)

// Stores are the parts of an open engine.
type Stores struct {
	Mailbox       MailStore
	Ordinary      mailbox.Ordinary // nil for an engine without a server
	Challenges    auth.Challenges
	Rows          storage.Rows
	ParcelRows    storage.Rows                                                 // the same rows, for the messages of OpenPayload
	Webhooks      func(storage.Computer) (hookqueue.Store, hookqueue.Registry) // the registry is nil for an engine that serves one relay
	RemoveExpired func(context.Context) error                                  // removes expired mail and webhook deliveries
	Receipts      *receipts.Book
	Figures       Reporter
	File          Copier           // nil for an engine without a file
	Peers         *redis.Peers     // nil for an engine that serves one relay
	Server        Server           // nil for an engine without a server
	Now           func() time.Time // the best known wall-clock time
	io.Closer

	arrivals *arrivals
	clock    storage.Clock // the machine's clock
}

// MailStore keeps mail and delivery policies.
type MailStore interface {
	mailbox.Store
	dispatch.Store
	dispatch.Changes
	dispatch.Personas
	didcomm.Policies
	admission.PolicyStore
	// SetListedPolicy is like SetPolicy, and may use all of the reserve for policies.
	SetListedPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error
}

// Copier is an engine with a file, which can be copied for a backup.
type Copier interface {
	// Copy returns a copy of everything but the challenges at one moment. The caller closes the file. Copy
	// calls progress with the number of bytes that are copied.
	Copy(ctx context.Context, progress func(copied int64)) (*os.File, error)
	// Probe tests that the file can be written. The mailbox is not ready after a failure.
	Probe(ctx context.Context) error
	// Stalled returns a channel that is closed once the disk does not answer.
	Stalled() <-chan struct{}
	// CheckAll reads and counts everything. It does not keep others waiting, and calls progress with the number of
	// bytes that it has read.
	CheckAll(ctx context.Context, progress func(read int64)) (bolt.Checked, error)
	// Verify is like CheckAll, for a store that nobody else uses. It is what a restore asks of a backup.
	Verify(ctx context.Context, progress func(read int64)) (bolt.Checked, error)
	// KeepCompact gives free space in the engine's file back to the disk, until ctx ends.
	KeepCompact(ctx context.Context)
}

// Reporter says what the operator wants to know about an engine.
type Reporter interface {
	// Totals returns the number and the size of all messages. It takes little time.
	Totals(context.Context) (storage.Totals, error)
	// Figures counts what is in the store. It may take a second, and does not keep others waiting.
	Figures(context.Context) (storage.Figures, error)
	// CheckWriting returns nil if a removal could be committed now. It writes nothing. The error is
	// storage.ErrReopening while the engine recovers from a failed write, and storage.ErrBroken if a
	// restart may help.
	CheckWriting(context.Context) error
}

// Server is an engine that keeps its store in another program.
type Server interface {
	// Durability says in words what a crash of the server or a failover loses.
	Durability() string
	// Risks returns the ways in which its set-up can lose mail.
	Risks() []durable.Risk
	// LostBefore returns the time before which writes may have been undone by a restart or a failover.
	LostBefore(context.Context) (time.Time, error)
	// Replicas returns how many replicas must have a write now.
	Replicas() int
	// Confirm returns nil once they have all that was stored before.
	Confirm(context.Context) error
	// Warnings returns the faults with which the engine still works, each in the form "fault: remedy".
	Warnings() []string
	// Place returns the URL of the database in use, without secrets, and advice if not all mail is where the settings say.
	Place(context.Context) (shown string, advice redis.Advice)
}

// Probe tests the disk below the store. The other engines are tested by each call.
func (s Stores) Probe(ctx context.Context) error {
	if s.File == nil {
		return nil
	}
	return s.File.Probe(ctx)
}

// Stalled returns a channel that is closed once the disk below the store does not answer. Any call of the store may then
// hang, if it began before. The other engines have time limits, and their channel is nil.
func (s Stores) Stalled() <-chan struct{} {
	if s.File == nil {
		return nil
	}
	return s.File.Stalled()
}

// LogPlace logs where mail is kept and how much there is.
func (s Stores) LogPlace(c config.Config, log *slog.Logger) {
	if s.Server != nil {
		return // the engine says where mail is kept, and how safely, as soon as it has reached the server
	}
	file := DataFile(c)
	if file == "" {
		log.Warn("mail is kept in memory only, and lost when the relay stops")
		return
	}
	held, err := s.Figures.Totals(context.Background())
	if err != nil {
		log.Error("mail cannot be counted", "file", file, "cause", err)
		return
	}
	log.Info("mail is kept in a file", "file", file, "messages", held.Messages, "bytes", held.Bytes)
}
