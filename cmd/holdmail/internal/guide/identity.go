package guide

import (
	"context"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
)

// identity offers the user an identity that contains the relay's address.
func (d *dialogue) identity(ctx context.Context, s state) error {
	if s.isAddressed() || hasOwnDocument(s.identity.id) {
		return nil
	}
	d.heading("Your own address")
	create := command{args: []string{"identity", "new", "--relay", s.address()}, asUser: true}
	question := "Create an identity for you at this relay?"
	switch {
	case s.identityErr != nil:
		d.say("Your identity cannot be read, and stays as it is: %v", s.identityErr)
		return nil
	case s.address() == "":
		d.say("Friends write to a DID, which contains the relay's address. Run this again once you have chosen one.")
		return nil
	case s.identity.id == "":
		d.say("Friends write to a DID, which contains the relay's address. You have none yet.")
	default:
		d.say("Your DID does not contain the relay's address, and a DID cannot be changed.")
		if old := s.identity.relay(); old != "" {
			d.say("It leads senders to %s.", old)
		}
		create.args = append(create.args, "--replace")
		question = "Create a new identity? The old one is kept, with its mail."
	}
	if yes, err := d.confirm(ctx, question, false); !yes {
		return err
	}
	err := d.call(ctx, create)
	d.newIdentity = err == nil
	return err
}

// hasOwnDocument reports whether a DID gets its endpoint from a document that its owner can change.
func hasOwnDocument(id did.ID) bool {
	return id != "" && !strings.HasPrefix(string(id), "did:peer:") && !strings.HasPrefix(string(id), "did:key:")
}
