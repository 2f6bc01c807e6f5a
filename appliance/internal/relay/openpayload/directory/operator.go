package directory

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"iter"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage/table"
)

// The methods in this file are for the operator of the relay. They need no signature.

// Used returns how many of MaxDIDs are used. Personas and deleted DIDs count as fractions of a DID.
func (d *Directory) Used(ctx context.Context) (int64, error) {
	var places int64
	_, err := d.Table.Read(ctx, placeRows, &places)
	return (places + didPlaces - 1) / didPlaces, err
}

// Lines yields a line for each DID: the DID, its state, and its aliases.
func (d *Directory) Lines(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for r, err := range table.Records[Record](ctx, d.Table, didRows, "") {
			if !yield(strings.Join(append([]string{r.DID, r.state()}, r.Aliases...), " "), err) {
				return
			}
		}
	}
}

func (r *Record) state() string {
	switch {
	case r.Deleted:
		return "deleted"
	case r.Deactivated:
		return "deactivated"
	}
	return "active"
}

// Remove removes a DID without a trace, and its personas. Anyone can then register them.
func (d *Directory) Remove(ctx context.Context, id string) error {
	if err := d.removePersonas(ctx, id); err != nil {
		return err
	}
	var r *Record
	err := d.Table.Free(ctx, func(tx *table.Tx) error {
		r = new(Record)
		if !tx.Get(didRows+id, r) {
			return errNoDID
		}
		d.delete(tx, r)
		d.occupy(tx, r.Source, -r.places())
		tx.Delete(didRows + id)
		return nil
	})
	if err == nil {
		d.Deleted(ctx, r)
	}
	return err
}

func (d *Directory) removePersonas(ctx context.Context, operator string) error {
	for p, err := range table.Records[Persona](ctx, d.Table, personaRows, "") {
		if err == nil && p.Operator == operator {
			release := d.watchOperator(ctx, p.Name)
			err = d.Table.Free(ctx, func(tx *table.Tx) error {
				if tx.Get(personaRows+p.Name, &p) && p.Operator == operator {
					d.deletePersona(tx, p.Name)
				}
				return nil
			})
			release()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// PersonaLines yields a line for each persona: its name, its state and its operator. The line of a DNS persona also has
// its expiry, and whether it was proved or entered.
func (d *Directory) PersonaLines(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for p, err := range table.Records[Persona](ctx, d.Table, personaRows, "") {
			if !yield(p.line(d.Now()), err) {
				return
			}
		}
	}
}

func (p Persona) line(now time.Time) string {
	state, origin := "active", "proved"
	if !p.Active(now) {
		state = "expired"
	}
	if p.Entered {
		origin = "entered"
	}
	words := []string{p.Name, state, p.Operator}
	if p.IsDNS() {
		words = append(words, time.UnixMilli(p.Expires).UTC().Format(time.RFC3339), origin)
	}
	return strings.Join(words, " ")
}

// maxEnteredDays is the longest term of a DNS persona that the operator of the relay enters.
const maxEnteredDays = 3650

// EnterPersona gives a DNS persona to a DID for some days from now, without a proof. If the DID has it already, it
// keeps its controllers and constraints. Otherwise all signing keys of the DID control it.
func (d *Directory) EnterPersona(ctx context.Context, name, operator string, days int) error {
	name, _ = policy.ParsePersona(name) // checkDomain refuses ""
	if err := checkDomain(name); err != nil {
		return err
	}
	if days < 1 || days > maxEnteredDays {
		return openpayload.InvalidRequest.Errorf("the number of days must be from 1 to %d", maxEnteredDays)
	}
	defer d.watchOperator(ctx, name)()
	return d.update(ctx, func(tx *table.Tx) error {
		r, err := d.operator(tx, operator)
		if err != nil {
			return err
		}
		var p Persona
		if !tx.Get(personaRows+name, &p) || p.Operator != operator {
			p = Persona{Name: name, Operator: operator, Controllers: r.signers()}
		}
		p.Expires, p.Entered = d.Now().Add(time.Duration(days)*day).UnixMilli(), true
		d.putPersona(tx, p)
		return nil
	})
}

// signers returns the ids of all keys that can sign for the DID.
func (r *Record) signers() []string {
	ids := []string{"root"}
	for _, k := range r.Document.Methods {
		if k.ID != "root" && r.Document.SigningKey(k.ID) != "" {
			ids = append(ids, r.Document.Expand(k.ID))
		}
	}
	return ids
}

// RemovePersona removes a persona of either kind. Its name can then be registered again.
func (d *Directory) RemovePersona(ctx context.Context, name string) error {
	name, _ = policy.ParsePersona(name) // no persona has the name ""
	defer d.watchOperator(ctx, name)()
	return d.Table.Free(ctx, func(tx *table.Tx) error {
		if !d.deletePersona(tx, name) {
			return errNoPersona
		}
		return nil
	})
}

// NewToken returns a token for live receive. The last one of the DID is no longer valid.
func (d *Directory) NewToken(ctx context.Context, id string) (string, error) {
	token := rand.Text()
	return token, d.update(ctx, func(tx *table.Tx) error {
		r, err := changeable(tx, id)
		if err != nil {
			return err
		}
		r.TokenHash = hashOf(token)
		tx.Put(didRows+id, r)
		return nil
	})
}

// HasToken reports whether token is the last result of NewToken.
func (r *Record) HasToken(token string) bool {
	return subtle.ConstantTimeCompare(r.TokenHash, hashOf(token)) == 1
}

func hashOf(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}
