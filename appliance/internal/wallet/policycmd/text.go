package policycmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/policy"
)

// What happens to a message that no rule is about.
const (
	ordinary      = "  store in the mailbox\n"
	restOfPersona = "  as for the DID without a persona\n"
)

// ruleTexts describes rules for people, in the order in which they are tried. rest describes what happens
// to other messages.
func ruleTexts(rules []policy.Rule, rest string) string {
	var b strings.Builder
	sorted := slices.Clone(rules)
	slices.SortStableFunc(sorted, func(a, b policy.Rule) int { return cmp.Compare(b.Priority, a.Priority) })
	for i, r := range sorted {
		fmt.Fprintf(&b, "\n%s (rule %q):\n%s", matchText(r.Conditions, i > 0), r.ID, actionText(r.Action))
	}
	if !slices.ContainsFunc(rules, func(r policy.Rule) bool { return len(r.Conditions) == 0 }) {
		b.WriteString("\n" + matchText(nil, len(rules) > 0) + ":\n" + rest)
	}
	return b.String()
}

// matchText says which messages meet conditions. other means that earlier rules take some.
func matchText(conditions []policy.Condition, other bool) string {
	if len(conditions) == 0 {
		if other {
			return "All other messages"
		}
		return "All messages"
	}
	texts := make([]string, len(conditions))
	for i, c := range conditions {
		texts[i] = conditionText(c)
	}
	return "Messages " + strings.Join(texts, " and ")
}

func conditionText(c policy.Condition) string {
	switch c.Type {
	case policy.TagEquals:
		return fmt.Sprintf("with the tag %s", displayname.Quote(c.Tag))
	case policy.TagPrefix:
		return fmt.Sprintf("with a tag that begins with %s", displayname.Quote(c.Tag))
	case policy.TagAbsent:
		return "without a tag"
	case policy.RecipientEquals:
		return "for " + c.DID
	default: // policy.RecipientIn
		return "for " + strings.Join(c.DIDs, " or ")
	}
}

// actionText describes an action in indented lines.
func actionText(a policy.Action) string {
	switch a.Type {
	case policy.Reject:
		return fmt.Sprintf("  refuse, with the reason code %d\n", *a.ReasonCode)
	case policy.BaseDIDDelivery:
		return ordinary
	}
	var b strings.Builder
	for _, s := range a.Steps {
		fmt.Fprintf(&b, "  %s: %s", s.ID, stepText(s))
		for _, t := range a.Transitions {
			if t.From == s.ID {
				fmt.Fprintf(&b, "    %s %s\n", triggerText(t.Trigger), t.To)
			}
		}
	}
	return b.String()
}

func triggerText(trigger string) string {
	switch trigger {
	case policy.Success:
		return "if that succeeds:"
	case policy.Failure:
		return "if that fails:"
	default:
		return "then:"
	}
}

// stepText describes a step and lists its targets, in the order in which they are tried.
func stepText(s policy.Step) string {
	verb := map[string]string{policy.Store: "store at", policy.Forward: "send on to", policy.Archive: "keep a copy in the archive of"}[s.Type]
	if len(s.Targets) == 1 {
		return verb + " " + placeText(s.Targets[0]) + "\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s\n", verb, choiceText(s))
	weighted := s.Placement != nil && s.Placement.Selection == policy.Weighted
	s.Placement = nil // the order by weight is different for each message
	for _, t := range s.Order("") {
		fmt.Fprintf(&b, "    - %s", placeText(t))
		if weighted {
			fmt.Fprintf(&b, " (priority %d, weight %d)", t.Priority, t.Weight)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// choiceText says which of its targets a step uses.
func choiceText(s policy.Step) string {
	p := s.Placement
	if p == nil {
		return "the first of these that accepts"
	}
	text := fmt.Sprintf("the first %d of these that accept", p.Desired)
	switch {
	case p.Desired == len(s.Targets):
		text = "all of these"
	case p.Selection == policy.Weighted:
		text = fmt.Sprintf("%d of these, by weight for each message", p.Desired)
	}
	if p.Required > 1 {
		text += fmt.Sprintf("; %d must accept", p.Required)
	}
	return text
}

// placeText names the relay of a target, by its URL if the DID tells it.
func placeText(t policy.Target) string {
	return terminal.Line(t.Describe()) // a line feed would begin a false line
}
