package relay

import (
	"context"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/openpayload"
	"github.com/holdmail/holdmail/appliance/openpayload/directory"
)

// Owners tells the calls for policies what the directory knows about the owner of one.
type Owners struct{ Directory *directory.Directory }

// OperatorOf returns the operator of a persona, or "" if it is not registered. The personas of an owner whose DID is of
// another method than the directory's are its own.
func (o Owners) OperatorOf(ctx context.Context, persona string, owner did.ID) (did.ID, error) {
	if owner != "" && owner.Method() != directory.Method {
		return "", nil
	}
	p, err := o.Directory.Persona(ctx, persona)
	if openpayload.CodeOf(err) == openpayload.PersonaNotFound {
		return "", nil
	}
	return did.ID(p.Operator), err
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
