// Package simple writes the wishes that most owners have for their mail as a delivery policy, and
// recognizes such policies again.
//
// It does not know how a policy gets to a relay.
package simple

import (
	"fmt"
	"reflect"

	"github.com/holdmail/holdmail/appliance/policy"
)

// MaxCopies is how many other relays can get a copy: a policy allows four, with the one here.
const MaxCopies = 3

// reasonCode is what senders of refused messages get. It has no meaning in the contract.
const reasonCode = 403

// Delivery is what an owner wants for its mail. The zero value is ordinary delivery to the mailbox.
type Delivery struct {
	Refuse  []string        // tags of messages to refuse
	Archive bool            // keep a copy in the archive of this relay
	Copies  []policy.Target // relays that get a copy beside the mailbox here; at most MaxCopies
	Forward *policy.Target  // relay that gets the mail instead of the mailbox here, if there are no Copies
}

// Rules returns the rules of a policy that does what d says. Ordinary delivery needs no rules.
func (d Delivery) Rules() (rules []policy.Rule) {
	for i, tag := range d.Refuse {
		reason := reasonCode
		rules = append(rules, policy.Rule{
			ID:         fmt.Sprintf("refuse-%d", i+1),
			Priority:   1,
			Conditions: []policy.Condition{{Type: policy.TagEquals, Tag: tag}},
			Action:     policy.Action{Type: policy.Reject, ReasonCode: &reason},
		})
	}
	if d.Archive || len(d.Copies) > 0 || d.Forward != nil {
		rules = append(rules, policy.Rule{ID: "deliver", Action: d.plan()})
	}
	return rules
}

// plan returns the plan for messages that are not refused. The steps at this relay come first, because
// they take no time.
func (d Delivery) plan() policy.Action {
	p := policy.Action{Type: policy.DeliveryPlan}
	if d.Archive {
		then(&p, policy.Always, policy.Step{ID: "archive", Type: policy.Archive, Targets: []policy.Target{policy.OwnTarget(policy.Archive)}})
	}
	if d.Forward == nil || len(d.Copies) > 0 {
		then(&p, policy.Always, d.mailbox())
	}
	if d.Forward != nil {
		then(&p, policy.Always, policy.Step{ID: "forward", Type: policy.Forward, Targets: []policy.Target{*d.Forward}})
		if len(d.Copies) == 0 {
			then(&p, policy.Failure, d.mailbox())
		}
	}
	return p
}

// then adds a step to a plan, which follows the last one.
func then(p *policy.Action, trigger string, next policy.Step) {
	if len(p.Steps) == 0 {
		p.Entry = next.ID
	} else {
		last := p.Steps[len(p.Steps)-1].ID
		p.Transitions = append(p.Transitions, policy.Transition{From: last, To: next.ID, Trigger: trigger, Mode: policy.Next})
	}
	p.Steps = append(p.Steps, next)
}

// mailbox returns the step that stores a message here and at the relays that get a copy.
func (d Delivery) mailbox() policy.Step {
	here := policy.OwnTarget(policy.Store)
	here.Priority = 1
	return policy.Step{
		ID:        "mailbox",
		Type:      policy.Store,
		Targets:   append([]policy.Target{here}, d.Copies...),
		Placement: &policy.Placement{Desired: 1 + len(d.Copies), Required: 1, Selection: policy.Priority},
	}
}

// Of returns the Delivery that has these rules. It returns false if there is none: then somebody has
// written the rules by hand, and a change of the Delivery would lose a part of them.
func Of(rules []policy.Rule) (d Delivery, ok bool) {
	for _, r := range rules {
		if r.Action.Type == policy.Reject && len(r.Conditions) == 1 {
			d.Refuse = append(d.Refuse, r.Conditions[0].Tag)
		}
		for _, s := range r.Action.Steps {
			d.add(s)
		}
	}
	return d, reflect.DeepEqual(d.Rules(), rules)
}

func (d *Delivery) add(s policy.Step) {
	switch s.Type {
	case policy.Archive:
		d.Archive = true
	case policy.Forward:
		d.Forward = &s.Targets[0]
	case policy.Store:
		d.Copies = append(d.Copies, s.Targets[1:]...)
	}
}
