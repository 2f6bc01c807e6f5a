package dispatch

import (
	"cmp"
	"slices"

	"github.com/holdmail/holdmail/appliance/policy"
)

// These limit what a sender can make this relay send and keep, whatever a plan says.
const (
	maxRelays  = 4  // one message may reach this many other relays
	maxTried   = 32 // it may be offered to this many
	maxTargets = 64 // once a plan has this many targets, each further step keeps only its first maxRelays
)

// reach is how far a message may still travel. Each relay that sends it on narrows that, so it goes in no circle.
type reach int

const (
	anywhere reach = iota
	copiesOnly
	onlyHere
)

// plan is a delivery plan and how far it has come for one message. It is only data, and its methods
// only change that: they make no requests and read no clock.
//
// A plan that is stored as JSON and read again continues as if nothing had happened. The JSON grows by
// less than storage.NoteGrowth while the plan advances: all states have the same length.
type plan struct {
	Steps   []step   `json:"steps"`
	Targets []target `json:"targets"`
	// AllRoutesFailed means that all routes have failed, so that the message goes into the mailbox here: see lastResorts.
	AllRoutesFailed bool  `json:"returned,omitzero"`
	LowPriority     []int `json:"behind,omitzero"` // lowerPriority adds indexes of Targets
}

// step is a step of a plan. Its targets are indexes of plan.Targets, in the order in which they are tried.
type step struct {
	State    stepState    `json:"state"`
	Targets  []int        `json:"targets"`
	Desired  int          `json:"desired"`  // the step tries to make this many copies
	Required int          `json:"required"` // it succeeds with this many copies
	Next     []transition `json:"next,omitzero"`
	LeftOut  bool         `json:"leftOut,omitzero"` // it is a Forward of a message that may not be forwarded
	Omits    bool         `json:"omits,omitzero"`   // a target that it would try first is beyond the reach of the message
}

// transition leads to another step.
type transition struct {
	Trigger string `json:"trigger"`
	To      int    `json:"to"` // index of plan.Steps
}

type stepState string

const (
	notReached stepState = "-"
	running    stepState = "r"
	succeeded  stepState = "s"
	failed     stepState = "f"
)

// target is a service that can take the message. If several steps name it, it gets the message once.
type target struct {
	service
	State         targetState `json:"state"`
	WaitedSeconds int         `json:"waited,omitzero"` // it has been out of reach for so long
	Reason        string      `json:"reason,omitzero"` // why the last try failed
}

// service is a mailbox, a relay or an archive.
type service struct {
	DID  string `json:"did,omitzero"` // "" for this relay
	ID   string `json:"id,omitzero"`  // "" for this relay
	Type string `json:"type"`         // the type of the step that names it; Store or Archive for this relay
}

// here reports whether s belongs to this relay.
func (s service) here() bool { return s.DID == "" }

// archives reports whether s is an archive, from which no recipient fetches its mail as a rule.
func (s service) archives() bool { return s.Type == policy.Archive }

type targetState string

const (
	notTried    targetState = "-"
	trying      targetState = "t"
	replaced    targetState = "p" // a standby is tried in its place. It may still get the message first
	accepted    targetState = "a"
	refused     targetState = "r" // it is not tried again, unless the message is nowhere else
	unconfirmed targetState = "d" // it counts as refused, but may have the message
	timedOut    targetState = "l" // the plan counts it as failed. It may still get a copy that is missing
	skipped     targetState = "s" // maxRelays or maxTried is reached, or the message expires before the next try
)

// newPlan returns a plan that has not begun. order returns the targets of a step in the order in which
// they are tried, and here reports whether a target is this relay. The plan omits the targets that are
// beyond the reach of the message.
func newPlan(a policy.Action, maxReplicas int, order func(policy.Step) []policy.Target, here func(policy.Target) bool, r reach) *plan {
	p := &plan{Steps: make([]step, len(a.Steps))}
	index := map[string]int{}
	for i, s := range a.Steps {
		index[s.ID] = i
	}
	for i, s := range a.Steps {
		forwards := s.Type == policy.Forward
		ordered, mustStay := order(s), r == onlyHere || r == copiesOnly && forwards
		targets := p.add(s.Type, ordered, here, mustStay)
		p.Steps[i] = step{State: notReached, Targets: targets, Desired: 1, Required: 1, LeftOut: forwards && targets == nil}
		wanted := 1
		if s.Placement != nil {
			p.Steps[i].setCopies(*s.Placement, maxReplicas)
			wanted = min(s.Placement.Desired, cmp.Or(maxReplicas, s.Placement.Desired))
		}
		elsewhere := func(t policy.Target) bool { return !here(t) }
		p.Steps[i].Omits = mustStay && slices.ContainsFunc(ordered[:min(wanted, len(ordered))], elsewhere)
	}
	for _, t := range a.Transitions {
		from := &p.Steps[index[t.From]]
		from.Next = append(from.Next, transition{t.Trigger, index[t.To]})
	}
	p.Steps[index[a.Entry]].State = running
	return p
}

// add returns the indexes of the targets of a step. With mustStay, it leaves out other relays.
func (p *plan) add(stepType string, targets []policy.Target, here func(policy.Target) bool, mustStay bool) (indexes []int) {
	elsewhere := 0
	for _, t := range targets {
		s := service{DID: t.ServiceDID, ID: t.ServiceID, Type: stepType}
		if here(t) {
			s = placeFor(stepType)
		} else {
			elsewhere++
			if mustStay || elsewhere > maxRelays && len(p.Targets) >= maxTargets {
				continue
			}
		}
		if i := p.find(s); !slices.Contains(indexes, i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

var (
	mailboxHere = service{Type: policy.Store}
	archiveHere = service{Type: policy.Archive}
)

// placeFor returns where this relay stores an envelope for a type of step.
func placeFor(stepType string) service {
	if stepType == policy.Archive {
		return archiveHere
	}
	return mailboxHere
}

// find returns the index of the target for s, which it adds if necessary.
func (p *plan) find(s service) int {
	same := func(t target) bool { return t.DID == s.DID && t.ID == s.ID && t.archives() == s.archives() }
	if i := slices.IndexFunc(p.Targets, same); i >= 0 {
		return i
	}
	p.Targets = append(p.Targets, target{service: s, State: notTried})
	return len(p.Targets) - 1
}

// setCopies sets how many copies a Store step makes, and how many of them it needs.
func (s *step) setCopies(p policy.Placement, maxReplicas int) {
	s.Desired = min(p.Desired, len(s.Targets))
	if maxReplicas > 0 {
		s.Desired = min(s.Desired, maxReplicas)
	}
	s.Desired = max(s.Desired, 1)
	s.Required = min(p.Required, s.Desired)
}

// relays returns how many other relays may get the message.
func (p *plan) relays() int {
	elsewhere := 0
	for _, t := range p.Targets {
		if !t.here() {
			elsewhere++
		}
	}
	return min(elsewhere, maxRelays)
}

// has reports whether s has accepted the message.
func (p *plan) has(s service) bool {
	return slices.ContainsFunc(p.Targets, func(t target) bool { return t.service == s && t.State == accepted })
}

// stored reports whether any target has accepted the message.
func (p *plan) stored() bool {
	return slices.ContainsFunc(p.Targets, func(t target) bool { return t.State == accepted })
}

// storedElsewhere reports whether another relay has accepted the message for its mailbox.
func (p *plan) storedElsewhere() bool {
	return slices.ContainsFunc(p.Targets, func(t target) bool { return t.State == accepted && !t.here() && !t.archives() })
}

// routes reports whether the plan has reached a step that is to bring the message into a mailbox.
func (p *plan) routes() bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.State != notReached && p.isRoute(s) })
}

// isRoute reports whether s is to bring the message into a mailbox.
func (p *plan) isRoute(s step) bool {
	return len(s.Targets) == 0 || !p.Targets[s.Targets[0]].archives()
}

// leftOut reports whether the plan has reached a Forward that it must not take.
func (p *plan) leftOut() bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.LeftOut && s.State != notReached })
}

// omits reports whether the plan has reached a step that it cannot take as its owner wrote it.
func (p *plan) omits() bool {
	return slices.ContainsFunc(p.Steps, func(s step) bool { return s.Omits && s.State != notReached })
}

// isActive reports whether s may still make copies.
func (s *step) isActive() bool { return s.State == running || s.State == succeeded }

// arrived reports whether the message is where its recipient looks for it. An archive is enough only if the plan has
// asked for nothing else.
func (p *plan) arrived() bool {
	return p.has(mailboxHere) || !p.leftOut() && (p.storedElsewhere() || p.stored() && !p.routes())
}

// isValid reports whether all indexes in p are valid. A damaged note must not stop the relay.
func (p *plan) isValid() bool {
	for _, s := range p.Steps {
		outside := func(target int) bool { return target < 0 || target >= len(p.Targets) }
		missing := func(t transition) bool { return t.To < 0 || t.To >= len(p.Steps) }
		if slices.ContainsFunc(s.Targets, outside) || slices.ContainsFunc(s.Next, missing) {
			return false
		}
	}
	return true
}

// failureReasons says why targets of a plan have failed, the last reason first. It omits reasons that would
// make the note of the returned envelope longer than the plan: at the cap of the store, a longer note
// would have no space.
func (p *plan) failureReasons() (reasons string) {
	if p.leftOut() {
		return reasonLeftOut
	}
	elsewhere := slices.ContainsFunc(p.Targets, func(t target) bool { return !t.here() && t.Reason != "" })
	for _, t := range slices.Backward(p.Targets) {
		switch {
		case t.Reason == "", elsewhere && t.service == mailboxHere: // a full mailbox does not explain why the message is there
		case reasons == "":
			reasons = t.Reason
		case len(reasons)+len(t.Reason)+2 <= maxReasonBytes:
			reasons += "; " + t.Reason
		}
	}
	return reasons
}
