package directory

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json/jsontext"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Registration is a request for a new DID.
type Registration struct {
	DID       string         `json:"did"`
	RootKey   string         `json:"root_pubkey"`
	Document  jsontext.Value `json:"did_document"`
	Alias     string         `json:"alias,omitzero"`
	Timestamp string         `json:"timestamp"` // timestampPrefix and the expiry
	Signature string         `json:"signature,omitzero"`
}

const timestampPrefix = "v2:0:"

func (q Registration) signed() (Signed, error) {
	q.Signature = ""
	return canonical("openpayload:register:v2|", q)
}

// PreparedRegistration is a registration that only lacks its signature.
type PreparedRegistration struct {
	Request Registration `json:"request"`
	Payload Signed       `json:"payload_to_sign"`
}

// PrepareRegistration checks and completes a registration.
func (d *Directory) PrepareRegistration(ctx context.Context, q Registration) (PreparedRegistration, error) {
	q.Alias, q.Timestamp, q.Signature = normalAlias(q.Alias), cmp.Or(q.Timestamp, timestampPrefix+d.newExpiry()), ""
	if err := d.rehearse(ctx, func(tx *table.Tx) error { return d.register(tx, q, "") }); err != nil {
		return PreparedRegistration{}, err
	}
	signed, err := q.signed()
	return PreparedRegistration{q, signed}, err
}

// Register adds a DID, which counts towards the share of a source.
func (d *Directory) Register(ctx context.Context, q Registration, from storage.Source) (Signed, error) {
	signed, errSigned := q.signed()
	source, errSource := d.Table.SourceName(ctx, from)
	if err := cmp.Or(errSigned, errSource); err != nil {
		return nil, err
	}
	return signed, d.update(ctx, func(tx *table.Tx) error {
		err := d.register(tx, q, source)
		if err == nil && !signed.By(q.RootKey, q.Signature) {
			return errSignature
		}
		return err
	})
}

func (d *Directory) register(tx *table.Tx, q Registration, source string) error {
	r, err := d.newRecord(q, source)
	if err != nil {
		return err
	}
	if old := new(Record); tx.Get(didRows+r.DID, old) {
		if err := r.succeed(old); err != nil {
			return err
		}
		d.occupy(tx, old.Source, -old.places())
	}
	if q.Alias != "" {
		if err := r.addAlias(tx, q.Alias); err != nil {
			return err
		}
	}
	d.occupy(tx, source, r.places())
	tx.Put(didRows+r.DID, r)
	return nil
}

func (d *Directory) newRecord(q Registration, source string) (*Record, error) {
	text, v2 := strings.CutPrefix(q.Timestamp, timestampPrefix)
	switch {
	case !didForm().MatchString(q.DID):
		return nil, openpayload.InvalidDID.Errorf("want did:%s: and 16 to 96 characters of base58", Method)
	case !d.serves(q.DID):
		return nil, errNotServed
	case !v2:
		return nil, openpayload.V2ProofRequired.Errorf("this kind of signature does not cover the document: use a newer tool")
	}
	expiry := parseExpiry(text)
	r := &Record{
		DID: q.DID, Box: rand.Text(), Version: 1, Registered: expiry.UnixMilli(), Source: source,
		Aliases: []string{}, Devices: []Device{}, Nonces: map[string]uint64{},
	}
	return r, cmp.Or(d.checkExpiry(expiry), r.setRootKey(q.RootKey), r.setDocument(q.Document))
}

func (r *Record) setRootKey(text string) error {
	key, err := did.Ed25519Key(text)
	if err != nil {
		return openpayload.InvalidRequest.Errorf("the root key must be an Ed25519 key, in multibase or in hex")
	}
	r.RootKey = key.RawMultibase()
	return nil
}

// succeed lets r take the place of a deleted record of the same owner.
func (r *Record) succeed(old *Record) error {
	switch {
	case !old.Deleted:
		return openpayload.DIDExists.Errorf("this DID is registered already")
	case old.RootKey != r.RootKey || old.Registered >= r.Registered:
		return openpayload.DIDExists.Errorf("this DID was deleted, and only a new request with its last root key registers it again")
	}
	r.Nonces = old.Nonces
	return nil
}

// delete leaves only what succeed needs of a record.
func (d *Directory) delete(tx *table.Tx, r *Record) {
	for _, alias := range r.Aliases {
		tx.Delete(aliasRows + alias)
	}
	d.occupy(tx, r.Source, deletedPlaces-r.places())
	r.Deleted, r.Document, r.Aliases, r.Devices, r.TokenHash = true, Document{}, nil, nil, nil
}
