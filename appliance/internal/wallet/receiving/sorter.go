package receiving

import (
	"crypto/ed25519"
	"errors"
	"sync"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// sorter is the pickup.Store of one fetch. It saves the mail, and decides which of it stays at the relay.
type sorter struct {
	store   *inbox.Store
	visit   *visit
	keepAll bool
	caller  *client.Client // of the present pickup, which marks no mail as read once Peek is set

	// These are set if the mailbox is a wallet's, from which only basic messages are removed.
	unsorted *unsorted
	opener   opening.Opener
	senders  *asker

	after     string // the relay's id of the last message that stays
	hasKept   bool   // a message stays that the visit does not know
	removed   int    // messages that may be acknowledged
	forWallet int    // new messages that stay for the wallet
}

func (c collector) newSorter(store *inbox.Store, relay *client.Client) *sorter {
	s := &sorter{store: store, keepAll: c.keepsAll(), unsorted: c.unsorted}
	s.visit = &visit{collector: c, relay: relay, sorter: s, dropped: map[string][]string{}}
	if s.unsorted != nil {
		s.opener, s.senders = c.opener(), c.senders.asker(maxMailDelay)
		s.opener.Contacts, _ = c.flags.ReadBook() // the display warns of the error
	}
	return s
}

// begin prepares for a pass that begins after a cursor.
func (s *sorter) begin(after string) {
	s.store.Reset()
	s.after, s.hasKept, s.removed = after, false, 0
}

// Save implements pickup.Store.
func (s *sorter) Save(m client.Message) error {
	if s.visit.isSkipped(m) {
		return s.leave(m)
	}
	e, isNew, err := s.store.Add(m)
	isPart := s.store.IsPart(e)
	isListed := isPart && s.visit.list(leftOf(e, m))
	_, isDropped := s.visit.dropped[e.ID]
	switch {
	case isDropped && !s.keepAll && s.isRemovable(e, m.Envelope, false):
		s.removed++
		return nil
	case isDropped:
		s.hasKept = true
	case errors.Is(err, inbox.ErrDeclined):
		s.caller.Peek = true
	case err != nil:
		return err
	case isListed:
	case s.keepAll || isPart || s.visit.holds(e, m.Envelope):
		s.hasKept = true
	case s.isRemovable(e, m.Envelope, isNew):
		s.removed++
		return nil
	default:
		s.hasKept = true
	}
	return s.leave(m)
}

func (s *sorter) leave(m client.Message) error {
	s.after = m.ID
	if p := s.visit.peek; p != nil {
		p.hasLeft.Store(true)
	}
	return pickup.ErrLeave
}

// isRemovable reports whether no wallet may need a message.
func (s *sorter) isRemovable(e inbox.Entry, envelope string, isNew bool) bool {
	return s.unsorted == nil || s.isBasic(e, envelope, isNew)
}

// Sync implements pickup.Store.
func (s *sorter) Sync() error { return s.store.Sync() }

// isBasic reports whether an envelope is known to have a basic message, and counts the new ones that stay for the wallet.
// It looks up senders only for new envelopes: others come again with each read, and their failed lookups would use up the
// time of the new ones.
func (s *sorter) isBasic(e inbox.Entry, envelope string, isNew bool) bool {
	s.opener.Lookup = s.senders.lookups.known
	if isNew {
		s.opener.Lookup = s.senders.party
	}
	basic, err := s.opener.IsBasic(e, []byte(envelope))
	isNew = s.unsorted.take(e) || isNew
	switch {
	case isNew && errors.Is(err, errRunning):
		s.unsorted.add(e)
	case isNew && !basic:
		s.forWallet++
	}
	return basic
}

// unsorted has the new entries that a fetch has left at a wallet's relay because their lookups had not ended.
type unsorted struct {
	mu  sync.Mutex // guards ids
	ids map[string]bool
}

func (u *unsorted) add(e inbox.Entry) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ids[e.ID] = true
}

// take removes an entry, and reports whether it was there.
func (u *unsorted) take(e inbox.Entry) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	found := u.ids[e.ID]
	delete(u.ids, e.ID)
	return found
}

// isEmpty reports whether no entry waits for its lookup. u may be nil.
func (u *unsorted) isEmpty() bool {
	if u == nil {
		return true
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.ids) == 0
}

// isOfWallet reports whether another program has made an identity, and may need its mail. That is each identity with an
// encryption key whose DID is not exactly what "identity new --relay" makes. The answer is thus the same for a copy of
// the file and after a recovery.
func isOfWallet(owner *identity.Identity) bool {
	if owner.AgreementKey() == nil {
		return false
	}
	party, err := owner.DID().Party()
	if err != nil || len(party.Signing) != 1 {
		return true
	}
	signing := ed25519.PublicKey(party.Signing[0].Key.Point)
	return owner.DID() != did.PeerAddress(owner.AgreementKey().PublicKey(), signing, wallet.EndpointsIn(owner.DID())...)
}
