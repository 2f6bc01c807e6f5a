package guide

import (
	"context"
	"errors"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/status"
)

// owners asks who gets mail.
func (d *dialogue) owners(ctx context.Context, s state) error {
	d.heading("Who gets mail?")
	d.say("The relay is %s.", status.Access{Open: !s.closed, Owners: s.list.Len()}.Summary())
	if !s.closed {
		d.say("Once closed, it takes new mail only for a list of owners. Anyone can still write to them. Mail that is already waiting stays.")
		var why doubt
		if sign := d.signOfUse(s); sign != "" {
			why = doubt{"others may use this relay: " + sign, "you can list everybody who gets mail here"}
		}
		switch yes, err := d.confirmUnless(ctx, "Close the relay?", why); {
		case err != nil:
			return err
		case !yes:
			return d.addUserAndStayOpen(ctx, s)
		}
		d.closes, d.closesNew = true, why == doubt{}
	}
	if err := d.addUser(ctx, s); err != nil {
		return err
	}
	return d.addOthers(ctx)
}

// signOfUse says why the relay does not count as new, or returns "". A friend's DID leaves no trace at a relay, so any earlier
// address is such a sign.
func (d *dialogue) signOfUse(s state) string {
	before := d.start
	switch {
	case s.isSet("ARCHON_GATEKEEPER_URL") || s.isSet("HOLDMAIL_NODE_URL"): // its users need no address of the relay, and are on no list
		return "it serves an Archon node"
	case s.holdsMail() || before.holdsMail(): // a restart empties a store in memory
		return "it holds mail"
	case before.address() != "" || before.running.Endpoint != "":
		return "it had an address before this run"
	case before.closed || before.isSet("HOLDMAIL_MAILBOXES"):
		return "it has a list of owners"
	case !s.hasCountedMail():
		return "it has not reported how much mail it holds"
	case !d.newPhrase:
		return "this run has not created your identity"
	}
	return ""
}

// addUserAndStayOpen offers to list the user's identity beside *.
func (d *dialogue) addUserAndStayOpen(ctx context.Context, s state) error {
	if !s.isAddressed() && !d.newIdentity || s.list.Names(s.identity.id) {
		return nil
	}
	d.say("An open relay can have a list too. A form for browsers, longer storage and ringing need it. The * keeps the relay open.")
	if yes, err := d.confirm(ctx, "Put your own identity on the list?", d.newIdentity); !yes {
		return err
	}
	return d.step(ctx, "mailbox", "allow", owners.Everyone, string(s.identity.id))
}

// addUser offers to list the user's identity, and the earlier ones to which friends may still write.
func (d *dialogue) addUser(ctx context.Context, s state) error {
	if s.identity.id == "" || s.closed && s.list.Names(s.identity.id) {
		return nil
	}
	if !s.list.Names(s.identity.id) {
		if yes, err := d.confirm(ctx, "Put your own identity on the list?", !s.closed || d.newIdentity); !yes {
			return err
		}
	}
	ids := []string{string(s.identity.id)}
	for _, old := range s.earlier {
		if s.closed || s.list.Names(old.id) || status.KindOf(old.relay()) == status.ThisMachine {
			continue
		}
		d.say("Friends may still write to %s. Only on the list does it get their mail; leave it off if its key may be stolen.", old.file)
		_, noForm := old.id.FormEndpoints()
		mayBeDenied := s.Mailboxes.File != "" && noForm == nil // to end its link
		yes, err := d.confirm(ctx, "List that identity too?", !mayBeDenied)
		if err != nil {
			return err
		}
		if yes {
			ids = append(ids, string(old.id))
		}
	}
	return d.allow(ctx, s, ids...)
}

// addOthers adds each owner with a command of its own, so that a typo costs only one answer.
func (d *dialogue) addOthers(ctx context.Context) error {
	for {
		s, err := d.machine.State(ctx)
		if err != nil {
			return err
		}
		var answer ownerAnswer
		owner, err := d.ask(ctx, "Another owner, as a DID or a contact's name (Enter if there is none):", answer.check)
		if err != nil {
			return err
		}
		if owner == "" {
			if !s.closed {
				d.say("The relay stays open, because you have added nobody. Run this again when you have a DID.")
			}
			return nil
		}
		switch err := d.allow(ctx, s, answer.owner); {
		case errors.Is(err, errFailed):
			d.say("That has failed. Try again, or go on with Enter.")
		case err != nil:
			return err
		}
	}
}

// allow adds owners to the list, and closes the relay if it is open.
func (d *dialogue) allow(ctx context.Context, s state, added ...string) error {
	if s.closed && s.Mailboxes.File != "" {
		return d.step(ctx, append([]string{"mailbox", "allow"}, added...)...)
	}
	return d.step(ctx, "setup", "--close", strings.Join(added, ","))
}
