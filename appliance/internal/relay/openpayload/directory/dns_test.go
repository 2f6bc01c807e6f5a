package directory

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
)

const (
	domain     = "example.com"
	recordName = "_openpayload-persona.example.com."
	term       = 30 // days
)

// published gets a challenge and adds its record to the zone. It returns the request to verify.
func (w *world) published(o owner, action, name string) PersonaRequest {
	w.t.Helper()
	c, err := w.Challenge(w.t.Context(), Claim{name, o.did, action})
	w.want(err, accepted)
	w.zone[c.Name+"."] = append(w.zone[c.Name+"."], c.Value)
	q := w.personaRequest(o, action, name)
	q.Challenge, q.Nonce, q.Days = c.ID, c.Nonce, term
	return q
}

// verified returns a request with the results of VerifyPersona and a signature.
func (w *world) verified(o owner, q PersonaRequest) (PersonaRequest, error) {
	v, err := w.VerifyPersona(w.t.Context(), q, w.from)
	q.Expires, q.Evidence, q.Signature = v.Expires, v.Evidence, o.sign(v.Payload)
	return q, err
}

func (w *world) submitProof(o owner, q PersonaRequest) error {
	q, err := w.verified(o, q)
	if err != nil {
		return err
	}
	return errorOf(w.SetPersona(w.t.Context(), q, w.from))
}

// prove makes all calls for a DNS persona.
func (w *world) prove(o owner, action, name string) error {
	w.t.Helper()
	return w.submitProof(o, w.published(o, action, name))
}

func TestDNSPersonaExpiresAndIsRenewed(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	w.zone[recordName] = []string{"another record"}
	q := w.published(ann, registerDNS, domain)
	q.Constraints = jsontext.Value(smallMessages)
	w.want(errorOf(w.verified(ann, q)), accepted)
	w.want(w.reach(ann.did+"@"+domain), openpayload.PersonaNotActive)
	w.want(w.submitProof(ann, q), accepted)
	clear(w.zone)

	w.pass(term*day - time.Millisecond)
	w.want(w.reach(ann.did+"@"+domain), accepted)
	w.pass(time.Millisecond)
	w.want(w.reach(ann.did+"@"+domain), openpayload.PersonaNotActive)
	if p := w.persona(domain); p.Active(w.now) || p.Operator != ann.did {
		t.Errorf("the persona is %+v, want that of ann, expired", p)
	}

	w.want(w.prove(ann, renewDNS, domain), accepted)
	w.want(w.reach(ann.did+"@"+domain), accepted)
	if p := w.persona(domain); p.Expires != w.now.Add(term*day).UnixMilli() || p.Constraints == nil || len(p.Controllers) != 1 {
		t.Errorf("the renewed persona is %+v, want a new term, and its constraints and controller", p)
	}
	w.wantPlaces(didPlaces + personaPlaces)
}

func TestOnlyAControllerRenews(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	w.want(errorOf(w.Challenge(t.Context(), Claim{domain, ann.did, renewDNS})), openpayload.PersonaNotFound)
	w.want(w.prove(ann, registerDNS, domain), accepted)
	w.want(errorOf(w.Challenge(t.Context(), Claim{domain, bob.did, renewDNS})), openpayload.PersonaTaken)

	q := w.published(ann, renewDNS, domain)
	q.Signer = "root"
	w.want(w.submitProof(ann, q), openpayload.PersonaTaken)
	q.Signer = "#root"
	w.want(w.RemovePersona(t.Context(), domain), accepted)
	w.want(w.submitProof(ann, q), openpayload.PersonaNotFound)
}

func TestNewHolderOfADomainTakesItsPersonaOver(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.registered(), w.registered()
	w.from = storage.Source{Name: "ann's"}
	first := w.published(ann, registerDNS, domain)
	first.Constraints = jsontext.Value(smallMessages)
	w.want(w.submitProof(ann, first), accepted)
	renewal := w.published(ann, renewDNS, domain)

	w.MaxDIDs, w.from = 2, storage.Source{} // a takeover needs no room
	w.want(w.prove(bob, registerDNS, domain), accepted)
	if p := w.persona(domain); p.Operator != bob.did || p.Constraints != nil || p.Source != "" {
		t.Errorf("the persona is %+v, want that of bob with nothing of ann", p)
	}
	w.wantPlaces(2*didPlaces + personaPlaces)

	// The old records are still in the zone.
	w.want(w.submitProof(ann, renewal), openpayload.PersonaTaken)
	w.want(w.submitProof(ann, first), openpayload.NonceMismatch)
	first.Nonce = "1"
	w.want(w.submitProof(ann, first), openpayload.ChallengeNotFound)
}

func TestSubmissionNeedsTheRecordItself(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	q, err := w.verified(ann, w.published(ann, registerDNS, domain))
	w.want(err, accepted)
	value := w.zone[recordName][0]
	for _, records := range [][]string{nil, {"private"}, {value + "x", "x" + value, value[:len(value)-1]}} {
		w.zone[recordName] = records
		w.want(errorOf(w.verified(ann, q)), openpayload.DNSVerificationFailed)
		w.want(w.setPersona(ann, q), openpayload.DNSVerificationFailed)
	}
	w.wantPlaces(didPlaces)
	w.zone[recordName] = []string{value}
	w.want(w.setPersona(ann, q), accepted)
	w.want(w.setPersona(ann, q), openpayload.NonceMismatch)
}

func TestProofsThatAreRefusedWithoutALookup(t *testing.T) {
	ann, bob := newOwner(), newOwner()
	for _, tt := range []struct {
		name string
		edit func(w *world, signer *owner, q *PersonaRequest)
		want openpayload.Code
	}{
		{"another key", func(_ *world, o *owner, _ *PersonaRequest) { *o = bob }, openpayload.InvalidSignature},
		{"another operator", func(_ *world, o *owner, q *PersonaRequest) { *o, q.Operator = bob, bob.did }, openpayload.ChallengeNotFound},
		{"another domain", func(_ *world, _ *owner, q *PersonaRequest) { q.Name = "www." + domain }, openpayload.ChallengeNotFound},
		{"another action", func(_ *world, _ *owner, q *PersonaRequest) { q.Action = renewDNS }, openpayload.ChallengeNotFound},
		{"the action for a name", func(_ *world, _ *owner, q *PersonaRequest) { q.Action = registerNamed }, openpayload.InvalidRequest},
		{"no challenge", func(_ *world, _ *owner, q *PersonaRequest) { q.Challenge = "" }, openpayload.ChallengeNotFound},
		{"a prolonged challenge", func(_ *world, _ *owner, q *PersonaRequest) { q.Challenge = "9" + q.Challenge[1:] }, openpayload.ChallengeNotFound},
		{"an expired challenge", func(w *world, _ *owner, _ *PersonaRequest) { w.pass(challengeLife) }, openpayload.ChallengeExpired},
		{"an expired request", func(w *world, _ *owner, _ *PersonaRequest) { w.pass(time.Hour) }, openpayload.RequestExpired},
		{"no term", func(_ *world, _ *owner, q *PersonaRequest) { q.Days = 0 }, openpayload.InvalidRequest},
		{"more than a year", func(_ *world, _ *owner, q *PersonaRequest) { q.Days = maxDays + 1 }, openpayload.InvalidRequest},
		{"an expiry after the term", func(_ *world, _ *owner, q *PersonaRequest) { q.Days-- }, openpayload.InvalidRequest},
		{"no expiry", func(_ *world, _ *owner, q *PersonaRequest) { q.Expires = 0 }, openpayload.InvalidRequest},
		{"no controllers", func(_ *world, _ *owner, q *PersonaRequest) { q.Controllers, q.Threshold = nil, 0 }, openpayload.InvalidRequest},
		{"not on the list", func(w *world, _ *owner, _ *PersonaRequest) { w.Serves = func(did.ID) bool { return false } }, openpayload.NotAuthorized},
		{"a directory without DNS", func(w *world, _ *owner, _ *PersonaRequest) { w.DNS = nil }, openpayload.NotFound},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, signer := newWorld(t), ann
			w.want(w.tryRegister(ann), accepted)
			w.want(w.tryRegister(bob), accepted)
			q, err := w.verified(ann, w.published(ann, registerDNS, domain))
			w.want(err, accepted)
			tt.edit(w, &signer, &q)
			w.want(w.setPersona(signer, q), tt.want)
			if w.lookups != 1 {
				t.Errorf("%d look-ups, want only that of the verification", w.lookups)
			}
		})
	}
}

// Anyone can register a DID at a directory that does not have it yet.
func TestRecordProvesNothingAtAnotherDirectory(t *testing.T) {
	home, other := newWorld(t), newWorld(t)
	ann := home.registered()
	thief := ann.withKeyOf(newOwner())
	other.want(other.tryRegister(thief), accepted)
	other.zone = home.zone
	other.want(other.submitProof(thief, home.published(ann, registerDNS, domain)), openpayload.ChallengeNotFound)
}

func TestChallengeIsOnlyForADomainAndARegisteredDID(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	longest := strings.Repeat("a.", maxDomain/2-1) + "aa"
	for _, name := range []string{"work", "Example.com", "example.com.", "10.0.0.1", "a_b.example", "a" + longest} {
		w.want(errorOf(w.Challenge(t.Context(), Claim{name, ann.did, registerDNS})), openpayload.InvalidRequest)
	}
	w.want(errorOf(w.Challenge(t.Context(), Claim{domain, ann.did, registerNamed})), openpayload.InvalidRequest)
	w.want(errorOf(w.Challenge(t.Context(), Claim{domain, newOwner().did, registerDNS})), openpayload.DIDNotFound)
	if c, err := w.Challenge(t.Context(), Claim{longest, ann.did, registerDNS}); err != nil || len(c.Name) != 253 {
		t.Errorf("the record has a name of %d bytes, %v; want 253", len(c.Name), err)
	}
}

func TestChallengesAreNotStored(t *testing.T) {
	w := newWorld(t)
	ann := w.registered()
	rows := func() (n int) {
		for range w.Table.Scan(t.Context(), "", "", 100) {
			n++
		}
		return n
	}
	before := rows()
	w.want(errorOf(w.verified(ann, w.published(ann, registerDNS, domain))), accepted)
	if after := rows(); after != before {
		t.Errorf("%d rows, want %d as before", after, before)
	}
}

func TestRefusalTellsNothingAboutTheZone(t *testing.T) {
	refusals := map[string]bool{}
	for _, answer := range []struct {
		values []string
		err    error
	}{
		{[]string{"private"}, nil},
		{nil, &net.DNSError{Err: "no such host", IsNotFound: true}},
		{nil, &net.DNSError{Err: "server misbehaving", Server: "10.0.0.1:53"}},
	} {
		n := dnsWith(func(context.Context, string) ([]string, error) { return answer.values, answer.err })
		err := n.find(t.Context(), domain, "value", storage.Source{})
		refusals[fmt.Sprint(openpayload.CodeOf(err), ": ", err)] = true
	}
	if want := "dns_verification_failed: the relay does not find the TXT record of this challenge"; len(refusals) != 1 || !refusals[want] {
		t.Errorf("refusals %v, want only %q", refusals, want)
	}
}

func TestLookupsAreLimitedInNumberAndTime(t *testing.T) {
	for _, tt := range []struct {
		name        string
		source      func(i int) storage.Source
		most        int
		forStranger openpayload.Code
	}{
		{"one source", func(int) storage.Source { return storage.Source{Name: "a"} }, maxSourceLookups, accepted},
		{"all of Tor", func(i int) storage.Source { return storage.Source{Name: fmt.Sprint(i), Onion: true} }, maxSourceLookups, accepted},
		{"many sources", func(i int) storage.Source { return storage.Source{Name: fmt.Sprint(i)} }, maxLookups, openpayload.RateLimited},
		{"private addresses", func(int) storage.Source { return storage.Source{} }, maxLookups, openpayload.RateLimited},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := dnsWith(func(ctx context.Context, name string) ([]string, error) {
					if name == "silent.example." {
						<-ctx.Done()
					}
					return []string{"value"}, ctx.Err()
				})
				want := func(name string, from storage.Source, code openpayload.Code) {
					if err := n.find(t.Context(), name, "value", from); openpayload.CodeOf(err) != code {
						t.Errorf("%s for %v: %v, want the code %q", name, from, err, code)
					}
				}
				start := time.Now()
				var g sync.WaitGroup
				for i := range tt.most {
					g.Go(func() { want("silent.example", tt.source(i), openpayload.DNSVerificationFailed) })
				}
				synctest.Wait()
				want(domain, tt.source(tt.most), openpayload.RateLimited)
				want(domain, storage.Source{Name: "stranger"}, tt.forStranger)
				g.Wait()
				if took := time.Since(start); took != lookupTimeout {
					t.Errorf("the look-ups took %v, want %v", took, lookupTimeout)
				}
				want(domain, tt.source(0), accepted)
			})
		})
	}
}
