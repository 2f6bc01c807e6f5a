package readcmd

import (
	"context"
	"crypto/ed25519"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// sorter is the pickup.Store of one fetch. It saves all mail, and decides which of it stays at the relay.
type sorter struct {
	store   *inbox.Store
	keepAll bool
	// isBasic is nil unless the mailbox is a wallet's. isNew says that the inbox did not have the envelope.
	isBasic func(e inbox.Entry, envelope string, isNew bool) bool

	after     string // the relay's id of the last message that stays
	removed   int    // messages that may be acknowledged
	forWallet int    // new messages that stay for the wallet
}

func (c collector) newSorter(ctx context.Context, store *inbox.Store, after string) *sorter {
	s := &sorter{store: store, keepAll: c.read.Keep || c.read.Archive, after: after}
	if !s.keepAll && isOfWallet(c.owner) {
		s.isBasic = c.basicTest(ctx)
	}
	return s
}

// Save implements pickup.Store.
func (s *sorter) Save(m client.Message) error {
	e, isNew, err := s.store.Add(m)
	if err != nil {
		return err
	}
	if !s.keepAll && (s.isBasic == nil || s.isBasic(e, m.Envelope, isNew)) {
		s.removed++
		return nil
	}
	if isNew && !s.keepAll {
		s.forWallet++
	}
	s.after = m.ID
	return pickup.ErrLeave
}

// Sync implements pickup.Store.
func (s *sorter) Sync() error { return s.store.Sync() }

// maxLookedUp is how many senders one fetch keeps in memory.
const maxLookedUp = 100

// basicTest returns a sorter.isBasic. It looks up senders only for new envelopes: others come again with each read, and
// their failed lookups would use up the time of the new ones.
func (c collector) basicTest(ctx context.Context) func(inbox.Entry, string, bool) bool {
	d := c.read.displayWithoutContacts(ctx, c)
	d.refresh()
	lookUp := d.opener.Lookup
	lookedUp := map[did.ID]did.Party{}
	return func(e inbox.Entry, envelope string, isNew bool) bool {
		d.opener.Lookup = func(id did.ID) (did.Party, error) {
			if party, ok := lookedUp[id]; ok {
				return party, nil
			}
			if !isNew {
				return did.Party{}, letter.ErrNotLookedUp
			}
			party, err := lookUp(id)
			if err == nil && len(lookedUp) < maxLookedUp {
				lookedUp[id] = party
			}
			return party, err
		}
		return d.opener.IsBasic(e, []byte(envelope))
	}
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
