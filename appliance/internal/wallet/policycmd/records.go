package policycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/policy"
)

// ceilingsTimeout is how long the explanation of a file waits for a relay, which it can do without.
const ceilingsTimeout = 10 * time.Second

// addressRules is all that decides about the mail for a DID, or for a DID with a persona.
type addressRules struct {
	ofPersona, ofOwner *policy.Record // nil if there is none
	ceilings           policy.Ceilings
	notes              string // say which policies the relay does not show
}

// inFile returns the record in the file, with the relay's ceilings if the relay answers.
func (e policyExplain) inFile(ctx context.Context, reader *identity.Identity, id did.ID, persona string) (r addressRules, err error) {
	file, err := readPolicyFile(e.File)
	if err != nil {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, ceilingsTimeout)
	defer cancel()
	relay, _, err := e.connect(ctx, reader)
	if err == nil {
		r.ceilings, err = relay.PolicyCeilings(ctx, id, cmp.Or(file.persona(), persona), reader)
	}
	if !isPrivate(err, reader, id) {
		warnOfCeilings(err)
	}
	if file.persona() != "" {
		r.ofPersona = file.Record
	} else {
		r.ofOwner = file.Record
	}
	return r, nil
}

// atRelay returns what the relay has for id and, if it is not "", for a persona.
func (e policyExplain) atRelay(ctx context.Context, reader *identity.Identity, id did.ID, persona string) (r addressRules, err error) {
	relay, _, err := e.connect(ctx, reader)
	if err != nil {
		return r, err
	}
	read := func(id did.ID, persona string) (client.PolicyRecord, error) {
		return relay.Policy(ctx, id, persona, reader)
	}
	r.ceilings, err = relay.PolicyCeilings(ctx, id, persona, reader)
	if isUnknownCall(err) {
		err = nil // an older relay
	}
	if err == nil && persona != "" {
		err = r.readPersona(read, id, persona)
	}
	if err == nil {
		err = r.readOwner(read, id)
	}
	if isPrivate(err, reader, id) {
		return r, errors.New("the relay shows this policy only to its owner: use --identity with that owner's file, or --file")
	}
	return r, policyError(cli.Interrupted(ctx, err))
}

// recordReader returns what a relay has for a DID or, if persona is not "", for that persona of it.
type recordReader func(id did.ID, persona string) (client.PolicyRecord, error)

// readPersona sets ofPersona to the record that the relay uses: the operator's record if it contains a policy, or else
// the recipient's record.
func (r *addressRules) readPersona(read recordReader, id did.ID, persona string) error {
	registered := r.ceilings.Persona
	if registered.Operator != "" && !registered.Active {
		return fmt.Errorf("the persona %q has expired, so the message is refused", persona)
	}
	if registered.Operator != "" && registered.Operator != id {
		switch operators, err := read(registered.Operator, persona); {
		case hasStatus(err, http.StatusBadRequest):
			r.notes += fmt.Sprintf("\nThe relay shows the policy of the persona only to its operator, %s. Its rules go before these.\n", terminal.Line(string(registered.Operator)))
		case err != nil:
			return err
		case operators.Policy != nil:
			r.ofPersona = &operators.Record
			return nil
		}
	}
	own, err := read(id, persona)
	if err == nil && own.Revision == 0 && registered.Operator == "" {
		return fmt.Errorf("%s has no persona %q at this relay, so the message is refused", id, persona)
	}
	r.ofPersona = &own.Record
	return err
}

// readOwner sets ofOwner. A closed relay does not show that record to the controller key of a persona.
func (r *addressRules) readOwner(read recordReader, id did.ID) error {
	own, err := read(id, "")
	if r.ceilings.Persona.Operator == id && hasStatus(err, http.StatusUnauthorized) {
		r.notes += "\nThe relay shows the policy of the DID only to its root key. Its rules apply if none of the persona does.\n"
		return nil
	}
	r.ofOwner = &own.Record
	return err
}

// isPrivate reports whether a relay has asked for the proof of id, which reader cannot give. reader may be nil.
func isPrivate(err error, reader *identity.Identity, id did.ID) bool {
	isOwner := reader != nil && reader.DID().Canonical() == id.Canonical()
	return !isOwner && hasStatus(err, http.StatusBadRequest)
}

func hasStatus(err error, status int) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Status == status
}
