package directory

import (
	"cmp"
	"context"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/openpayload"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Recipient is the DID and the persona that an envelope is for.
type Recipient struct {
	*Record
	Persona Persona // zero if none is addressed
}

var (
	didForm        = lazy.Regexp(`^did:` + Method + `:[1-9A-HJ-NP-Za-km-z]{16,96}$`)
	errTarget      = openpayload.InvalidTarget.Errorf("the recipient must be a did:%s or an alias, perhaps followed by @ and a persona", Method)
	errNoRecipient = openpayload.RecipientNotFound.Errorf("the recipient is not registered here, or is deactivated")
)

// Recipient resolves a delivery target: a DID or an alias, perhaps followed by "@" and a persona that is active.
func (d *Directory) Recipient(ctx context.Context, target string) (to Recipient, err error) {
	name, persona, hasPersona := strings.Cut(target, "@")
	if persona, err = policy.ParsePersona(persona); hasPersona && err != nil {
		return to, errTarget
	}
	id, err := d.didOf(ctx, name)
	if err != nil {
		return to, err
	}
	to.Record, err = d.Active(ctx, id)
	if openpayload.CodeOf(err) == openpayload.DIDNotFound || !d.serves(id) {
		return to, errNoRecipient
	}
	if err != nil || !hasPersona {
		return to, err
	}
	to.Persona, err = d.activePersona(ctx, persona)
	return to, err
}

// didOf returns the DID that a DID or an alias stands for.
func (d *Directory) didOf(ctx context.Context, name string) (id string, err error) {
	if didForm().MatchString(name) {
		return name, nil
	}
	alias := normalAlias(name)
	if !aliasForm().MatchString(alias) {
		return "", errTarget
	}
	if found, err := d.Table.Read(ctx, aliasRows+alias, &id); !found {
		return "", cmp.Or(err, errNoRecipient)
	}
	return id, nil
}
