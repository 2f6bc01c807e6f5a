package walletcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/terminal"
)

// policyShow prints the policy of an identity.
type policyShow struct {
	policyFlags
	JSON bool `name:"json" help:"Print the policy as JSON, in the form that \"holdmail policy set\" reads."`
}

// Run prints what happens to mail.
func (s policyShow) Run(ctx context.Context) error {
	a, err := s.open(ctx)
	if err != nil {
		return err
	}
	r, err := a.policy(ctx)
	if err != nil {
		return err
	}
	if !s.JSON {
		if err := a.print(r); err != nil {
			return err
		}
		return a.printReport(ctx)
	}
	encoder := json.NewEncoder(terminal.JSON(os.Stdout))
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(r.Record)
}

// print prints what r does with the mail of the account.
func (a account) print(r client.PolicyRecord) error {
	whose := string(a.owner.DID())
	if a.persona != "" {
		whose += "@" + a.persona
	}
	if r.Revision == 0 && a.persona != "" {
		_, err := fmt.Printf("Mail for %s is refused, because this persona does not exist.\nTo make it, run \"holdmail policy none --persona %s\".\n", whose, a.persona)
		return err
	}
	if _, err := fmt.Printf("Mail for %s at %s:\n", whose, a.address); err != nil {
		return err
	}
	return printRecord(&r.Record, a.persona != "")
}

// printRecord prints what r does with mail for a DID, or for a persona.
func printRecord(r *policy.Record, ofPersona bool) error {
	rest := ordinary
	if ofPersona {
		rest = restOfPersona
	}
	var rules []policy.Rule
	if r.Policy != nil {
		rules = r.Policy.Rules
	}
	return printSafely(ruleTexts(rules, rest) + limitTexts(policy.Explain(nil, r, policy.Constraints{}, policy.Message{}).Limits))
}

// printSafely prints lines that a relay may have chosen.
func printSafely(text string) error {
	for line := range strings.Lines(text) {
		if _, err := fmt.Println(terminal.Line(strings.TrimSuffix(line, "\n"))); err != nil {
			return err
		}
	}
	return nil
}
