package directory

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// Persona is a name under which senders can address any DID: "did@name". A name with a dot is a DNS persona: it belongs
// to the holder of that domain, and expires. Any other is a named persona, and belongs to the first DID that asks.
type Persona struct {
	Name        string              `json:"name"`
	Operator    string              `json:"operator"` // DID
	Controllers []string            `json:"controllers"`
	Constraints *policy.Constraints `json:"constraints,omitzero"`
	Source      string              `json:"source"`           // the persona counts towards its share
	Expires     int64               `json:"expires,omitzero"` // when a DNS persona expires, in Unix milliseconds
	Entered     bool                `json:"entered,omitzero"` // the operator of the relay has entered it, without a proof
}

// IsDNS reports whether p is a DNS persona.
func (p Persona) IsDNS() bool { return isDomain(p.Name) }

func isDomain(name string) bool { return strings.Contains(name, ".") }

// Active reports whether p is registered and has not expired at a time, which is usually Directory.Now.
func (p Persona) Active(now time.Time) bool {
	return p.Name != "" && (!p.IsDNS() || now.UnixMilli() < p.Expires)
}

var errNoPersona = openpayload.PersonaNotFound.Errorf("this persona is not registered here")

// Persona returns the persona with a name in its canonical form, also if it has expired.
func (d *Directory) Persona(ctx context.Context, name string) (p Persona, err error) {
	if found, err := d.Table.Read(ctx, personaRows+name, &p); !found {
		return p, cmp.Or(err, errNoPersona)
	}
	return p, nil
}

// Registration returns what the calls for policies need to know about a persona. It is zero if the persona is not
// registered. It has those controller keys that the operator's document has now, and none if that DID is not active.
func (d *Directory) Registration(ctx context.Context, name string) (policy.Registration, error) {
	p, err := d.Persona(ctx, name)
	if errors.Is(err, errNoPersona) {
		return policy.Registration{}, nil
	}
	if err != nil {
		return policy.Registration{}, err
	}
	r := policy.Registration{Operator: did.ID(p.Operator), Active: p.Active(d.Now())}
	if p.Constraints != nil {
		r.Constraints = *p.Constraints
	}
	r.Controllers, err = d.controllerKeys(ctx, p)
	return r, err
}

func (d *Directory) controllerKeys(ctx context.Context, p Persona) (keys []did.Key, err error) {
	operator, err := d.Active(ctx, p.Operator)
	if openpayload.CodeOf(err) == openpayload.DIDNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, id := range p.Controllers {
		if key, err := did.Ed25519Key(operator.keyOf(id)); err == nil {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// activePersona is like Persona, but refuses one that is missing or has expired as not active.
func (d *Directory) activePersona(ctx context.Context, name string) (Persona, error) {
	p, err := d.Persona(ctx, name)
	switch {
	case errors.Is(err, errNoPersona):
		return p, openpayload.PersonaNotActive.Errorf("%v", err)
	case err == nil && !p.Active(d.Now()):
		return p, openpayload.PersonaNotActive.Errorf("this persona has expired: its operator must renew it")
	}
	return p, err
}

// watchOperator returns a function for the end of a change, which calls Released if the operator of a persona has lost it.
func (d *Directory) watchOperator(ctx context.Context, name string) func() {
	before, _ := d.Persona(ctx, name) // the change reports a store that fails
	return func() {
		if before.Operator == "" || d.Released == nil {
			return
		}
		ctx := context.WithoutCancel(ctx)
		after, err := d.Persona(ctx, name)
		isKnown := err == nil || errors.Is(err, errNoPersona)
		if isKnown && after.Operator != before.Operator {
			d.Released(ctx, before)
		}
	}
}

// putPersona stores p in place of any persona with its name.
func (d *Directory) putPersona(tx *table.Tx, p Persona) {
	d.deletePersona(tx, p.Name)
	d.occupy(tx, p.Source, personaPlaces)
	tx.Put(personaRows+p.Name, p)
}

// deletePersona deletes a persona, and reports whether there was one.
func (d *Directory) deletePersona(tx *table.Tx, name string) bool {
	var p Persona
	if !tx.Get(personaRows+name, &p) {
		return false
	}
	d.occupy(tx, p.Source, -personaPlaces)
	tx.Delete(personaRows + name)
	return true
}

const (
	maxControllers  = 8
	maxControllerID = 256 // bytes
)

// The actions of a PersonaRequest.
const (
	registerNamed = "register_named_persona" // it also changes one of the same operator
	registerDNS   = "register_persona"       // it also takes one over
	renewDNS      = "renew_persona"          // keeps the controllers and the constraints, unless the request has others
)

// PersonaRequest registers, changes or renews a persona.
type PersonaRequest struct {
	Action      string         `json:"action"`
	Name        string         `json:"persona"`
	Operator    string         `json:"operator_did"`
	Signer      string         `json:"signer_key_id"`
	Controllers []string       `json:"controller_keys,omitzero"`
	Threshold   int            `json:"controller_threshold,omitzero"`
	Constraints jsontext.Value `json:"delivery_constraints,omitzero"`
	Nonce       string         `json:"nonce"`
	ValidUntil  string         `json:"valid_until"`                // RFC 3339
	Payload     string         `json:"canonical_payload,omitzero"` // clients repeat it; the other members count
	Signature   string         `json:"signature,omitzero"`

	// Only requests for DNS personas have the rest.
	Challenge string `json:"challenge_id,omitzero"`
	Days      int    `json:"verification_days,omitzero"`
	Expires   int64  `json:"verification_expires_at,omitzero"` // Unix milliseconds
	Evidence  string `json:"dnssec_proof,omitzero"`            // clients repeat it; it proves nothing
}

func (q PersonaRequest) signed() (Signed, error) {
	q.Payload, q.Signature = "", ""
	return canonical("", q)
}

// PreparedPersona is what a PersonaRequest for a named persona lacks besides its signature.
type PreparedPersona struct {
	Nonce   uint64 `json:"nonce"`
	Payload Signed `json:"canonical_payload"`
}

// PreparePersona checks a request for a named persona. VerifyPersona does that for a DNS persona.
func (d *Directory) PreparePersona(ctx context.Context, q PersonaRequest) (p PreparedPersona, err error) {
	if err := checkAction(q.Action, registerNamed); err != nil {
		return p, err
	}
	err = d.rehearse(ctx, func(tx *table.Tx) error {
		operator, err := d.operator(tx, q.Operator)
		if err != nil {
			return err
		}
		p.Nonce, q.Nonce = operator.Nonces[OperatorNonce], operator.Nonce(OperatorNonce)
		return d.applyPersona(tx, operator, q, "")
	})
	if err == nil {
		p.Payload, err = q.signed()
	}
	return p, err
}

// SetPersona stores a persona. One that is new to its operator counts towards the share of a source. A DNS persona
// needs the TXT record of its challenge.
func (d *Directory) SetPersona(ctx context.Context, q PersonaRequest, from storage.Source) (Signed, error) {
	signed, errSigned := q.signed()
	source, errSource := d.Table.SourceName(ctx, from)
	if err := cmp.Or(errSigned, errSource); err != nil {
		return nil, err
	}
	set := func(tx *table.Tx) error {
		operator, err := d.operator(tx, q.Operator)
		if err != nil {
			return err
		}
		if err := operator.authorize(signed, q.Signer, q.Signature, OperatorNonce, q.Nonce); err != nil {
			return err
		}
		tx.Put(didRows+operator.DID, operator)
		return d.applyPersona(tx, operator, q, source)
	}
	// The record is looked up again, so nothing that a client brings from VerifyPersona has to be trusted.
	if isDomain(q.Name) {
		if err := d.proveDomain(ctx, q, from, set); err != nil {
			return nil, err
		}
	}
	defer d.watchOperator(ctx, q.Name)()
	return signed, d.update(ctx, set)
}

// operator returns the record of a DID that may have personas.
func (d *Directory) operator(tx *table.Tx, id string) (*Record, error) {
	r, err := changeable(tx, id)
	if err == nil && !d.serves(id) {
		return nil, errNotServed
	}
	return r, err
}

var errPersonaTaken = openpayload.PersonaTaken.Errorf("this persona has another operator, or other controller keys")

// applyPersona checks all of a request except its signature, its nonce and its TXT record, and stores the persona.
func (d *Directory) applyPersona(tx *table.Tx, operator *Record, q PersonaRequest, source string) error {
	expiry, _ := time.Parse(time.RFC3339, q.ValidUntil) // the zero time has expired
	constraints, err := q.constraints()
	if err := cmp.Or(d.checkKind(operator, q), q.checkControllers(operator.Document), d.checkExpiry(expiry), err); err != nil {
		return err
	}
	var old Persona
	found := tx.Get(personaRows+q.Name, &old)
	p := Persona{Name: q.Name, Operator: q.Operator, Controllers: q.Controllers, Constraints: constraints, Source: source, Expires: q.Expires}
	switch controls := old.Operator == q.Operator && operator.Document.Lists(old.Controllers, q.Signer); {
	case !found && q.Action == renewDNS:
		return errNoPersona
	case found && !controls && q.Action != registerDNS:
		return errPersonaTaken
	case controls:
		p.Source = old.Source
	}
	if q.Action == renewDNS {
		p.Constraints = cmp.Or(p.Constraints, old.Constraints)
	}
	if q.keepsControllers() {
		p.Controllers = old.Controllers
	}
	d.putPersona(tx, p)
	return nil
}

// checkKind checks the members in which the requests for named personas and for DNS personas differ.
func (d *Directory) checkKind(operator *Record, q PersonaRequest) error {
	if q.Action != registerNamed {
		return cmp.Or(q.claim().check(), d.checkChallenge(operator, q), d.checkTerm(q))
	}
	switch name, err := policy.ParsePersona(q.Name); {
	case err != nil || name != q.Name || isDomain(name):
		return openpayload.InvalidRequest.Errorf("the name of a named persona consists of letters in lower case, digits and hyphens")
	case q.Challenge != "" || q.Days != 0 || q.Expires != 0 || q.Evidence != "":
		return openpayload.InvalidRequest.Errorf("a named persona has no challenge and does not expire")
	}
	return nil
}

func checkAction(action string, allowed ...string) error {
	if !slices.Contains(allowed, action) {
		return openpayload.InvalidRequest.Errorf("the action must be %s", strings.Join(allowed, " or "))
	}
	return nil
}

func (q PersonaRequest) keepsControllers() bool {
	return q.Action == renewDNS && q.Controllers == nil && q.Threshold == 0
}

func (q PersonaRequest) checkControllers(operator Document) error {
	switch {
	case q.keepsControllers():
		return nil
	case q.Threshold != 1:
		return openpayload.InvalidRequest.Errorf("controller_threshold must be 1")
	case len(q.Controllers) > maxControllers || !operator.Lists(q.Controllers, q.Signer):
		return openpayload.InvalidRequest.Errorf("controller_keys must have the signer, and at most %d keys", maxControllers)
	}
	for i, id := range q.Controllers {
		if !fits(id, maxControllerID) || operator.Lists(q.Controllers[:i], id) {
			return openpayload.InvalidRequest.Errorf("controller keys must differ, and have 1 to %d bytes", maxControllerID)
		}
	}
	return nil
}

func (q PersonaRequest) constraints() (*policy.Constraints, error) {
	if q.Constraints == nil {
		return nil, nil
	}
	r, err := policy.ParseRecord(fmt.Appendf(nil, `{"constraints":%s}`, q.Constraints))
	if err != nil {
		return nil, openpayload.InvalidRequest.Errorf("delivery_constraints has an unknown member, or a value outside its bounds")
	}
	return r.Constraints, nil
}
