package policycmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage/durable"
)

// maxPolicy is how long a file with a policy may be, in bytes. The largest policy fits with its indentation.
const maxPolicy = 4 << 20

type policyCheck struct {
	File string `arg:"" help:"File with the policy, as \"holdmail policy show --json\" prints it."`
}

// Run prints what the policy does if it is valid.
func (c policyCheck) Run() error {
	r, err := readPolicyFile(c.File)
	if err != nil {
		return err
	}
	if err := r.checkDIDs(nil); err != nil {
		return err
	}
	fmt.Println(c.File, "is valid.")
	return printSafely(recordText(r.Record, r.persona() != "", policy.Ceilings{}))
}

// policySet sets a policy from a file.
type policySet struct {
	policyFlags
	File string `arg:"" help:"File with the policy, as \"holdmail policy show --json\" prints it."`
}

// Run returns once the relay has the policy, which replaces any earlier policy of the same DID or persona. The
// revision in the file does not matter, so a file can be changed and set again.
func (s policySet) Run(ctx context.Context) error {
	r, err := readPolicyFile(s.File)
	if err != nil {
		return err
	}
	s.Persona = cmp.Or(s.Persona, r.persona())
	a, err := s.open(ctx)
	if err != nil {
		return err
	}
	if err := a.checkScope(r.Policy); err != nil {
		return fmt.Errorf("%s: %s: %w", s.File, policy.CodeScope, err)
	}
	last, err := a.policyToChange(ctx)
	if err != nil {
		return err
	}
	if err := r.checkDIDs(append(didsOf(last.Policy), string(a.owner.DID()))); err != nil {
		return err
	}
	last.Record = *r.Record
	stopFollowing(r.Policy)
	if err := a.set(ctx, last); err != nil {
		return err
	}
	s.warnOfUnread(a, last.Policy)
	warnOfArchiveOnly(last.Policy)
	a.warnOfFullMailbox(last.Policy)
	return nil
}

// checkScope returns an error if p is not for the mail of the account.
func (a account) checkScope(p *policy.Policy) error {
	switch {
	case p == nil:
	case did.ID(p.Operator).Canonical() != a.owner.DID().Canonical():
		return fmt.Errorf("operator_did is %s, but your DID is %s", p.Operator, a.owner.DID())
	case p.Scope.Persona != a.persona:
		return fmt.Errorf("the scope is not the persona %q", a.persona)
	}
	return nil
}

// policyFile is a valid file with a policy.
type policyFile struct {
	*policy.Record
	path, text string
}

// persona returns the persona that the policy is for, or "".
func (f *policyFile) persona() string {
	if f.Policy == nil {
		return ""
	}
	return f.Policy.Scope.Persona
}

// readPolicyFile reads a policy, alone or with constraints. Its errors give the line.
func readPolicyFile(path string) (*policyFile, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := durable.ReadText(f, maxPolicy)
	if err != nil {
		return nil, fmt.Errorf("%s is not a policy: %w", path, err)
	}
	r, err := parsePolicy([]byte(text))
	if invalid, ok := errors.AsType[*policy.Error](err); ok {
		line := 1 + strings.Count(text[:min(int(invalid.Offset), len(text))], "\n")
		return nil, fmt.Errorf("%s:%d: %s: %s", path, line, invalid.Code, invalid.Message)
	}
	if err != nil {
		return nil, err
	}
	return &policyFile{r, path, text}, nil
}

// parsePolicy parses a record, or a policy alone.
func parsePolicy(text []byte) (*policy.Record, error) {
	if !isPolicyAlone(text) {
		return policy.ParseRecord(text)
	}
	p, err := policy.Parse(text)
	return &policy.Record{Policy: p}, err
}

// isPolicyAlone reports whether text begins like a policy without a record around it. Only the first member decides, so
// that a mistake further down is reported as what it is.
func isPolicyAlone(text []byte) bool {
	in := json.NewDecoder(bytes.NewReader(text))
	if open, err := in.Token(); err != nil || open != json.Delim('{') {
		return false
	}
	first, err := in.Token()
	return err == nil && first != "policy" && first != "constraints" && first != json.Delim('}')
}
