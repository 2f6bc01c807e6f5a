package policycmd

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/policy"
)

// limiter is something that has constraints, such as the relay or a rule.
type limiter struct {
	name string
	policy.Constraints
}

// limiters are all that limit a message.
type limiters struct {
	relay  policy.Constraints
	others []limiter // the most specific one is last
}

// limitersOf returns the limiters of the mail for a DID or a persona. The records may be nil.
func limitersOf(c policy.Ceilings, ofPersona, ofOwner *policy.Record) limiters {
	if ofOwner != nil {
		c.Recipient = orNoLimits(ofOwner.Constraints)
	}
	all := limiters{c.Relay, []limiter{{"persona's operator", c.Persona.Constraints}, {"recipient", c.Recipient}}}
	if ofPersona == nil {
		return all
	}
	return all.with(limiter{"persona", orNoLimits(ofPersona.Constraints)})
}

func orNoLimits(c *policy.Constraints) policy.Constraints {
	if c == nil {
		return policy.Constraints{}
	}
	return *c
}

func (l limiters) with(next limiter) limiters {
	return limiters{l.relay, append(slices.Clip(l.others), next)}
}

// limit is one constraint.
type limit struct {
	name, from    string
	value, wanted int64 // wanted is what the most specific limiter or the plan asks for; 0 if none does
}

// An index into the result of limitsIn, and its length.
const (
	replicasLimit = 4
	limitCount    = 5
)

func limitsIn(c policy.Constraints) [limitCount]limit {
	return [...]limit{
		{name: "requested_cache_seconds", value: c.CacheSeconds},
		{name: "max_http_envelope_bytes", value: c.MaxEnvelopeBytes},
		{name: "max_unchunked_message_bytes", value: c.MaxMessageBytes},
		{name: "max_chunk_bytes", value: c.MaxChunkBytes},
		replicasLimit: {name: "max_replicas", value: int64(c.MaxReplicas)},
	}
}

// effective returns the lowest value of each constraint, with the first limiter that has it.
func (l limiters) effective() [limitCount]limit {
	all := limitsIn(policy.Constraints{})
	for _, by := range l.with(limiter{"relay", l.relay}).others {
		// The limit of an envelope also limits its parts.
		implied := policy.Choose(nil, nil, by.Constraints, policy.Message{}).Constraints
		for i, own := range limitsIn(implied) {
			if own.value != 0 && (all[i].value == 0 || own.value < all[i].value) {
				all[i].value, all[i].from = own.value, by.name
			}
		}
	}
	for _, by := range l.others {
		for i, own := range limitsIn(by.Constraints) {
			if own.value != 0 {
				all[i].wanted = own.value
			}
		}
	}
	return all
}

// ofMessage returns the limits of a message to which a rule applies. The rule may be nil. A limit of the relay is among
// them only if it lowers another.
func (l limiters) ofMessage(rule *policy.Rule) []limit {
	all := l.effective()
	if rule != nil {
		all = l.with(limiter{"rule", orNoLimits(rule.Constraints)}).effective()
		replicas := &all[replicasLimit]
		if replicas.value != 0 && desiredBy(rule) > replicas.value {
			replicas.wanted = desiredBy(rule)
		}
	}
	return slices.DeleteFunc(all[:], func(l limit) bool { return l.wanted == 0 })
}

// desiredBy returns the greatest number of replicas that a step of a rule makes.
func desiredBy(rule *policy.Rule) (most int64) {
	for _, s := range rule.Action.Steps {
		if s.Placement != nil {
			most = max(most, int64(s.Placement.Desired))
		}
	}
	return most
}

// ofPolicy returns the limits of all messages, then the limits that are lower than a rule asks for, and
// the overrides of rules without conditions.
func (l limiters) ofPolicy(rules []policy.Rule) []limit {
	common := l.ofMessage(nil)
	all := slices.Clone(common)
	for i := range rules {
		for _, own := range l.ofMessage(&rules[i]) {
			if (own.value < own.wanted || len(rules[i].Conditions) == 0) && !slices.Contains(common, own) {
				own.name += fmt.Sprintf(" in the rule %q", rules[i].ID)
				all = append(all, own)
			}
		}
	}
	return all
}

// limitTexts describes limits for people.
func limitTexts(limits []limit) string {
	if len(limits) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\nLimits:\n")
	for _, l := range limits {
		fmt.Fprintf(&b, "  %s: %d, set by the %s", l.name, l.value, l.from)
		if l.value < l.wanted {
			fmt.Fprintf(&b, ", instead of %d", l.wanted)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// warnOfCeilings says that a command continues without the ceilings, unless err is nil or the relay is too old to have them.
func warnOfCeilings(err error) {
	if err != nil && !isUnknownCall(err) {
		fmt.Fprintf(os.Stderr, "holdmail: the limits may be lower, because the relay did not report its own limits: %v\n", policyError(err))
	}
}
