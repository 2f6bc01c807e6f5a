package wallet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/policy"
)

// maxUnread limits the places that are named for one policy, which may come from a hostile relay.
const maxUnread = MaxRelays

// UnreadPlaces returns where a policy, which may be nil, may leave mail that is at none of the relays. A place is a URL,
// or else the id of a service.
func UnreadPlaces(p *policy.Policy, relays []string) (places []string) {
	if p == nil {
		return nil
	}
	isRead := func(t policy.Target) bool {
		return t.ServiceDID == policy.Here || IsListed(relays, t.Describe())
	}
	for _, rule := range p.Rules {
		if alwaysStoresAt(rule.Action, isRead) {
			continue
		}
		for _, step := range rule.Action.Steps {
			if step.Type == policy.Archive || storesAt(step, isRead) {
				continue
			}
			for _, t := range step.Targets {
				if place := t.Describe(); !isRead(t) && !IsListed(places, place) && len(places) < maxUnread {
					places = append(places, place)
				}
			}
		}
	}
	return places
}

// alwaysStoresAt reports whether a plan stores each message at one of the wanted targets, unless that fails.
func alwaysStoresAt(plan policy.Action, wanted func(policy.Target) bool) bool {
	return slices.ContainsFunc(plan.Steps, func(s policy.Step) bool { return storesAt(s, wanted) && isReached(plan, s.ID, policy.Always) })
}

// isReached reports whether a plan gets from its entry to a step with these triggers alone.
func isReached(plan policy.Action, step string, triggers ...string) bool {
	for range plan.Steps {
		i := slices.IndexFunc(plan.Transitions, func(t policy.Transition) bool { return t.To == step && slices.Contains(triggers, t.Trigger) })
		if i < 0 {
			break
		}
		step = plan.Transitions[i].From
	}
	return step == plan.Entry
}

// storesAt reports whether a step stores each message at one of the wanted targets, unless that fails.
func storesAt(s policy.Step, wanted func(policy.Target) bool) bool {
	if s.Type != policy.Store || s.Placement == nil {
		return false
	}
	return slices.ContainsFunc(s.Targets, func(t policy.Target) bool {
		rivals := 0
		for _, other := range s.Targets {
			if !wanted(other) && other.Priority >= t.Priority {
				rivals++
			}
		}
		return wanted(t) && rivals < s.Placement.Desired
	})
}

// UnreadText names places that are not among the relays of the identity in a file, and one command that adds them all.
func UnreadText(places []string, file string, relays []string) string {
	if len(relays) == 0 {
		local, _ := cli.RelayFlags{}.Address() // it has answered
		relays = []string{local}
	}
	relays = slices.Clone(relays)
	for _, place := range places {
		if !cli.IsHTTP(place) {
			place = "URL"
		}
		relays = append(relays, place)
	}
	advice := "if you have a mailbox there, run"
	if surplus := len(relays) - MaxRelays; surplus == 1 {
		advice = fmt.Sprintf("an identity has at most %d relays, so leave one out of", MaxRelays)
	} else if surplus > 1 {
		advice = fmt.Sprintf("an identity has at most %d relays, so leave %d out of", MaxRelays, surplus)
	}
	return fmt.Sprintf("%s, where read will not look; %s: %s", strings.Join(places, " and "), advice, ListCommand(file, relays))
}

// ListCommand returns the command that sets the relays of the identity in a file.
func ListCommand(file string, relays []string) string {
	var command strings.Builder
	command.WriteString("holdmail identity relays" + FileFlag("--file", file))
	for _, relay := range relays {
		command.WriteString(" " + terminal.ShellWord(relay))
	}
	return command.String()
}

// FileFlag returns a flag that names an identity file, after a space, or "" for the default file.
func FileFlag(flag, file string) string {
	if usual, _ := IdentityFile(""); file == usual || file == "" {
		return ""
	}
	return " " + flag + " " + terminal.ShellWord(file)
}
