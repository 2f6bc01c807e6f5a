package directory

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
)

func TestRegistrationIsStoredByItsSecondCall(t *testing.T) {
	w, ann := newWorld(t), newOwner()
	q := ann.registration(`,"note":{"b":1.50,"a":"<"}`)
	q.Alias = " Ann "
	signed := w.signedRegistration(ann, q)
	w.want(w.reach(ann.did), openpayload.RecipientNotFound)
	w.wantPlaces(0)

	w.want(w.submitRegistration(signed), accepted)
	r := w.record(ann)
	if string(r.Document.text) != string(q.Document) || !slices.Equal(r.Aliases, []string{"ann"}) || r.Version != 1 {
		t.Errorf("the record has %s, %q and version %d; want %s, ann and 1", r.Document.text, r.Aliases, r.Version, q.Document)
	}
	w.want(w.submitRegistration(signed), openpayload.DIDExists)
}

func TestRegistrationsThatAreRefused(t *testing.T) {
	ann, thief := newOwner(), newOwner()
	for _, tt := range []struct {
		name string
		edit func(*world, *Registration)
		want openpayload.Code
	}{
		{"another alias", func(_ *world, q *Registration) { q.Alias = "ann" }, openpayload.InvalidSignature},
		{"another root key", func(_ *world, q *Registration) { q.RootKey = thief.publicKey() }, openpayload.InvalidSignature},
		{"another document", func(_ *world, q *Registration) { q.Document = ann.registration(`,"a":1`).Document }, openpayload.InvalidSignature},
		{"no signature", func(_ *world, q *Registration) { q.Signature = "" }, openpayload.InvalidSignature},
		{"expired", func(w *world, _ *Registration) { w.pass(usualValidity) }, openpayload.RequestExpired},
		{"valid for too long", func(w *world, _ *Registration) { w.pass(-time.Hour) }, openpayload.RequestExpired},
		{"the older signature", func(_ *world, q *Registration) { q.Timestamp = "2030-01-01T00:00:00Z" }, openpayload.V2ProofRequired},
		{"another method", func(_ *world, q *Registration) { q.DID = "did:web:example.com" }, openpayload.InvalidDID},
		{"a root key that is none", func(_ *world, q *Registration) { q.RootKey = "z1" }, openpayload.InvalidRequest},
		{"the document of another DID", func(_ *world, q *Registration) { q.Document = thief.registration("").Document }, openpayload.InvalidDocument},
		{"not on the list", func(w *world, _ *Registration) { w.Serves = func(did.ID) bool { return false } }, openpayload.NotAuthorized},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			q := w.signedRegistration(ann, ann.registration(""))
			tt.edit(w, &q)
			w.want(w.submitRegistration(q), tt.want)
			w.wantPlaces(0)
		})
	}
}

func service(id, more string) string {
	return fmt.Sprintf(`{"id":%q,"type":"OpenPayloadRelayService"%s}`, id, more)
}

func TestDocumentsBeyondTheLimitsAreRefused(t *testing.T) {
	const endpoint = `,"serviceEndpoint":"https://relay.example"`
	ann := newOwner()
	services := func(all ...string) string { return `,"service":[` + strings.Join(all, ",") + `]` }
	for name, more := range map[string]string{
		"too large":             `,"note":"` + strings.Repeat("x", maxDocument) + `"`,
		"a list that is none":   `,"service":{}`,
		"no endpoint":           services(service("#a", "")),
		"a long endpoint":       services(service("#a", `,"serviceEndpoint":"`+strings.Repeat("x", maxText+1)+`"`)),
		"six endpoints":         services(service("#a", `,"serviceEndpoint":["a","b","c","d","e","f"]`)),
		"five services":         services(service("#a", endpoint), service("#b", endpoint), service("#c", endpoint), service("#d", endpoint), service("#e", endpoint)),
		"an id in two forms":    services(service("#a", endpoint), service(ann.did+"#a", endpoint)),
		"a key of another DID":  fmt.Sprintf(`,"keyAgreement":[%s]`, newOwner().method("#x")),
		"an id with a new line": services(service("#a\n", endpoint)),
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.want(errorOf(w.PrepareRegistration(t.Context(), ann.registration(more))), openpayload.InvalidDocument)
		})
	}
}

func TestServicesAreInTheOrderOfTheirPriority(t *testing.T) {
	w, ann := newWorld(t), newOwner()
	w.want(w.submitRegistration(w.signedRegistration(ann, ann.registration(`,"service":[`+
		service("#c", `,"serviceEndpoint":"https://c.example/relay/"`)+","+
		service("#b", `,"serviceEndpoint":["https://b.example/"],"priority":7`)+","+
		service("#a", `,"serviceEndpoint":"https://a.example","priority":0`)+`]`))), accepted)
	want := []string{"https://a.example", "https://b.example", "https://c.example"}
	if got := w.record(ann).Document.URLsOf("OpenPayloadRelayService"); !slices.Equal(got, want) {
		t.Errorf("URLs %q, want %q", got, want)
	}
}

func TestDeletedDIDReturnsOnlyForItsOwner(t *testing.T) {
	w, ann := newWorld(t), newOwner()
	first := w.signedRegistration(ann, ann.registration(""))
	w.want(w.submitRegistration(first), accepted)
	alias, _ := w.signedChange(ann, Change{Action: "add_alias", Alias: "ann"})
	w.want(w.submitChange(alias), accepted)
	box := w.record(ann).Box

	w.want(w.change(ann, Change{Action: "delete_did"}), accepted)
	w.want(w.reach(ann.did), openpayload.RecipientNotFound)
	w.want(w.reach("ann"), openpayload.RecipientNotFound)
	w.wantPlaces(deletedPlaces)
	if !slices.Equal(w.deleted, []string{box}) {
		t.Errorf("Deleted was called for %q, want %q", w.deleted, box)
	}

	w.pass(time.Second)
	w.want(w.submitRegistration(first), openpayload.DIDExists)
	w.want(errorOf(w.PrepareRegistration(t.Context(), ann.withKeyOf(newOwner()).registration(""))), openpayload.DIDExists)
	w.want(w.tryRegister(ann), accepted)
	w.want(w.submitChange(alias), openpayload.NonceMismatch)
	w.wantPlaces(didPlaces)
	if w.record(ann).Box == box {
		t.Error("the new registration has the box of the old one")
	}
}

func TestDeactivatedDIDIsShownAndDoesNothingElse(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	w.want(errorOf(w.Resolve(t.Context(), did.ID(ann.did))), accepted)
	w.want(w.change(ann, Change{Action: "deactivate_did"}), accepted)
	w.want(w.reach(ann.did), openpayload.RecipientNotFound)
	w.want(w.change(ann, Change{Action: "delete_did"}), openpayload.DIDDeactivated)
	w.want(w.named(ann, "work"), openpayload.DIDDeactivated)
	if _, err := w.Resolve(t.Context(), did.ID(ann.did)); !errors.Is(err, resolve.ErrNotFound) {
		t.Errorf("Resolve returns %v, want %v", err, resolve.ErrNotFound)
	}
	if got, want := w.collect(w.Lines(t.Context())), []string{ann.did + " deactivated"}; !slices.Equal(got, want) {
		t.Errorf("lines %q, want %q", got, want)
	}
}

func TestFullDirectoryRefusesNewDIDsAndAllowsChanges(t *testing.T) {
	w := newWorld(t)
	w.MaxDIDs = 2
	ann, bob := w.registered(), w.registered()
	w.want(w.tryRegister(newOwner()), openpayload.DirectoryFull)
	w.want(w.named(ann, "work"), openpayload.DirectoryFull)
	w.want(w.change(ann, Change{Action: "add_alias", Alias: "ann"}), accepted)
	if used, err := w.Used(t.Context()); used != 2 || err != nil {
		t.Errorf("Used = %d, %v; want 2", used, err)
	}
	w.want(w.Remove(t.Context(), bob.did), accepted)
	w.registered()
}

func TestOneSourceGetsOnlyItsShare(t *testing.T) {
	w := newWorld(t)
	w.MaxDIDs, w.from = 3*sourcesToFill, storage.Source{Name: "greedy"}
	first := w.registered()
	w.registered()
	w.registered()
	w.want(w.tryRegister(newOwner()), openpayload.DirectoryFull)

	w.from = storage.Source{}
	w.registered()
	w.want(w.Remove(t.Context(), first.did), accepted)
	w.from = storage.Source{Name: "greedy"}
	w.registered()
}

func TestRemovalFreesAllNamesOfOneDID(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	w.want(w.change(ann, Change{Action: "add_alias", Alias: "team"}), accepted)
	w.want(errors.Join(w.named(ann, "work"), w.prove(ann, registerDNS, domain), w.named(bob, "home")), accepted)

	w.want(w.Remove(t.Context(), ann.did), accepted)
	w.wantPlaces(didPlaces + personaPlaces)
	if got, want := w.collect(w.PersonaLines(t.Context())), []string{"home active " + bob.did}; !slices.Equal(got, want) || len(w.deleted) != 1 {
		t.Errorf("personas %q after %d calls of Deleted, want %q after 1", got, len(w.deleted), want)
	}
	w.want(w.Remove(t.Context(), ann.did), openpayload.DIDNotFound)
	w.want(w.change(bob, Change{Action: "add_alias", Alias: "team"}), accepted)
	w.want(w.tryRegister(ann.withKeyOf(bob)), accepted)
}

func TestOnlyTheLastTokenIsValid(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	if w.record(ann).HasToken("") {
		t.Error("a DID without a token accepts the empty one")
	}
	old, errOld := w.NewToken(t.Context(), ann.did)
	last, errLast := w.NewToken(t.Context(), ann.did)
	w.want(errors.Join(errOld, errLast), accepted)
	if r := w.record(ann); r.HasToken(old) || !r.HasToken(last) {
		t.Errorf("the old token is valid: %t, the last one: %t; want only the last", r.HasToken(old), r.HasToken(last))
	}
}
