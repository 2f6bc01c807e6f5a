package guide

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/status"
)

const whatIsADID = "Friends write to your DID, which is like an e-mail address, and contains the relay's address."

// identity offers the user an identity that contains the relay's address.
func (d *dialogue) identity(ctx context.Context, s state) error {
	if !s.lacksIdentity() {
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
		d.say(whatIsADID)
		d.say("The relay has no address yet, so run this set-up again once you have chosen one.")
		d.say("If you had an identity before, recover it with its phrase: holdmail identity import --relay URL")
		return nil
	case s.identity.id == "":
		d.say(whatIsADID)
		d.say("An identity is a DID with the keys that open its mail.")
	default:
		d.say("Your DID leads senders to %s, and cannot be changed.", cmp.Or(s.identity.relay(), "no relay"))
		if name := s.deadName(s.identity.id); name != "" {
			d.say("Your short link /to/%s is dead: it leads nowhere until the relay has that address again, or a new identity gets the name.", name)
		}
		create.args = append(create.args, "--replace")
		question = "Create a new identity? The old one is kept, with its mail."
	}
	d.say("(If you have lost an identity at this relay, answer r to recover it.")
	d.say("If it had a fallback, answer n, and run the line kept with its phrase.)")
	usual, choices := "y", " [Y/n/r]"
	if d.explain(d.doubtAboutIdentity(s)) {
		usual, choices = "n", " [y/N/r]"
	}
	answer, err := d.ask(ctx, question+choices, func(answer string) error {
		if !slices.Contains([]string{"r", "recover", "y", "yes", "n", "no"}, strings.ToLower(answer)) {
			return errors.New("answer y or n, or r to recover an identity")
		}
		return nil
	})
	if err != nil {
		return err
	}
	switch cmp.Or(strings.ToLower(answer), usual) {
	case "r", "recover":
		err = d.call(ctx, command{args: []string{"identity", "import", "--relay", s.address()}, asUser: true})
		d.newIdentity = err == nil
	case "y", "yes":
		err = d.call(ctx, create)
		d.newIdentity = err == nil
		d.newPhrase = err == nil
	}
	return err
}

// doubtAboutIdentity lets Enter accept if this run has given the relay its first address with a form, and friends cannot
// reach the user yet. If the relay had such an address before, a missing identity may wait to be recovered.
func (d *dialogue) doubtAboutIdentity(s state) doubt {
	mayWork := func(endpoint string) bool {
		return status.KindOf(endpoint) != status.ThisMachine && !s.hasGivenUp(endpoint, d.start)
	}
	endpoints := wallet.EndpointsIn(s.identity.id)
	hasNoRelay := s.identity.id != "" && len(endpoints) == 0
	switch {
	case !isSecure(s.address()):
		return doubt{"friends elsewhere cannot reach this address", "you only want mail within your own network"}
	case hasNoRelay || slices.ContainsFunc(endpoints, mayWork):
		return doubt{"your present DID may be in use", "you want a link and mail at " + s.address()}
	case isSecure(d.start.address()):
		return doubt{"the relay had an address before this run", s.address() + " is right, and you have no identity there to recover"}
	}
	return doubt{}
}

// lacksIdentity reports whether the user needs another DID to get mail at this relay.
func (s state) lacksIdentity() bool { return !s.isAddressed() && !hasOwnDocument(s.identity.id) }

// hasOwnDocument reports whether a DID gets its endpoint from a document that its owner can change.
func hasOwnDocument(id did.ID) bool {
	return id != "" && !strings.HasPrefix(string(id), "did:peer:") && !strings.HasPrefix(string(id), "did:key:")
}
