package policycmd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// policyShow prints the policy of an identity.
type policyShow struct {
	policyFlags
	JSON bool `name:"json" help:"Print the policy as JSON, in the form that \"holdmail policy set\" reads."`
}

// Run prints what happens to mail. It then warns of losses, and of rules that hide mail from read.
func (s policyShow) Run(ctx context.Context) error {
	a, err := s.open(ctx)
	if err != nil {
		return err
	}
	r, err := a.policy(ctx)
	if err != nil {
		return err
	}
	defer warnOfArchiveOnly(r.Policy)
	if persona := s.impliedPersona(a); persona != "" {
		first, _ := a.relay.Policy(ctx, a.owner.DID(), persona, a.owner) // the main policy stands without it
		defer warnOfArchiveOnly(first.Policy)
	}
	var losses status.Losses
	a.relay = a.relay.WithLosses(func(l status.Losses) { losses = l })
	defer func() { wallet.WarnOfLosses("this relay", losses) }()
	report := a.reporter(ctx)
	defer a.tellOfReplaced(ctx, r.Policy, report)
	if !s.JSON {
		if err := a.print(ctx, r); err != nil {
			return err
		}
		return printReport(report())
	}
	_, _ = report() // for the losses: the policy stands without them
	encoder := json.NewEncoder(terminal.JSON(os.Stdout))
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(r.Record)
}

// print prints what r does with the mail of the account.
func (a account) print(ctx context.Context, r client.PolicyRecord) error {
	whose := string(a.owner.DID())
	if a.persona != "" {
		whose += "@" + a.persona
	}
	ceilings, err := a.relay.PolicyCeilings(ctx, a.owner.DID(), a.persona, a.owner)
	warnOfCeilings(err)
	if r.Revision == 0 && a.persona != "" && ceilings.Persona.Operator == "" {
		_, err := fmt.Printf("Mail for %s is refused, because this persona does not exist.\nTo make it, run \"holdmail policy none --persona %s\".\n", whose, a.persona)
		return err
	}
	if _, err := fmt.Printf("Mail for %s at %s:\n", whose, a.address); err != nil {
		return err
	}
	return printSafely(a.registrationText(ceilings.Persona) + recordText(&r.Record, a.persona != "", ceilings))
}

// registrationText says why the account's policy for a registered persona may have no effect. It returns "" otherwise.
func (a account) registrationText(r policy.Registration) string {
	switch {
	case r.Operator == "":
	case !r.Active:
		return "\nThis persona has expired. Its mail is refused until its operator renews it.\n"
	case r.Operator != a.owner.DID():
		return fmt.Sprintf("\nThe operator of this persona is %s. If it has set a policy, that takes the place of this one:\n"+
			"see \"holdmail policy explain --persona %s\".\n", terminal.Line(string(r.Operator)), a.persona)
	}
	return ""
}

// recordText describes what r does with mail for a DID, or for a persona.
func recordText(r *policy.Record, ofPersona bool, ceilings policy.Ceilings) string {
	rest := ordinary
	all := limitersOf(ceilings, nil, r)
	if ofPersona {
		rest = restOfPersona
		all = limitersOf(ceilings, r, nil)
	}
	var rules []policy.Rule
	if r.Policy != nil {
		rules = r.Policy.Rules
	}
	return ruleTexts(rules, rest) + limitTexts(all.ofPolicy(rules))
}

// printSafely prints lines with the owner's tags and names, which a relay may have changed.
func printSafely(text string) error {
	for line := range strings.Lines(text) {
		if _, err := fmt.Println(displayname.Line(strings.TrimSuffix(line, "\n"))); err != nil {
			return err
		}
	}
	return nil
}
