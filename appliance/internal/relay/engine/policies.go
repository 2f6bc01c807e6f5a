package engine

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// Policies reads delivery policies. A damaged record reads as one that cannot be parsed, so that it stops neither its own
// mail nor the mail of other recipients, and both kinds of damage have one treatment. The store reports the damage itself.
type Policies struct{ admission.PolicyStore }

// ReadPolicies implements admission.PolicyStore.
func (p Policies) ReadPolicies(ctx context.Context, read storage.PolicyRead, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	records, err := p.PolicyStore.ReadPolicies(ctx, read, scopes...)
	switch {
	case !errors.Is(err, storage.ErrDamaged):
		return records, err
	case len(scopes) == 1: // a change of any revision replaces it
		return []storage.PolicyRecord{{Revision: 1, Document: []byte(`"damaged in the store"`)}}, nil
	}
	records = nil
	for _, scope := range scopes {
		one, err := p.ReadPolicies(ctx, read, scope)
		if err != nil {
			return nil, err
		}
		records = append(records, one...)
	}
	return records, nil
}

// checkPolicy returns an error if a stored policy is damaged. One that is only too large is not: an earlier release may
// have accepted it, and its backups must restore.
func checkPolicy(document []byte) error {
	_, err := policy.ParseRecord(document)
	if wrong, ok := errors.AsType[*policy.Error](err); err != nil && (!ok || wrong.Code != policy.CodeComplex) {
		return errors.New("it is not a valid policy") // err may quote a DID
	}
	return nil
}
