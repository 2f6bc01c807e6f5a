package directory

import (
	"encoding/json/jsontext"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage/table"
)

const smallMessages = `{"max_unchunked_message_bytes":100}`

// personaRequest returns a request with the members that the public tool sends first.
func (w *world) personaRequest(o owner, action, name string) PersonaRequest {
	q := PersonaRequest{Action: action, Name: name, Operator: o.did, Signer: "#root", ValidUntil: w.now.Add(5 * time.Minute).Format(time.RFC3339)}
	if action != renewDNS {
		q.Controllers, q.Threshold = []string{o.did + "#root"}, 1
	}
	return q
}

// setPersona signs a request as it is, and submits it.
func (w *world) setPersona(o owner, q PersonaRequest) error {
	signed, _ := q.signed()
	q.Signature = o.sign(signed)
	return errorOf(w.SetPersona(w.t.Context(), q, w.from))
}

// setNamed prepares, signs and submits a request for a named persona.
func (w *world) setNamed(o owner, q PersonaRequest) error {
	p, err := w.PreparePersona(w.t.Context(), q)
	if err != nil {
		return err
	}
	q.Nonce, q.Signature = w.record(o).Nonce(OperatorNonce), o.sign(p.Payload)
	return errorOf(w.SetPersona(w.t.Context(), q, w.from))
}

func (w *world) named(o owner, name string) error {
	return w.setNamed(o, w.personaRequest(o, registerNamed, name))
}

func (w *world) persona(name string) Persona {
	w.t.Helper()
	p, err := w.Persona(w.t.Context(), name)
	w.want(err, accepted)
	return p
}

func TestNamedPersonaIsChangedOnlyByItsControllers(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	w.want(w.named(ann, "work"), accepted)
	w.want(w.named(bob, "work"), openpayload.PersonaTaken)
	w.want(w.named(ann.withKeyOf(bob), "work"), openpayload.InvalidSignature)

	q := w.personaRequest(ann, registerNamed, "work")
	q.Signer, q.Controllers, q.Constraints = "root", []string{"root"}, jsontext.Value(smallMessages)
	w.want(w.setNamed(ann, q), openpayload.PersonaTaken)
	q.Signer, q.Controllers = "#root", []string{"#root", "root"}
	w.want(w.setNamed(ann, q), accepted)
	w.wantPlaces(2*didPlaces + personaPlaces)

	w.pass(100 * maxDays * day)
	if to, err := w.Recipient(t.Context(), bob.did+"@work"); err != nil || to.Persona.Operator != ann.did || to.Persona.Constraints.MaxMessageBytes != 100 {
		t.Errorf("the persona is %+v, %v; want that of ann with its constraints", to.Persona, err)
	}
}

func TestTheNameOfAControllerKeyCountsOnlyForTheOperator(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	q := w.personaRequest(ann, registerNamed, "work")
	q.Controllers = []string{"#root"} // bob has a key of this name too
	w.want(w.setNamed(ann, q), accepted)
	w.want(w.named(bob, "work"), openpayload.PersonaTaken)
}

func TestRequestsForNamedPersonasThatAreRefused(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*PersonaRequest)
		want openpayload.Code
	}{
		{"a domain", func(q *PersonaRequest) { q.Name = domain }, openpayload.InvalidRequest},
		{"upper case", func(q *PersonaRequest) { q.Name = "Work" }, openpayload.InvalidRequest},
		{"the action for a domain", func(q *PersonaRequest) { q.Action = registerDNS }, openpayload.InvalidRequest},
		{"an expiry", func(q *PersonaRequest) { q.Expires = 1 }, openpayload.InvalidRequest},
		{"two signatures", func(q *PersonaRequest) { q.Threshold = 2 }, openpayload.InvalidRequest},
		{"the signer is no controller", func(q *PersonaRequest) { q.Controllers = []string{"#other"} }, openpayload.InvalidRequest},
		{"a controller twice", func(q *PersonaRequest) { q.Controllers = append(q.Controllers, "#root") }, openpayload.InvalidRequest},
		{"nine controllers", func(q *PersonaRequest) { q.Controllers = strings.Fields("#root a b c d e f g h") }, openpayload.InvalidRequest},
		{"an unknown constraint", func(q *PersonaRequest) { q.Constraints = jsontext.Value(`{"a":1}`) }, openpayload.InvalidRequest},
		{"expired", func(q *PersonaRequest) { q.ValidUntil = "2029-01-01T00:00:00Z" }, openpayload.RequestExpired},
		{"a later nonce", func(q *PersonaRequest) { q.Nonce = "1" }, openpayload.NonceMismatch},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			ann := w.registered()
			q := w.personaRequest(ann, registerNamed, "work")
			q.Nonce = "0"
			tt.edit(&q)
			w.want(w.setPersona(ann, q), tt.want)
			w.wantPlaces(didPlaces)
		})
	}
}

func TestPersonaWithoutTheNewerMembersIsActive(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	w.want(w.Table.Update(t.Context(), func(tx *table.Tx) error {
		tx.PutBytes(personaRows+"work", []byte(`{"name":"work","operator":"`+ann.did+`","controllers":["#root"],"source":""}`))
		return nil
	}), accepted)
	w.want(w.reach(ann.did+"@work"), accepted)
	if (Persona{}).Active(w.now) {
		t.Error("the zero persona is active")
	}
}

func TestOperatorOfTheRelayEntersAndRemovesPersonas(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	wantLine := func(want string) {
		t.Helper()
		if got := w.collect(w.PersonaLines(t.Context())); !slices.Equal(got, []string{want}) {
			t.Errorf("lines %q, want %q", got, want)
		}
	}
	w.want(w.EnterPersona(t.Context(), "Example.COM.", ann.did, 2), accepted)
	w.want(w.reach(bob.did+"@"+domain), accepted)
	w.pass(2 * day)
	w.want(w.reach(bob.did+"@"+domain), openpayload.PersonaNotActive)
	wantLine(domain + " expired " + ann.did + " 2030-01-03T00:00:00Z entered")
	if w.lookups != 0 {
		t.Errorf("%d look-ups, want none", w.lookups)
	}

	q := w.published(ann, renewDNS, domain)
	q.Constraints = jsontext.Value(smallMessages)
	w.want(w.submitProof(ann, q), accepted)
	wantLine(domain + " active " + ann.did + " 2030-02-02T00:00:00Z proved")
	for _, step := range []struct {
		to    owner
		keeps bool
	}{{ann, true}, {bob, false}} {
		w.want(w.EnterPersona(t.Context(), domain, step.to.did, 1), accepted)
		wantLine(domain + " active " + step.to.did + " 2030-01-04T00:00:00Z entered")
		if got := w.persona(domain).Constraints != nil; got != step.keeps {
			t.Errorf("the persona has its constraints: %t, want %t", got, step.keeps)
		}
	}

	w.want(w.RemovePersona(t.Context(), "Example.com"), accepted)
	w.want(w.RemovePersona(t.Context(), domain), openpayload.PersonaNotFound)
	w.wantPlaces(2 * didPlaces)
}

func TestEntriesThatAreRefused(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	for _, name := range []string{"work", "", "127.0.0.1", "a b.example"} {
		w.want(w.EnterPersona(t.Context(), name, ann.did, 1), openpayload.InvalidRequest)
	}
	w.want(w.EnterPersona(t.Context(), domain, ann.did, 0), openpayload.InvalidRequest)
	w.want(w.EnterPersona(t.Context(), domain, ann.did, maxEnteredDays+1), openpayload.InvalidRequest)
	w.want(w.EnterPersona(t.Context(), domain, newOwner().did, 1), openpayload.DIDNotFound)
	w.Serves = func(did.ID) bool { return false }
	w.want(w.EnterPersona(t.Context(), domain, ann.did, 1), openpayload.NotAuthorized)
}

func TestTheRegistrationOfADNSPersonaOutlastsItsExpiry(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	w.want(w.EnterPersona(t.Context(), "example.com", ann.did, 1), accepted)
	for _, active := range []bool{true, false} {
		r, err := w.Registration(t.Context(), "example.com")
		if err != nil || string(r.Operator) != ann.did || r.Active != active || len(r.Controllers) == 0 {
			t.Errorf("Registration = %+v, %v; want the operator, its keys, and active %t", r, err, active)
		}
		w.now = w.now.Add(day)
	}
	w.want(w.RemovePersona(t.Context(), "example.com"), accepted)
	if r, err := w.Registration(t.Context(), "example.com"); err != nil || r.Operator != "" || r.Controllers != nil {
		t.Errorf("Registration = %+v, %v after the removal; want zero", r, err)
	}
}

// One signature changes a policy, so no persona may ask for more.
func TestNoPersonaNeedsTwoControllers(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	q := w.personaRequest(ann, registerNamed, "work")
	q.Controllers, q.Threshold = []string{"#root", "root"}, 2
	w.want(w.setNamed(ann, q), openpayload.InvalidRequest)
}
