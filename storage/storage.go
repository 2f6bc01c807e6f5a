// Package storage defines what the storage engines keep: envelopes for recipients,
// deliveries to webhooks, the caps on both, and the errors of the engines.
//
// It knows neither DIDs nor HTTP nor files. A recipient is an opaque name, a hook is a
// hash, and a body is opaque bytes. Package bolt is the engine. Package storagetest has
// the test suites that every engine must pass.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
//
// The room storage may import: ratelimit.
package storage

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/holdmail/holdmail/storage/internal/late"
)

// Envelope is one body for one or more recipients, as it is deposited.
type Envelope struct {
	// Recipients are opaque names of mailboxes. Repeated names count once. Names that differ only
	// in what comes before their last space belong to one owner: see Shares.
	Recipients []string
	Body       []byte // kept byte for byte; the engine does not retain the slice

	Source Source

	// TTL is the time from deposit to expiry, in elapsed time. Zero means
	// Options.MessageTTL.
	TTL time.Duration
	// Shortened means that the sender has asked for this TTL. Engines only remember that.
	Shortened bool

	// Note, if not nil, is kept with the envelope until its last copy is gone. It is opaque. Each
	// copy counts with the size of the note and NoteGrowth, besides the size of the body.
	Note []byte

	Extras []Extra  // the copies that the owners can do without
	Listed []string // the recipients whose owners are on the relay's list: see Shares

	// SpareBytes must stay free after each copy, below the caps and the shares, or the envelope counts as exceeding them.
	// Engines do not keep the value.
	SpareBytes int64
}

// Extra names a copy of an envelope that is not the only one for its owner: see Shares.
type Extra struct {
	Recipient string
	Listed    bool // the owner is on the relay's list
}

// Source is where an envelope comes from, as far as Shares distinguish it. The zero value is a
// client that cannot be told apart from others. It has no share of its own.
type Source struct {
	Name  string // opaque; engines keep only a short keyed hash of it
	Onion bool   // the client came through Tor. All these clients have one share
}

// Message is one recipient's copy of an envelope, as it is fetched.
type Message struct {
	ID       string    // a UUID that identifies the message to its recipient only
	Received time.Time // wall-clock time of the deposit, UTC, to the millisecond
	Size     int64     // the length of the body in bytes

	Position  uint64        // its place in its store, which grows in the order of arrival
	Left      time.Duration // the time until the message expires, or until the engine's server deletes it if that is earlier
	Shortened bool          // the value of Envelope.Shortened

	// Body writes the body, once. While it writes, no transaction is open and at
	// most one small piece of the body is in memory. It returns ErrGone if the
	// message is removed before the last piece is read, and ErrDamaged, before it
	// writes anything, if the body is not what was deposited.
	Body io.WriterTo
}

// Caps limit the mail that an engine keeps. Every copy of an envelope counts with its
// full size, for its mailbox and for the total. The caps are exact and inclusive: a
// mailbox may hold exactly RecipientBytes. All must be above zero.
type Caps struct {
	RecipientBytes    int64 // per mailbox
	TotalBytes        int64 // all mailboxes
	RecipientMessages int64 // per mailbox
	TotalMessages     int64 // all mailboxes
	Challenges        int   // live at the same time
}

// Shares limit how much of the Caps a part of the mail may take, so that one source cannot fill
// the store. They count like Caps, and are exact and inclusive. A share of zero has no limit.
//
// Engines may count a few sources as one. They remember which owners remove mail: an owner is
// known, in all its mailboxes, from a day after the first time.
type Shares struct {
	Source        Totals // one source, in all mailboxes
	SourceMailbox Totals // one source, in one mailbox
	ListedMailbox Totals // the same for a recipient in Envelope.Listed; zero means SourceMailbox
	Onion         Totals // all clients that come through Tor, in all mailboxes
	OnionMailbox  Totals // all clients that come through Tor, in one mailbox
	NewOwners     Totals // mail for owners that were not known when it arrived

	// Extra copies count towards these too, and take at most half of Source or Onion. In each of the three, one
	// copy alone may be larger than the limit.
	Extras         Totals // the extra copies of all owners
	StrangerExtras Totals // those of owners that were neither known nor listed
}

// Options configure an engine.
type Options struct {
	Caps         Caps
	Shares       Shares
	MessageTTL   time.Duration // the elapsed time from deposit to expiry
	ChallengeTTL time.Duration
	Hooks        HookCaps
	HookTTL      time.Duration // like MessageTTL, for deliveries to webhooks
	Computers    []Computer    // the home computers that have webhooks now
	Policies     PolicyCaps
	Clock        Clock
	ListExpired  bool // the engine lists what has expired in the ExpiredRows
}

// Totals are the size and number of the messages that an engine holds, including
// expired messages that it has not removed yet.
type Totals struct {
	Bytes    int64
	Messages int64
}

// Usage is how much mail an engine holds, and how much of it counts towards each share.
type Usage struct {
	All           Totals
	LargestSource Totals // the source with the most bytes
	Onion         Totals
	NewOwners     Totals
	KnownOwners   int
}

// Clock tells an engine the time. Wall-clock time is for timestamps that people read.
// Ages are measured in elapsed time, which does not change when the clock is set.
type Clock interface {
	// Now returns the wall-clock time, which may be wrong and may jump.
	Now() time.Time
	// Elapsed returns the time since the machine booted. It only grows.
	Elapsed() time.Duration
	// Boot identifies this boot. Values of Elapsed are comparable within one boot only.
	Boot() string
	// Synced reports whether Now is synchronised with a time source.
	Synced() bool
}

// The errors of the engines, which wrap them.
var (
	// ErrFull means that a deposit would exceed a cap or a share. It was not kept.
	ErrFull = errors.New("storage is full")
	// ErrFullForNewOwners means that a deposit is kept only if its recipients are known
	// owners. The rest of the store is reserved for these.
	ErrFullForNewOwners = errors.New("storage is full, except for mailboxes that are in use")
	// ErrTooManyChallenges means that a limit on live challenges is reached.
	ErrTooManyChallenges = errors.New("too many live challenges")
	// ErrDiskFull means that the disk has too little free space for a deposit. It was
	// not kept. Removing still works.
	ErrDiskFull = errors.New("the disk is full")
	// ErrMemoryFull means the same for a server that keeps the data in memory.
	ErrMemoryFull = errors.New("the memory of the database is full")
	// ErrUnavailable means that the engine cannot use the server or the disk that has the data. Whether
	// a write has happened is then unknown. The engine tries again with each call.
	ErrUnavailable = errors.New("the database cannot be used now")
	// ErrNotReplicated means that a failover of the server could lose a write. It wraps ErrUnavailable.
	ErrNotReplicated error = notReplicated{}
	// ErrNotAnswering means that a call to the disk has hung for too long. A write that has begun may still end, and is
	// then whole: see FollowThrough. It wraps ErrUnavailable.
	ErrNotAnswering error = notAnswering{}
	// ErrInvalidID means that a text is not an id of this mailbox or of a delivery, and
	// never was.
	ErrInvalidID = errors.New("not a valid id")
	// ErrGone means that a message or a delivery was removed or has expired.
	ErrGone = errors.New("message is gone")
	// ErrChanged means that something else has changed since the caller read it.
	ErrChanged = errors.New("something else has changed meanwhile")
	// ErrDamaged means that something that was kept can no longer be read, or is not what
	// it was.
	ErrDamaged = errors.New("the store is damaged")
	// ErrPartlyDamaged means that the engine works, and has found damaged mail since the start.
	ErrPartlyDamaged = errors.New("some of the mail is damaged")
	// ErrClosed means that the engine is closed or closing.
	ErrClosed = errors.New("storage is closed")
	// ErrReopening means that a write has failed and its outcome is unknown. The engine opens its
	// file again, and then goes on.
	ErrReopening = errors.New("storage is opened again after a failed write")
	// ErrBroken means that writing has failed again and again. The engine is read-only for some
	// minutes. A restart may help earlier.
	ErrBroken = errors.New("storage is read-only after several failed writes")
)

type notReplicated struct{}

func (notReplicated) Error() string { return "too few replicas of the database confirm new data" }
func (notReplicated) Unwrap() error { return ErrUnavailable }

type notAnswering struct{}

func (notAnswering) Error() string { return "the disk does not answer" }
func (notAnswering) Unwrap() error { return ErrUnavailable }

// FollowThrough returns the results of f, which writes with its context and then does what follows from the write.
//
// The outcome of a write is unknown while a disk hangs, after a sync has failed, and if the answer of a server is missing.
// FollowThrough then returns that error at once, and f goes on in the background: its call of the engine returns when the
// outcome is known, with nil if the write is stored. The results of f are dropped in that case. The engines limit how
// many functions wait like this, and end their waits when they are closed. f must not write with its context
// from another goroutine, and the caller must not be locked to its thread.
func FollowThrough[T any](ctx context.Context, f func(context.Context) (T, error)) (T, error) {
	return late.Do(ctx, f)
}

type selftestKey struct{}

// AsSelftest returns a context in which the removal of mail does not make its owner known (see Shares).
// An engine remembers a limited number of owners, and the identity of a self-test never returns.
func AsSelftest(ctx context.Context) context.Context {
	return context.WithValue(ctx, selftestKey{}, true)
}

// IsSelftest reports whether ctx comes from AsSelftest.
func IsSelftest(ctx context.Context) bool { return ctx.Value(selftestKey{}) != nil }
