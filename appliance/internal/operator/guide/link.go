package guide

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/status"
)

var (
	showLongLink = command{args: []string{"identity", "show", "--link"}, asUser: true}
	setUp        = command{args: []string{"setup"}}
)

// name offers a short link to a user who has a form.
func (d *dialogue) name(ctx context.Context, s state) error {
	id, example := s.identity.id, s.exampleLink()
	if example == "" {
		return nil
	}
	d.heading("A link that you can say aloud")
	d.say("With a name, your link is %s. Whoever guesses the name can write to you, and learns your DID.", example)
	allow := func(name string) []string { return []string{"mailbox", "allow", string(id), "--name", name} }
	for _, old := range slices.Backward(s.earlier) {
		name := s.deadName(old.id)
		if name == "" {
			continue
		}
		d.say("The short link /to/%s of your earlier identity leads nowhere.", name)
		switch yes, err := d.confirm(ctx, "Move the name "+name+" to your present DID?", d.newIdentity); {
		case err != nil:
			return err
		case yes:
			return d.step(ctx, allow(name)...)
		}
	}
	name, err := d.ask(ctx, "Name for your link, such as ann (Enter skips):", func(answer string) error {
		name, err := owners.ParseName(answer)
		if _, isTaken := s.list.Named(name); isTaken {
			return fmt.Errorf("that name is taken; to move it to your DID, skip this, and run: %s", d.machine.Line(command{args: allow(name)}))
		}
		return err
	})
	if name == "" {
		return err
	}
	return d.step(ctx, allow(name)...)
}

// exampleLink returns the short link that a name would give the user, or "" if the user has a name or lacks a form.
func (s state) exampleLink() string {
	id := s.identity.id
	links, err := server.ShortLinks(s.Config, id, "NAME")
	if err != nil || !s.list.Names(id) || s.list.NameOf(id) != "" {
		return ""
	}
	return links[0]
}

// deadName returns an owner's name if it leads nowhere although the form is on, or else "".
func (s state) deadName(owner did.ID) string {
	name := s.list.NameOf(owner)
	if _, err := server.ShortLinks(s.Config, owner, name); err == nil || s.NoForm {
		return ""
	}
	return name
}

// shortLinks returns nil unless the user has a name that leads to a form.
func (s state) shortLinks() (links []string) {
	if name := s.list.NameOf(s.identity.id); name != "" {
		links, _ = server.ShortLinks(s.Config, s.identity.id, name) // missingForForm has the remedy
	}
	return links
}

// showLink prints the link with which a browser writes to the user, or each thing that its form lacks.
func (d *dialogue) showLink(s state) {
	d.heading("A link for friends to write from a browser")
	if links := s.shortLinks(); links != nil {
		d.showShortLinks(links)
		return
	}
	if missing := d.missingForForm(s); len(missing) > 0 {
		for _, need := range missing {
			d.say("It needs %s", need)
		}
		d.say("Then this prints the link: %s", d.machine.Line(showLongLink))
		return
	}
	d.sayLink(s.identity.id.Invitation(s.endpointInDID()))
	if s.exampleLink() != "" {
		d.say("\nFor a short link, type a name when this asks for one: %s", d.machine.Line(setUp))
	}
}

func (d *dialogue) showShortLinks(links []string) {
	d.sayLink(links[0])
	if len(links) > 1 {
		d.say("\nThat works only if your proxy passes on /to/. This link works in any case, and is in the QR code:\n\n    %s", links[1])
	}
	d.showQR(links[len(links)-1])
	d.say("A wallet needs your DID, or the long link: %s", d.machine.Line(showLongLink))
}

func (d *dialogue) sayLink(link string) {
	if status.KindOf(link) == status.Onion {
		d.say("It opens only in Tor Browser.")
	}
	d.say("\n    %s", link)
}

// missingForForm returns the conditions of the form that do not hold, each with its remedy.
func (d *dialogue) missingForForm(s state) (missing []string) {
	need := func(what string, args ...string) {
		missing = append(missing, what+": "+d.machine.Line(command{args: args}))
	}
	endpoint := cmp.Or(s.endpointInDID(), s.anyAddress().URL)
	kind := status.KindOf(endpoint)
	switch {
	case s.address() == "" || !isSecure(endpoint) && kind != status.ThisMachine:
		need("HTTPS or an onion address for the relay. Choose one, and answer y to the new identity, in", "setup")
	case !s.isAddressed():
		need("an identity that has this relay's address, and is on the list of owners. Answer y to the new identity in", "setup")
	case s.list.Names(s.identity.id), kind == status.ThisMachine && !s.closed:
	case s.closed:
		need("your DID on the list of owners", "mailbox", "allow", string(s.identity.id))
	default:
		need("your DID on the list of owners, where * keeps the relay open", "mailbox", "allow", owners.Everyone, string(s.identity.id))
	}
	if s.NoForm {
		need("the form, which is turned off", "config", "set", "HOLDMAIL_FORM=on")
	}
	return missing
}
