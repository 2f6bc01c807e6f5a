package policycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/policy"
)

// policyExplain explains what happens to a message.
type policyExplain struct {
	policyFlags
	To   string `placeholder:"DID[@PERSONA]" did:"" help:"Recipient of the message; the default is the DID of the identity. @PERSONA without a DID means a persona of that identity."`
	Tag  string `placeholder:"TAG" help:"Tag of the message; the default is none."`
	File string `placeholder:"FILE" help:"Explain the policy in this file, instead of the one at the relay."`
}

func (e policyExplain) Validate() error {
	if e.Persona != "" && strings.Contains(e.To, "@") {
		return errors.New("--to already contains a persona: leave out --persona")
	}
	if e.Tag != "" {
		if err := policy.CheckTag(e.Tag); err != nil {
			return fmt.Errorf("--tag: %w", err)
		}
	}
	return e.policyFlags.Validate()
}

// Run prints the rule that applies, why the others do not, and the limits.
func (e policyExplain) Run(ctx context.Context) error {
	name, persona, _ := strings.Cut(e.To, "@")
	owner, err := wallet.OpenIdentity(e.Identity, notice.Print)
	if err != nil && (name == "" || !errors.Is(err, fs.ErrNotExist)) {
		return err // public policies can be read without an identity
	}
	id, persona, err := recipient(owner, name, cmp.Or(persona, e.Persona))
	if err != nil {
		return err
	}
	read := e.atRelay
	if e.File != "" {
		read = e.inFile
	} else if owner != nil && id == owner.DID() && persona == "" && e.impliedPersona(account{owner: owner}) != "" {
		_, address, err := e.connect(ctx, owner) // the relay's own URL may look like a persona
		if err != nil {
			return err
		}
		persona = e.impliedPersona(account{owner: owner, address: address})
	}
	rules, err := read(ctx, owner, id, persona)
	if err != nil {
		return err
	}
	x := policy.Explain(rules.ofPersona, rules.ofOwner, policy.Constraints{}, policy.Message{Recipient: string(id.Canonical()), Tag: e.Tag})
	limits := limitersOf(rules.ceilings, rules.ofPersona, rules.ofOwner).ofMessage(x.Rule)
	return printSafely(explanationText(x) + limitTexts(limits) + rules.notes)
}

// recipient parses the two parts of --to. An empty name means the owner's DID, and an empty persona means none.
func recipient(owner *identity.Identity, name, persona string) (id did.ID, _ string, err error) {
	if name == "" {
		id = owner.DID()
	} else if id, err = did.Parse(name); err != nil {
		return "", "", fmt.Errorf("--to: %w", err)
	} else if err := id.CheckForm(); err != nil {
		return "", "", fmt.Errorf("--to: %w", err)
	}
	if persona != "" {
		if persona, err = policy.ParsePersona(persona); err != nil {
			return "", "", fmt.Errorf("--to: %w", err)
		}
	}
	return id, persona, nil
}

// scopeText returns the words that follow the name of a rule of p.
func scopeText(p *policy.Policy) string {
	if p.Scope.Type == policy.PersonaScope {
		return " of the persona"
	}
	return ""
}

// explanationText says which rule applies, and why the others do not.
func explanationText(e policy.Explanation) string {
	var b strings.Builder
	if e.Rule == nil {
		b.WriteString("No rule applies:\n" + ordinary)
	} else {
		fmt.Fprintf(&b, "The rule %q%s applies:\n%s", e.Rule.ID, scopeText(e.Policy), actionText(e.Rule.Action))
	}
	heading := "\nOther rules:\n"
	for _, v := range e.Verdicts {
		if v.Reason != "" {
			fmt.Fprintf(&b, "%s  %s: %s\n", heading, v.Rule.ID, v.Reason)
			heading = ""
		}
	}
	return b.String()
}
