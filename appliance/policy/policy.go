// Package policy has delivery policies as data: it parses and checks them, chooses the rule for a
// message, merges constraints, and puts targets in order.
//
// It does no I/O, and does not know how a plan is carried out.
//
// This package is a part of the program holdmail. To set a delivery policy, begin with
// [github.com/holdmail/holdmail/appliance/client].
//
// The room policy may import: did, base.
package policy

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
)

// Policy says what happens to the messages for a DID, or for one of its personas. The names of its
// members in JSON follow the OpenPayload contract.
type Policy struct {
	ID         string `json:"policy_id,omitempty"` // derived from the scope
	Scope      Scope  `json:"scope"`
	Revision   uint64 `json:"revision"`                     // not checked here, because the last one decides
	Operator   string `json:"operator_did"`                 // who may change the policy
	TTLSeconds int    `json:"policy_ttl_seconds,omitempty"` // others may keep the policy this long
	Rules      []Rule `json:"ruleset"`
}

// Types of Scope.
const (
	DIDScope     = "DID"
	PersonaScope = "PERSONA"
)

// Scope is what a policy applies to. One of DID and Persona is set.
type Scope struct {
	Type    string `json:"type"`
	DID     string `json:"did,omitempty"`
	Persona string `json:"persona,omitempty"` // it has the form that ParsePersona returns
}

// Rule applies to the messages that match all its conditions.
type Rule struct {
	ID          string       `json:"id"`
	Priority    int          `json:"priority"` // the greatest wins
	Conditions  []Condition  `json:"conditions,omitempty"`
	Action      Action       `json:"action"`
	Constraints *Constraints `json:"constraint_overrides,omitempty"`
}

// Types of Condition.
const (
	TagEquals       = "TagEquals"
	TagPrefix       = "TagPrefix"
	TagAbsent       = "TagAbsent"
	RecipientEquals = "RecipientEquals"
	RecipientIn     = "RecipientIn"
)

// Condition is a test of a message.
type Condition struct {
	Type string   `json:"type"`
	Tag  string   `json:"tag,omitempty"`  // TagEquals and TagPrefix use it
	DID  string   `json:"did,omitempty"`  // RecipientEquals uses it
	DIDs []string `json:"dids,omitempty"` // RecipientIn uses them
}

// Types of Action.
const (
	DeliveryPlan    = "DeliveryPlan/v1"
	Reject          = "Reject/v1"
	BaseDIDDelivery = "BaseDidDelivery/v1" // ordinary delivery
)

// Action is what a rule does with a message.
type Action struct {
	Type        string       `json:"type"`
	ReasonCode  *int         `json:"reason_code,omitempty"` // Reject uses it
	Entry       string       `json:"entry_step,omitempty"`  // DeliveryPlan uses it and the rest
	Steps       []Step       `json:"steps,omitempty"`
	Transitions []Transition `json:"transitions,omitempty"`
}

// Types of Step.
const (
	Store   = "Store"
	Forward = "Forward"
	Archive = "Archive"
)

// Step sends a message to some of its targets.
type Step struct {
	ID        string     `json:"id"`
	Type      string     `json:"type"`
	Targets   []Target   `json:"targets"`
	Placement *Placement `json:"placement,omitempty"` // Store uses it
}

// Target names a service in a DID document.
type Target struct {
	ServiceDID string `json:"service_did"`
	ServiceID  string `json:"service_id"` // it includes the DID, such as "did:web:relay.example#cache"
	Priority   int    `json:"priority"`   // the greatest is first
	Weight     int    `json:"weight"`
}

// Values of Placement.Selection.
const (
	Priority = "Priority"
	Weighted = "Weighted"
)

// Placement says how many targets of a Store step get a copy.
type Placement struct {
	Desired   int    `json:"desired_replicas"`
	Required  int    `json:"required_replicas"`
	Selection string `json:"selection"`
}

// Values of Transition.Trigger and Transition.Mode.
const (
	Success = "Success"
	Failure = "Failure"
	Always  = "Always"

	Next = "Next" // one step follows
	Fork = "Fork" // several steps may follow at the same time
)

// Transition names a step that follows another.
type Transition struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Trigger string `json:"trigger"`
	Mode    string `json:"mode"`
}

// Message is what a policy knows about a message.
type Message struct {
	Recipient string // canonical DID
	Tag       string // "" for none
	Operator  string // DID that sets the policy of the persona, unless the recipient sets it
}

// Here is the DID by which a policy names the relay that carries it out. It is the same on every relay, so
// a policy keeps its meaning when the relay gets another name, and a relay without a public name has it too.
const Here = "did:web:localhost"

// Types of services.
const (
	RelayService   = "OpenPayloadRelayService"
	CacheService   = "OpenPayloadCacheService"
	ArchiveService = "OpenPayloadArchiveService"
	DIDCommService = "DIDCommMessaging" // any agent that takes envelopes has this type
)

// ServiceTypes returns the types of services that a type of step can use, the preferred one first.
func ServiceTypes(step string) []string {
	switch step {
	case Forward:
		return []string{RelayService, DIDCommService}
	case Store:
		return []string{CacheService, DIDCommService}
	case Archive:
		return []string{ArchiveService}
	}
	return nil
}

// OwnTarget returns the service of the relay that carries out the policy, for a type of step.
func OwnTarget(step string) Target {
	ids := map[string]string{Forward: "#relay", Store: "#cache", Archive: "#archive"}
	return Target{ServiceDID: Here, ServiceID: Here + ids[step], Weight: 1}
}

// Describe names the relay of a target for people, by its URL if the DID tells it. It makes no request. The result may
// contain any text.
func (t Target) Describe() string {
	id := did.ID(t.ServiceDID)
	if id == Here {
		return "this relay"
	}
	if u, err := did.WebURL(id); err == nil {
		return strings.TrimSuffix(strings.TrimSuffix(u.String(), "/did.json"), "/.well-known")
	}
	for _, s := range did.PeerServices(id) {
		if string(id)+s.ID == t.ServiceID && len(s.Endpoints) > 0 {
			return s.Endpoints[0]
		}
	}
	if url, _, _ := strings.Cut(t.ServiceID, "#"); strings.Contains(url, "://") { // the service is in a recipient's document
		return url
	}
	return t.ServiceID
}
