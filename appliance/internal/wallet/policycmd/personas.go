package policycmd

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// as returns the account of a persona of the same owner, or with "" the owner's own.
func (a account) as(persona string) account {
	a.persona = persona
	return a
}

// rulesFor returns the account's rules for the wishes of its owner. Those of a persona include the main policy.
func (a account) rulesFor(ctx context.Context, own simple.Delivery) ([]policy.Rule, error) {
	if a.persona == "" || !accepts(own) {
		return own.Rules(), nil
	}
	if isRegistered, err := a.isRegistered(ctx); isRegistered || err != nil {
		return own.Rules(), err
	}
	main, err := a.as("").policy(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading your main policy: %w", err)
	}
	in := inheritanceOf(main.Policy)
	if !in.isWholeFor(own) {
		return nil, errors.New(`your main policy was written by hand, and the mail of this persona would miss part of it. Write the persona's policy as a file too, and run "holdmail policy set" with it`)
	}
	rules, err := in.rulesFor(own)
	if err != nil {
		return nil, fmt.Errorf("the persona %s %w", a.persona, err)
	}
	return rules, nil
}

// isRegistered reports whether the account's persona is registered for OpenPayload. Its policy is then for the mail of other
// recipients too, and inherits nothing.
func (a account) isRegistered(ctx context.Context) (bool, error) {
	ceilings, err := a.relay.PolicyCeilings(ctx, a.owner.DID(), a.persona, a.owner)
	if isUnknownCall(err) {
		return false, nil
	}
	return ceilings.Persona.Operator != "", policyError(cli.Interrupted(ctx, err))
}

// update is a new record for a persona that follows the main policy.
type update struct {
	persona string
	record  client.PolicyRecord // with the revision of the last change
}

// updatesFor returns what brings the personas in step with a new main policy, which may be nil.
func (a account) updatesFor(ctx context.Context, main *policy.Policy) (updates []update, err error) {
	report, err := a.relay.PolicyReport(ctx, a.owner)
	if err != nil && !isUnknownCall(err) {
		return nil, fmt.Errorf("listing your personas: %w", policyError(cli.Interrupted(ctx, err)))
	}
	in := inheritanceOf(main)
	for _, name := range personasIn(report) {
		r, err := a.as(name).policy(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading the policy of the persona %s: %w", name, err)
		}
		own, follows := ownWishes(r.Policy)
		if !follows {
			continue
		}
		rules, err := in.rulesFor(own)
		if err != nil {
			return nil, fmt.Errorf("the persona %s %w: to drop its own rules, run this with its other flags: holdmail policy none --persona %[1]s", name, err)
		}
		if !reflect.DeepEqual(rules, r.Policy.Rules) {
			r.Policy.Rules = rules
			updates = append(updates, update{name, r})
		}
	}
	return updates, nil
}

// apply makes an update, unless the persona has been registered since its last change.
func (a account) apply(ctx context.Context, u update) error {
	a = a.as(u.persona)
	isRegistered, err := a.isRegistered(ctx)
	if err == nil && !isRegistered {
		err = a.store(ctx, u.record)
	}
	if err != nil {
		return fmt.Errorf("your main policy is set, but the persona %s gets the change only when you repeat this command: %w", u.persona, err)
	}
	return nil
}

// isInStep reports whether the policy of a persona includes all of the main policy. Both may be nil. One that forwards its
// mail has only the refusals.
func isInStep(persona, main *policy.Policy) bool {
	own, follows := ownWishes(persona)
	in := inheritanceOf(main)
	rules, err := in.rulesFor(own)
	isLeftOut := own.Forward != nil && (accepts(in.delivery) || in.lacksDelivery)
	return follows && err == nil && in.isWholeFor(own) && !isLeftOut && reflect.DeepEqual(rules, persona.Rules)
}

// tellOfReplaced says where the rules of a persona replace those of the main policy, without including them. p is the
// account's policy, and may be nil. report is called only if it is needed.
func (a account) tellOfReplaced(ctx context.Context, p *policy.Policy, report func() (status.Routes, error)) {
	if !hasRules(p) {
		return
	}
	if a.persona != "" {
		a.tellOfMainPolicy(ctx, p)
		return
	}
	r, _ := report() // the policy stands without it
	names := slices.DeleteFunc(personasIn(r), func(name string) bool {
		persona, _ := a.as(name).policy(ctx)
		return isInStep(persona.Policy, p)
	})
	if len(names) > 0 {
		cli.Tell("the rules of these personas replace this policy for the mail that they accept: %s; to see or change them, add --persona NAME", strings.Join(names, ", "))
	}
}

// tellOfMainPolicy says that a persona's policy replaces the main policy for the mail that it accepts, if it does.
func (a account) tellOfMainPolicy(ctx context.Context, p *policy.Policy) {
	if !slices.ContainsFunc(p.Rules, func(r policy.Rule) bool { return !isRefusal(r) }) {
		return
	}
	main, _ := a.as("").policy(ctx) // the persona's policy stands without it
	if hasRules(main.Policy) && !isInStep(p, main.Policy) {
		cli.Tell("these rules replace your main policy for the mail that they accept")
	}
}

func hasRules(p *policy.Policy) bool { return p != nil && len(p.Rules) > 0 }

// personasIn returns the personas that have a rule that accepts mail.
func personasIn(r status.Routes) []string {
	return personaNames(slices.Concat(r.Staying, r.Forwarding))
}

// personaNames returns the valid names among those from a relay, sorted and each once. Any other text could add to a command.
func personaNames(reported []string) (names []string) {
	for _, name := range reported {
		if name, err := policy.ParsePersona(name); err == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
