package policycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
)

// policyCopyTo gives another relay copies.
type policyCopyTo struct {
	policyFlags
	To string `arg:"" name:"relay" did:"" relay:"" help:"URL of the other relay, or a DID that names that relay."`
}

// Run returns once the relay has the new policy, and the identity has the other relay on its list.
func (c policyCopyTo) Run(ctx context.Context) error {
	var own account
	var copy policy.Target
	err := c.edit(ctx, func(a account, d *simple.Delivery) (err error) {
		own = a
		copy, err = c.find(ctx, a, c.To, policy.Store)
		if err != nil || slices.Contains(d.Copies, copy) {
			return err
		}
		if len(d.Copies) == simple.MaxCopies {
			return fmt.Errorf("%d other relays already get copies, which is the maximum: to choose others, run \"holdmail policy none\" and start over", simple.MaxCopies)
		}
		d.Copies = append(d.Copies, copy)
		return nil
	})
	if err == nil {
		c.addRelay(ctx, own, copy)
		c.tellOfRoom()
		c.warnOfShorterLifetime(ctx, own, addressOf(c.To, copy), "the copies at %s expire sooner than your mail")
	}
	return err
}

// policyForwardTo sends mail on to another relay.
type policyForwardTo struct {
	policyFlags
	To string `arg:"" name:"relay" did:"" relay:"" help:"URL of the other relay, or a DID that names that relay."`
}

// Run returns once the relay has the new policy, and the identity has the other relay on its list.
func (f policyForwardTo) Run(ctx context.Context) error {
	var moved account
	var next policy.Target
	err := f.edit(ctx, func(a account, d *simple.Delivery) (err error) {
		next, err = f.find(ctx, a, f.To, policy.Forward)
		d.Forward = &next
		moved = a
		return err
	})
	if err != nil {
		return err
	}
	f.addRelay(ctx, moved, next)
	f.warnOfShorterLifetime(ctx, moved, addressOf(f.To, next), "mail that is forwarded to %s expires sooner than it does here")
	if moved.persona != "" {
		return nil
	}
	return moved.printStaying(ctx, f.To)
}

// policyArchive keeps copies in the archive.
type policyArchive struct{ policyFlags }

// Run returns once the relay has the new policy.
func (p policyArchive) Run(ctx context.Context) error {
	return p.edit(ctx, func(_ account, d *simple.Delivery) error {
		d.Archive = true
		return nil
	})
}

// policyRefuse refuses messages with a tag.
type policyRefuse struct {
	policyFlags
	Tag string `placeholder:"TAG" help:"The tag, exactly as the sender writes it."`
}

func (r policyRefuse) Validate() error {
	if r.Tag == "" {
		return errors.New("want the tag of the messages to refuse, such as --tag ads")
	}
	if err := policy.CheckTag(r.Tag); err != nil {
		return fmt.Errorf("--tag: %w", err)
	}
	return r.policyFlags.Validate()
}

// Run returns once the relay has the new policy.
func (r policyRefuse) Run(ctx context.Context) error {
	return r.edit(ctx, func(_ account, d *simple.Delivery) error {
		if !slices.Contains(d.Refuse, r.Tag) {
			d.Refuse = append(d.Refuse, r.Tag)
		}
		return nil
	})
}

type policyNone struct{ policyFlags }

// Run returns once the relay has no policy. Constraints stay.
func (n policyNone) Run(ctx context.Context) error {
	a, err := n.open(ctx)
	if err != nil {
		return err
	}
	r, err := a.policyToChange(ctx)
	if err != nil {
		return err
	}
	r.Policy = nil
	return a.set(ctx, r)
}

// edit changes the policy at the relay. It refuses to change one that was written by hand.
func (f policyFlags) edit(ctx context.Context, change func(account, *simple.Delivery) error) error {
	a, err := f.open(ctx)
	if err != nil {
		return err
	}
	r, err := a.policyToChange(ctx)
	if err != nil {
		return err
	}
	p := a.emptyPolicy()
	if r.Policy != nil {
		p = *r.Policy
	}
	d, ok := simple.Of(p.Rules)
	if own, follows := ownWishes(&p); follows && a.persona != "" {
		d = own
	} else if !ok {
		return errors.New(`your policy was written by hand, and this command would lose part of it. Save it with "holdmail policy show --json > policy.json", change the file, and run "holdmail policy set policy.json"`)
	}
	if err := change(a, &d); err != nil {
		return err
	}
	if p.Rules, err = a.rulesFor(ctx, d); err != nil {
		return err
	}
	r.Policy = &p
	return a.set(ctx, r)
}

// emptyPolicy returns a policy without rules.
func (a account) emptyPolicy() policy.Policy {
	id := string(a.owner.DID())
	scope := policy.Scope{Type: policy.DIDScope, DID: id}
	if a.persona != "" {
		scope = policy.Scope{Type: policy.PersonaScope, Persona: a.persona}
	}
	return policy.Policy{Scope: scope, Operator: id, TTLSeconds: 60}
}

// find returns the service of another relay for a type of step.
func (f policyFlags) find(ctx context.Context, a account, name, step string) (policy.Target, error) {
	address := name
	typo := spelling.CheckURL(name)
	if strings.HasPrefix(name, "did:") {
		address = "https://relay.invalid"    // not called: the DID says where its document is
		bare, _, _ := strings.Cut(name, "#") // A service has its id after the DID.
		typo = did.ID(bare).CheckForm()
	}
	lookup, err := f.clientFor(a.owner, address)
	if err := cmp.Or(err, typo); err != nil {
		return policy.Target{}, fmt.Errorf("%s: %w", name, err)
	}
	found, err := lookup.Services(ctx, name)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status == http.StatusNotFound && address == name {
		if _, persona := cli.CutPersona(name); persona != "" {
			return policy.Target{}, fmt.Errorf("%s: a policy cannot send mail to a persona: leave out /as/%s", name, persona)
		}
		err = fmt.Errorf("%w. If it is not a holdmail relay, name it by its DID", err)
	}
	if err != nil {
		return policy.Target{}, fmt.Errorf("%s: %w", name, cli.CallError(cli.Interrupted(ctx, err)))
	}
	if a.hasName(ctx, found.DID) {
		return policy.Target{}, fmt.Errorf("%s is the relay that has your mailbox: choose another relay", name)
	}
	target, err := found.Target(step)
	if err != nil {
		return policy.Target{}, fmt.Errorf("%s: %w", name, err)
	}
	if found.ClosedTo(ctx, a.owner) {
		return policy.Target{}, fmt.Errorf("%s keeps no mail for you: unless your key may be stolen, ask its owner to run \"holdmail mailbox allow %s\" there first", name, a.owner.DID())
	}
	return target, nil
}

// hasName reports whether the relay that has the mailbox has this DID.
func (a account) hasName(ctx context.Context, id did.ID) bool {
	if a.relay.Audience == policy.Here {
		return false // it has no DID
	}
	own, err := a.relay.Services(ctx, a.relay.URL())
	return err == nil && own.DID == id
}
