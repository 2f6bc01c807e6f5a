package policycmd

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/policy"
)

// A relay applies one rule to a message, so a persona that accepts mail must repeat the main policy. The ids in the persona's
// policy tell what it has inherited from what is its own, on any computer of the owner.
const (
	deliverID       = "deliver"              // of the last rule that package simple writes
	followingID     = "deliver-with-main"    // of the last rule, if the commands keep the policy in step
	inheritedPrefix = "main-"                // of an inherited refusal, archive or forward
	mailboxFormat   = "mailbox-with-main-%d" // of the step whose last targets are so many inherited copies
)

// maxRules is how many rules a policy may have.
const maxRules = 32

// inheritance is what personas take from a main policy.
type inheritance struct {
	refusals []policy.Rule
	delivery simple.Delivery // without Refuse

	// A policy that was written by hand may have more than a persona can take.
	lacksRefusals, lacksDelivery bool
}

// inheritanceOf returns what personas take from a main policy, which may be nil.
func inheritanceOf(main *policy.Policy) (in inheritance) {
	if main == nil {
		return in
	}
	accepting := slices.DeleteFunc(slices.Clone(main.Rules), isRefusal)
	for i, r := range main.Rules {
		isException := func(other policy.Rule) bool {
			isEarlier := slices.ContainsFunc(main.Rules[:i], func(e policy.Rule) bool { return e.ID == other.ID })
			return other.Priority > r.Priority || (other.Priority == r.Priority && isEarlier)
		}
		switch {
		case !isRefusal(r):
		case slices.ContainsFunc(accepting, isException):
			in.lacksRefusals = true
		default:
			in.refusals = append(in.refusals, r)
		}
	}
	in.delivery, in.lacksDelivery = deliveryOf(accepting)
	return in
}

func isRefusal(r policy.Rule) bool { return r.Action.Type == policy.Reject }

// deliveryOf returns what the commands can express of the rules that accept mail, and whether the rules do more.
func deliveryOf(accepting []policy.Rule) (d simple.Delivery, doMore bool) {
	for _, r := range accepting {
		if r.Action.Type == policy.BaseDIDDelivery && r.Constraints == nil {
			continue
		}
		plan, isSimple := wishesIn(r.Action)
		if len(r.Conditions) == 0 {
			d = plan
		}
		doMore = doMore || !isSimple || len(accepting) > 1 || len(r.Conditions) > 0 || r.Constraints != nil
	}
	return d, doMore
}

// wishesIn returns the archive, copies and forward of a plan, and whether that is all that the plan does.
func wishesIn(plan policy.Action) (d simple.Delivery, isAll bool) {
	if d, ok := simple.Of([]policy.Rule{{ID: deliverID, Action: plan}}); ok {
		return d, true
	}
	isHere := func(t policy.Target) bool { return t.ServiceDID == policy.Here }
	isAll = !slices.ContainsFunc(plan.Transitions, func(t policy.Transition) bool { return t.Trigger != policy.Always })
	hasMailbox := false
	for _, s := range plan.Steps {
		switch {
		case s.Type == policy.Archive && len(s.Targets) == 1 && isHere(s.Targets[0]):
			d.Archive = true
		case s.Type == policy.Store && s.Placement.Desired == len(s.Targets):
			for _, t := range s.Targets {
				t.Priority, t.Weight = 0, 1 // as the commands write a copy
				if isHere(t) {
					hasMailbox = true
				} else if !slices.Contains(d.Copies, t) {
					d.Copies = append(d.Copies, t)
				}
			}
		default:
			isAll = false
		}
	}
	return d, isAll && hasMailbox
}

// isWholeFor reports whether a persona with these wishes of its own gets all that it should of the main policy.
func (in inheritance) isWholeFor(own simple.Delivery) bool {
	return !in.lacksRefusals && (own.Forward != nil || !in.lacksDelivery)
}

// accepts reports whether d has a rule that accepts mail. Otherwise the relay goes on to the main policy by itself.
func accepts(d simple.Delivery) bool { return d.Archive || len(d.Copies) > 0 || d.Forward != nil }

// rulesFor returns the rules of a persona with these wishes of its own. One that forwards its mail inherits only refusals.
func (in inheritance) rulesFor(own simple.Delivery) ([]policy.Rule, error) {
	if !accepts(own) {
		return own.Rules(), nil
	}
	all := own
	if own.Forward == nil {
		isOwn := func(t policy.Target) bool { return slices.Contains(own.Copies, t) }
		all.Copies = slices.Concat(own.Copies, slices.DeleteFunc(slices.Clone(in.delivery.Copies), isOwn))
		all.Archive, all.Forward = own.Archive || in.delivery.Archive, in.delivery.Forward
	}
	rules := all.Rules()
	rules, deliver := rules[:len(own.Refuse)], rules[len(own.Refuse)]
	for _, r := range in.refusals {
		if !slices.ContainsFunc(rules, func(other policy.Rule) bool { return reflect.DeepEqual(other.Conditions, r.Conditions) }) {
			id := fmt.Sprintf("%srefuse-%d", inheritedPrefix, len(rules)-len(own.Refuse)+1)
			rules = append(rules, policy.Rule{ID: id, Priority: deliver.Priority + 1, Conditions: r.Conditions, Action: r.Action})
		}
	}
	deliver.ID = followingID
	markInherited(&deliver.Action, own, all)
	switch rules = append(rules, deliver); {
	case len(all.Copies) > simple.MaxCopies:
		return nil, fmt.Errorf("would have copies at %d other relays with those of your main policy, and the maximum is %d", len(all.Copies), simple.MaxCopies)
	case len(rules) > maxRules:
		return nil, fmt.Errorf("would have %d rules with those of your main policy, and the maximum is %d", len(rules), maxRules)
	}
	return rules, nil
}

// markInherited renames the steps of the plan for all that do more than own says.
func markInherited(plan *policy.Action, own, all simple.Delivery) {
	ids := map[string]string{}
	for i, s := range plan.Steps {
		switch copies := len(all.Copies) - len(own.Copies); {
		case s.Type == policy.Archive && !own.Archive, s.Type == policy.Forward && own.Forward == nil:
			plan.Steps[i].ID = inheritedPrefix + s.ID
		case s.Type == policy.Store && copies > 0:
			plan.Steps[i].ID = fmt.Sprintf(mailboxFormat, copies)
		}
		ids[s.ID] = plan.Steps[i].ID
	}
	plan.Entry = ids[plan.Entry]
	for i, t := range plan.Transitions {
		plan.Transitions[i].From, plan.Transitions[i].To = ids[t.From], ids[t.To]
	}
}

// stopFollowing renames the rule by which a change of the main policy would rewrite p, which may be nil.
func stopFollowing(p *policy.Policy) {
	if !hasRules(p) || slices.ContainsFunc(p.Rules, func(r policy.Rule) bool { return r.ID == deliverID }) {
		return
	}
	if last := &p.Rules[len(p.Rules)-1]; last.ID == followingID {
		last.ID = deliverID
	}
}

// ownWishes returns the argument for which rulesFor has returned the rules of p, which may be nil. If follows is false, p
// has another origin.
func ownWishes(p *policy.Policy) (own simple.Delivery, follows bool) {
	if !hasRules(p) || p.Rules[len(p.Rules)-1].ID != followingID {
		return own, false
	}
	var in inheritance
	var ownRules []policy.Rule
	for _, r := range p.Rules {
		if strings.HasPrefix(r.ID, inheritedPrefix) {
			in.refusals = append(in.refusals, r)
		} else {
			ownRules = append(ownRules, r)
		}
	}
	own, _ = simple.Of(ownRules) // the comparison below decides
	in.delivery = own
	for _, s := range p.Rules[len(p.Rules)-1].Action.Steps {
		var copies int
		switch _, err := fmt.Sscanf(s.ID, mailboxFormat, &copies); {
		case s.ID == inheritedPrefix+"archive":
			own.Archive = false
		case s.ID == inheritedPrefix+"forward":
			own.Forward = nil
		case err == nil && 0 < copies && copies <= len(own.Copies):
			own.Copies = own.Copies[:len(own.Copies)-copies]
		}
	}
	rules, err := in.rulesFor(own)
	return own, err == nil && reflect.DeepEqual(rules, p.Rules)
}
