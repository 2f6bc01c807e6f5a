package policycmd

import (
	"context"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
)

// tellOfReplaced says where the rules of a persona replace those of the main policy. p is the account's policy, and may be
// nil. report is called only if it is needed.
func (a account) tellOfReplaced(ctx context.Context, p *policy.Policy, report func() (status.Routes, error)) {
	if !hasRules(p) {
		return
	}
	if a.persona != "" {
		a.tellOfMainPolicy(ctx, p)
		return
	}
	r, _ := report() // the policy stands without it
	if names := personaNames(slices.Concat(r.Staying, r.Forwarding)); len(names) > 0 {
		cli.Tell("the rules of these personas replace this policy for the mail that they accept: %s; to see or change them, add --persona NAME", strings.Join(names, ", "))
	}
}

// tellOfMainPolicy says that a persona's policy replaces the main policy for the mail that it accepts, if both exist.
func (a account) tellOfMainPolicy(ctx context.Context, p *policy.Policy) {
	if !slices.ContainsFunc(p.Rules, func(r policy.Rule) bool { return r.Action.Type != policy.Reject }) {
		return
	}
	main, _ := a.relay.Policy(ctx, a.owner.DID(), "", a.owner) // the persona's policy stands without it
	if hasRules(main.Policy) {
		cli.Tell("the archive, copies and refusals of your main policy do not apply to the mail that these rules accept; "+
			"if you miss one above, repeat its command with --persona %s", a.persona)
	}
}

func hasRules(p *policy.Policy) bool { return p != nil && len(p.Rules) > 0 }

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
