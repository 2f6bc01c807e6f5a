// Package hookqueue stores sealed webhook deliveries for one home computer, which leases and
// acknowledges them. Each home computer of a relay has a queue of its own.
//
// It cannot decrypt them, and it knows hooks only by the hash of their ids. It does not know
// HTTP, and leaves authentication to its caller. Leases and waiting senders are only in
// memory: a poll writes only its time, once an hour, and after a restart every delivery can be leased
// again.
//
// Relays that share a Store also share a Registry, and tell each other about polls, deliveries and
// answers. A sender, a poll and an answer can then meet although each reaches another relay.
package hookqueue

import (
	"context"
	"iter"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Store is what a Service needs from a storage engine.
type Store interface {
	// Reserve returns an id and a time for a new delivery. Ids sort as text in the order in
	// which they were reserved. They never repeat, even after restarts and crashes. The time
	// is in UTC, to the millisecond. Reserve does not write.
	Reserve() (id string, received time.Time, err error)

	// Add stores d. Once it returns nil, d survives a crash. It returns storage.ErrFull if
	// d would exceed a cap, and storage.ErrDiskFull if the disk is full. It never removes
	// other deliveries to make space.
	Add(ctx context.Context, d storage.Delivery) error

	// List yields the deliveries with an id above after, or all for "", oldest first. It
	// leaves out expired ones. It holds no transaction while the caller uses a delivery. It
	// ends after an error.
	List(ctx context.Context, after string) iter.Seq2[storage.StoredDelivery, error]

	// Sealed returns the bytes of a delivery, or storage.ErrGone.
	Sealed(ctx context.Context, id string) ([]byte, error)

	// Remove removes deliveries and returns how many of them existed. Once it returns nil,
	// the removal survives a crash. It works when the store or the disk is full.
	Remove(ctx context.Context, ids []string) (removed int, err error)

	// Register replaces the registered hooks. Once it returns nil, they survive a crash.
	// The deliveries for a removed hook stay. It returns a storage.TakenError, and changes nothing,
	// if a hook belongs to another home computer.
	Register(ctx context.Context, hooks []storage.Hook) error

	// Registered returns the registered hooks.
	Registered(ctx context.Context) ([]storage.Hook, error)

	// Totals returns the number and the size of the stored deliveries.
	Totals(ctx context.Context) (storage.HookTotals, error)
}

// Registry knows which hooks are registered, and which deliveries are on lease.
type Registry interface {
	// Register replaces the registered hooks. The values say how long the senders of each wait for an
	// answer. Once Register returns nil, the hooks survive a crash. It also ends all leases, and keeps
	// their attempts. It returns the errors of Store.Register.
	Register(ctx context.Context, hooks map[storage.Hook]time.Duration) error

	// AnswerWait returns how long the senders of a hook wait for an answer. It returns 0 and false for a hook
	// that is not registered.
	AnswerWait(ctx context.Context, hook storage.Hook) (wait time.Duration, ok bool, err error)

	// Lease leases the oldest deliveries that are free, each to one caller, for a time. It leases at most max
	// deliveries, and at most maxBytes unless the first alone is larger.
	Lease(ctx context.Context, max int, maxBytes int64, d time.Duration) ([]storage.LeasedDelivery, error)

	// Renew starts the leases of deliveries anew, also of those that were leased before a restart.
	Renew(ctx context.Context, ids []string, d time.Duration) error

	// Release ends the leases that Lease has returned, unless they have expired and others have
	// followed. They do not count as attempts.
	Release(ctx context.Context, leased []storage.LeasedDelivery) error

	// Remove removes deliveries with their leases, as Store.Remove does.
	Remove(ctx context.Context, ids []string) (removed int, err error)
}

// LeaseKeeper is a Registry that can keep its leases when hooks are registered.
type LeaseKeeper interface {
	// RegisterKeepingLeases is like Register, and ends no lease.
	RegisterKeepingLeases(ctx context.Context, hooks map[storage.Hook]time.Duration) error
}

// Peers sends messages to the other relays that share the Store. Messages can be lost.
type Peers interface {
	// Tell sends a message soon, and does not block.
	Tell(topic string, text []byte)
	// Hear makes f get the messages of a topic that other relays send, one after the other.
	Hear(topic string, f func(text []byte))
}

// Sealer encrypts deliveries for the home computer.
type Sealer interface {
	// Seal encrypts plaintext and binds it to an id and a time.
	Seal(id string, received time.Time, plaintext []byte) ([]byte, error)
}

const (
	// LeaseTime is how long a lease lasts.
	LeaseTime = time.Minute
	// MaxAnswerWait is how long a sender waits for an answer, unless its hook has a shorter
	// time.
	MaxAnswerWait = 9 * time.Second
	// MaxBatch is how many deliveries one poll can lease.
	MaxBatch = 64
	// MaxBatchBytes is the size of the deliveries that one poll can lease. A single delivery
	// may be larger.
	MaxBatchBytes = 4 << 20
)
