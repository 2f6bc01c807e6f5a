package relay

import (
	"context"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Owners tells the calls for policies what the directory knows about the owner of one.
type Owners struct{ Directory *directory.Directory }

// Registration returns the registration that applies to a persona of an owner, where "" means any owner. It is zero
// if the persona is not registered. The personas of an owner whose DID is of another method than the directory's are
// its own.
func (o Owners) Registration(ctx context.Context, persona string, owner did.ID) (policy.Registration, error) {
	if owner != "" && owner.Method() != directory.Method {
		return policy.Registration{}, nil
	}
	return o.Directory.Registration(ctx, persona)
}

// OperatorOf returns the operator in the result of Registration.
func (o Owners) OperatorOf(ctx context.Context, persona string, owner did.ID) (did.ID, error) {
	r, err := o.Registration(ctx, persona, owner)
	return r.Operator, err
}

// Boxes returns the names under which the parcels of an owner are kept.
func (o Owners) Boxes(ctx context.Context, owner did.ID) ([]string, error) {
	switch r, err := o.Directory.Find(ctx, string(owner)); {
	case openpayload.CodeOf(err) == openpayload.DIDNotFound:
		return nil, nil
	case err != nil:
		return nil, err
	default:
		return []string{r.Box}, nil
	}
}
