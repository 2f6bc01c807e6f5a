// Package directory keeps the DIDs of OpenPayload with their documents, aliases and devices, and personas.
//
// Each change takes two calls. The first checks it and returns the bytes to sign, and stores nothing. The second
// brings the signature, and is final when it returns. The package knows neither messages nor HTTP.
package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Method is the method of all DIDs in the directory.
const Method = "openpayload"

// Prefixes of the keys in the table.
const (
	didRows     = table.DIDs     // DID: Record
	aliasRows   = table.Aliases  // alias: DID
	personaRows = table.Personas // name: Persona
	placeRows   = "places/"      // source, or nothing for all: counter
)

// Directory is safe for concurrent use, also by several relays. Its errors for clients are *openpayload.Refusal.
type Directory struct {
	Table   table.Table
	MaxDIDs int64
	Now     func() time.Time
	// Serves reports whether this relay is for a DID. Nil means that it is for all.
	Serves func(did.ID) bool
	// Deleted is called after a DID was deleted, to remove what others keep for it.
	Deleted func(context.Context, *Record)
	// Released, unless it is nil, is called with a persona as it was before its operator lost it.
	Released func(context.Context, Persona)
	// DNS proves DNS personas. If it is nil, only the operator of the relay can enter them.
	DNS *DNS
}

// Record is all that is known about a DID.
type Record struct {
	DID         string            `json:"did"`
	Box         string            `json:"box"` // names its messages in the store; secret, and new for each registration
	RootKey     string            `json:"root"`
	Document    Document          `json:"document,omitzero"`
	Aliases     []string          `json:"aliases"`
	Devices     []Device          `json:"devices"`
	Version     uint64            `json:"version"`
	Nonces      map[string]uint64 `json:"nonces"`
	Deactivated bool              `json:"deactivated,omitzero"`
	// Deleted records stay, so that nobody else takes over the DID, and no old request is valid again.
	Deleted    bool   `json:"deleted,omitzero"`
	Registered int64  `json:"registered"`     // expiry of the request that registered the DID, in Unix milliseconds
	Source     string `json:"source"`         // the record counts towards its share
	TokenHash  []byte `json:"token,omitzero"` // live receive needs the token
}

var errNoDID = openpayload.DIDNotFound.Errorf("this DID is not registered here")

// Find returns the record of a DID, also if it is deactivated.
func (d *Directory) Find(ctx context.Context, id string) (*Record, error) {
	r := new(Record)
	if found, err := d.Table.Read(ctx, didRows+id, r); !found || r.Deleted {
		return nil, cmp.Or(err, errNoDID)
	}
	return r, nil
}

// Active is like Find, but a DID that is deactivated counts as missing.
func (d *Directory) Active(ctx context.Context, id string) (*Record, error) {
	r, err := d.Find(ctx, id)
	if err == nil && r.Deactivated {
		return nil, openpayload.DIDNotFound.Errorf("this DID is deactivated")
	}
	return r, err
}

// changeable returns the record of a DID that is neither deleted nor deactivated.
func changeable(tx *table.Tx, id string) (*Record, error) {
	r := new(Record)
	switch {
	case !tx.Get(didRows+id, r) || r.Deleted:
		return nil, errNoDID
	case r.Deactivated:
		return nil, openpayload.DIDDeactivated.Errorf("this DID is deactivated")
	}
	return r, nil
}

func (d *Directory) serves(id string) bool { return d.Serves == nil || d.Serves(did.ID(id)) }

var errNotServed = openpayload.NotAuthorized.Errorf("this relay is for the owners on its list")

// A DID takes the same number of places whatever its size, so that its owner can change it when the directory is full.
const (
	didPlaces     = 16
	personaPlaces = 4
	deletedPlaces = 1
	// sourcesToFill is how many sources it takes to fill the directory.
	sourcesToFill = 16
)

func (r *Record) places() int64 {
	if r.Deleted {
		return deletedPlaces
	}
	return didPlaces
}

// occupy takes places for a source, or gives them back.
func (d *Directory) occupy(tx *table.Tx, source string, places int64) {
	tx.Count(placeRows, places, d.MaxDIDs*didPlaces)
	if source != "" {
		tx.Count(placeRows+source, places, max(d.MaxDIDs/sourcesToFill, 2)*didPlaces)
	}
}

// update runs a transaction.
func (d *Directory) update(ctx context.Context, change func(*table.Tx) error) error {
	err := d.Table.Update(ctx, change)
	if errors.Is(err, storage.ErrFull) {
		return openpayload.DirectoryFull.Errorf("the directory is full, or the share of your address in it")
	}
	return err
}

var errRehearsed = errors.New("the change is possible")

// rehearse returns the error of a transaction without committing it.
func (d *Directory) rehearse(ctx context.Context, change func(*table.Tx) error) error {
	err := d.Table.Update(ctx, func(tx *table.Tx) error { return cmp.Or(change(tx), errRehearsed) })
	if err == errRehearsed {
		return nil
	}
	return err
}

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

// Resolve implements resolve.Resolver. The root key proves control of the DID, so its owner can use the calls for
// delivery policies like the owner of any other DID.
func (d *Directory) Resolve(ctx context.Context, id did.ID) (did.Document, error) {
	r, err := d.resolve(ctx, id)
	if err != nil {
		return did.Document{}, err
	}
	key, err := did.Ed25519Key(r.RootKey)
	return did.Document{ID: r.DID, SigningKey: key}, err
}

// Services implements services.Resolver, so that delivery policies can name the services of these DIDs.
func (d *Directory) Services(ctx context.Context, id did.ID) (all []did.Service, err error) {
	r, err := d.resolve(ctx, id)
	if err != nil {
		return nil, err
	}
	for _, s := range r.Document.Services {
		all = append(all, did.Service{ID: strings.TrimPrefix(s.ID, r.DID), Types: []string{s.Type}, Endpoints: s.URLs()})
	}
	return all, nil
}

func (d *Directory) resolve(ctx context.Context, id did.ID) (*Record, error) {
	r, err := d.Active(ctx, string(id))
	switch {
	case openpayload.CodeOf(err) == openpayload.DIDNotFound:
		return nil, resolve.ErrNotFound
	case err != nil:
		return nil, fmt.Errorf("%w: %w", resolve.ErrUnreachable, err)
	}
	return r, nil
}
