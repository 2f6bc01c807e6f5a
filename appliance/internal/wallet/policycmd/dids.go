package policycmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/policy"
)

// checkDIDs returns an error if a DID in the file is mistyped. For one that is stored already, it prints a warning.
func (f policyFile) checkDIDs(stored []string) error {
	for _, id := range didsOf(f.Policy) {
		cause := did.ID(id).CheckForm()
		if cause == nil {
			continue
		}
		before := f.text[:max(0, strings.Index(f.text, `"`+id+`"`))]
		err := fmt.Errorf("%s:%d: %.100s: %w", f.path, 1+strings.Count(before, "\n"), id, cause)
		if !slices.Contains(stored, id) {
			return err
		}
		cli.Warn("%v", err)
	}
	return nil
}

// didsOf returns the DIDs in a policy, which may be nil, each once.
func didsOf(p *policy.Policy) []string {
	if p == nil {
		return nil
	}
	all := []string{p.Operator, p.Scope.DID}
	for _, rule := range p.Rules {
		for _, c := range rule.Conditions {
			all = append(append(all, c.DID), c.DIDs...)
		}
		for _, step := range rule.Action.Steps {
			for _, target := range step.Targets {
				all = append(all, target.ServiceDID)
			}
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(id string) bool { return id == "" })
}
