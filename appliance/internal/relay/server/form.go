package server

import (
	"context"
	"iter"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/invitation"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/readers"
	"github.com/holdmail/holdmail/storage"
)

// form returns the handler that offers a form to the visitors of an invitation link, or nil if the form is off.
func (a *Appliance) form() api.Handler {
	if a.config.NoForm {
		return nil
	}
	return a.newForm().Serve
}

func (a *Appliance) newForm() invitation.Form {
	return invitation.Form{
		Owners:      a.owners,
		UploadLimit: a.config.UploadLimit,
		Room:        engine.SenderRoom(a.config, true),
		Lifetime:    a.lifetimeFor,
		Policies:    a.policiesOf,

		TakesRawParts: a.readers().TakesRawParts,
	}
}

func (a *Appliance) readers() readers.Book {
	book := readers.Book{Rows: a.stores.Rows, IsOnLoopback: invitation.IsOnLoopback}
	if a.owners != nil {
		book.Lists = a.owners.Names
	}
	return book
}

func (a *Appliance) isListed(owner did.ID) bool { return a.owners != nil && a.owners.Names(owner) }

// roomOfSender returns a function for the bytes that one sender may leave in the mailbox of an owner.
func (a *Appliance) roomOfSender() func(owner did.ID) int64 {
	listed, unlisted := engine.SenderRoom(a.config, true), engine.SenderRoom(a.config, false)
	return func(owner did.ID) int64 {
		if a.isListed(owner) {
			return listed
		}
		return unlisted
	}
}

// lifetimeFor returns how long this relay keeps the DIDComm mail of an owner, unless a policy shortens that.
func (a *Appliance) lifetimeFor(owner did.ID) time.Duration {
	if a.config.OwnerTTL != 0 && a.isListed(owner) {
		return a.config.OwnerTTL
	}
	return a.config.MessageTTL
}

// policiesOf yields what an owner has set for itself and for its personas. The request pays for large records.
func (a *Appliance) policiesOf(ctx context.Context, owner did.ID) iter.Seq2[storage.PolicyRecord, error] {
	reader := a.policyReader(false)
	reader.Store = byOwner{reader.Store, a.stores.Mailbox}
	return func(yield func(storage.PolicyRecord, error) bool) {
		own, err := reader.Policies(ctx, storage.PolicyScope{Recipient: string(owner)})
		if err != nil {
			yield(storage.PolicyRecord{}, err)
			return
		}
		if yield(own[0], nil) {
			reader.Personas(ctx, string(owner))(yield)
		}
	}
}

// byOwner makes an admission.PolicyReader list the personas of an owner, in place of the personas with a name.
type byOwner struct {
	admission.PolicyStore
	store engine.MailStore
}

// Personas yields what an owner has set for its personas.
func (s byOwner) Personas(ctx context.Context, owner string) iter.Seq2[storage.PolicyRecord, error] {
	return s.store.PersonasOf(ctx, owner)
}
