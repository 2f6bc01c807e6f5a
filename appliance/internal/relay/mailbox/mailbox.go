// Package mailbox stores envelopes for the DIDs that they are addressed to.
//
// It reads the recipients' key ids and leaves the content encrypted. Its callers must have
// authenticated the owner of a mailbox. It does not depend on HTTP.
package mailbox

import (
	"context"
	"iter"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
	"github.com/holdmail/holdmail/storage"
)

// Store is the part of a storage engine that the mailboxes use.
type Store interface {
	// AddAll stores each envelope for all its recipients, or stores nothing. For each
	// envelope, it returns one id for each distinct recipient, in the order in which they
	// are first named. Once AddAll returns nil, the messages survive a crash. If a cap or a
	// share would be exceeded it returns storage.ErrFull, and if the disk is too full
	// storage.ErrDiskFull. It never deletes messages that have not expired to make space.
	AddAll(ctx context.Context, all []storage.Envelope) (ids [][]string, err error)

	// List yields the messages of the recipient that have not expired, in the order of
	// arrival. Messages that arrive after the call are left out. If after is the id of a
	// message of this recipient, even of one that was removed, List starts behind it. If
	// after is any other text except "", List yields storage.ErrInvalidID. It holds no
	// transaction while the caller uses a message. An error is the last thing it yields. The
	// body of a damaged message returns storage.ErrDamaged before it writes anything.
	List(ctx context.Context, recipient, after string) iter.Seq2[storage.Message, error]

	// Remove deletes the recipient's messages with these ids, ignoring unknown ids and ids of other recipients. It
	// returns the number of messages that it deleted, without expired ones. Once Remove returns nil, the removal
	// survives a crash. It works even when the store or the disk is full.
	Remove(ctx context.Context, recipient string, ids []string) (removed int, err error)

	// Ready returns nil if AddAll can store messages now, and otherwise the reason why not. It
	// returns storage.ErrFullForNewOwners if AddAll can store messages for known owners only.
	Ready(ctx context.Context) error
}

// Service gives access to all mailboxes. Everyone may deposit. Before a call of Fetch,
// Await or Remove, the caller must have verified that its client controls the owner's
// DID.
type Service struct {
	Store         Store
	MaxRecipients int            // an envelope may have this many
	Waiters       *Waiters       // nil makes Await return at once
	Recent        *Recent        // nil stores a repeated envelope again
	Receipts      *receipts.Book // nil gives and checks no receipts for parts
	// Charge, if not nil, is called before a deposit is stored, with the number of bytes that it
	// has cost until then. A later call for the same deposit includes the earlier ones. An error
	// of Charge refuses the deposit.
	Charge func(ctx context.Context, bytes int64) error
	// Confirm, if not nil, is called before a repeated envelope is answered without being stored. It returns an
	// error unless the mail that is stored already is as safe as new mail would be.
	Confirm func(ctx context.Context) error
	// Arrived, if not nil, is called with the mailboxes that have new mail, once it is on the disk. It is not
	// called for a part of a large file, because a message follows the parts. It must not block.
	Arrived func(mailboxes []string)
	// StepsLeftOut, if not nil, is called once an envelope with Decision.StepsLeftOut is stored for a mailbox. It must not
	// block.
	StepsLeftOut func(mailbox string)
	// NoRoom, if not nil, is called for each mailbox whose envelope is refused for lack of room. It must not block.
	NoRoom func(mailbox string)
	// Handed, if not nil, is called after a fetch with the position of the last message that its caller has taken from a
	// mailbox or an archive. It must not block.
	Handed func(name string, position uint64)
	// Fetched, if not nil, is called with a mailbox before its mail is listed. It must not block.
	Fetched  func(mailbox string)
	Policies Policies      // nil delivers all mail to the mailboxes here
	Followup Followup      // it learns what becomes of the decisions; nil refuses a deposit if any of its copies finds no room
	Ordinary Ordinary      // the Store, if Policies has its policies from there; nil asks Policies for every deposit
	Owners   Owners        // nil keeps mail for everyone
	StoreTTL time.Duration // Store keeps an envelope this long, unless the envelope has its own time
	OwnerTTL time.Duration // it replaces StoreTTL for an owner on the list, unless it is zero

	controllable controllableCache
}

// Ready returns nil if a deposit can be stored now, and otherwise the reason, as Store.Ready does.
func (s *Service) Ready(ctx context.Context) error { return s.Store.Ready(ctx) }
