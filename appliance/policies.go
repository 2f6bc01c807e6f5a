package appliance

import (
	"context"
	"iter"

	"github.com/holdmail/holdmail/appliance/admission"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage"
)

// policyCaps limit the delivery policies of all recipients. A stranger's source has an eighth, which holds the
// largest policy, and there are at most 16,384 records.
func policyCaps() storage.PolicyCaps {
	return storage.PolicyCaps{Bytes: 16 << 20, Reserve: 4 << 20, SourceBytes: 4 << 20, SourceReserve: 2 << 20, MinBytes: 1 << 10}
}

// policyStore is the store as requests use it: they pay for the policies that they read, and owners on the
// list have a reserve.
type policyStore struct {
	mailStore
	reader admission.PolicyReader
	owners ownerList // nil without a list
}

// policiesForClients returns the store for the calls that set and show policies.
func (a *Appliance) policiesForClients() policyStore {
	reader := admission.PolicyReader{Store: a.stores.mailbox, LookupMemory: memoryPerSource(a.config)}
	return policyStore{a.stores.mailbox, reader, a.owners}
}

// policiesForMail returns the store for deciding about messages, which keeps their policies from being evicted.
func (a *Appliance) policiesForMail() policyStore {
	s := a.policiesForClients()
	s.reader.ForMail = true
	return s
}

// Policies returns the record of each scope.
func (s policyStore) Policies(ctx context.Context, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	return s.reader.Policies(ctx, scopes...)
}

// Personas yields what each owner has set for its persona of this name.
func (s policyStore) Personas(ctx context.Context, name string) iter.Seq2[storage.PolicyRecord, error] {
	return s.reader.Personas(ctx, name)
}

// SetPolicy replaces what is set for a scope.
func (s policyStore) SetPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error {
	if s.owners != nil && s.owners.Names(did.ID(scope.Recipient)) {
		return s.SetListedPolicy(ctx, scope, r, from)
	}
	return s.mailStore.SetPolicy(ctx, scope, r, from)
}
