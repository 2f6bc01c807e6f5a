package relay

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
)

func TestTheDocumentRoutesAnEnvelopeAsFarAsItMayGo(t *testing.T) {
	forwarded, copied := mailbox.Labels{Forwarded: true}, mailbox.Labels{Forwarded: true, Copy: true}
	for _, tt := range []struct {
		name     string
		services []string
		labels   mailbox.Labels
		want     string // shelves here, and whether it is in the outbox; or the code
	}{
		{"a cache here", []string{"Relay " + there, "Cache " + here}, mailbox.Labels{}, "[cache] false"},
		{"a relay elsewhere", []string{"Relay " + there}, mailbox.Labels{}, "[] true"},
		{"no second forward", []string{"Relay " + there}, forwarded, "no_delivery_route"},
		{"forwarded mail gets its copies", []string{"Cache " + here, "Cache " + there, "Archive " + here}, forwarded, "[archive cache] true"},
		{"a copy gets none", []string{"Cache " + here, "Cache " + there}, copied, "[cache] false"},
		{"an archive is no cache for a copy", []string{"Archive " + here}, copied, "no_delivery_route"},
		{"a copy for the archive", []string{"Cache " + here, "Archive " + here}, mailbox.Labels{Archive: true}, "[archive] false"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			w.Followup = nil // nothing sends the outbox
			r, err := w.accept(envelopeFor(w.register("ann", tt.services...).did), tt.labels)
			got := fmt.Sprint(r.Shelves, " ", r.Outbox != "")
			if err != nil {
				got = string(openpayload.CodeOf(err))
			}
			if got != tt.want {
				t.Errorf("got %s (%v), want %s", got, err, tt.want)
			}
		})
	}
}

func TestAnotherRelayNamesTheDIDBehindAnAlias(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.register("ann", "Cache "+here), w.register("bob", "Cache "+here)
	for _, tt := range []struct {
		to, bound string
		want      openpayload.Code
	}{
		{"bob", ann.did, ""},
		{"unknown", ann.did, ""},
		{"bob@elsewhere", ann.did, ""},
		{bob.did, ann.did, openpayload.InvalidTarget},
		{"ann", "bob", openpayload.InvalidTarget},
		{"bob", "did:openpayload:" + strings.Repeat("x", 20), openpayload.RecipientNotFound},
	} {
		if _, err := w.accept(envelopeFor(tt.to), mailbox.Labels{Recipient: tt.bound}); openpayload.CodeOf(err) != tt.want {
			t.Errorf("to %s, bound to %s: %v, want %q", tt.to, tt.bound, err, tt.want)
		}
	}
	if hers, his := w.cached(ann), w.cached(bob); hers != 3 || his != 0 {
		t.Errorf("the caches have %d and %d envelopes, want 3 and 0", hers, his)
	}
}

func TestAnAliasIsSentOnlyToARelayThatMeansTheSameDID(t *testing.T) {
	for _, alias := range []string{"the same", "another", "unknown"} {
		same := alias == "the same"
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			ann := w.register("ann", "Relay "+there)
			var calls []string
			w.answer = func(to safehttp.Endpoint, m safehttp.Message) (string, error) {
				calls = append(calls, to.Path+" for "+m.Header().Get(deliver.RecipientHeader))
				if alias == "unknown" {
					return "", &safehttp.Failure{Party: safehttp.Relay, Status: 404, ByRelay: true}
				}
				return fmt.Sprintf(`{"success":true,"recipient_did":%q}`, map[bool]string{true: ann.did, false: "did:openpayload:other"}[same]), nil
			}
			w.run()
			_, err := w.accept(envelopeFor("ann"), mailbox.Labels{})
			w.must(err)
			time.Sleep(time.Minute)
			synctest.Wait()
			want, dead := []string{"/delivery-resolution/ann for " + ann.did, "/relay for " + ann.did}, 0
			if !same {
				want, dead = want[:1], 1
			}
			if !slices.Equal(calls, want) || w.cached(ann) != dead || len(w.deadLetters()) != dead {
				t.Errorf("%s: calls %q, %d cached, dead letters %q; want %q and %d", alias, calls, w.cached(ann), w.deadLetters(), want, dead)
			}
		})
	}
}

func TestThePolicyOfAPersonaIsThatOfItsOperator(t *testing.T) {
	w := newWorld(t)
	firm, ann, bob := w.register("fir"), w.register("ann", "Cache "+here), w.register("bob", "Cache "+here)
	w.registerPersona(firm, "corp")
	want := func(o owner, code int) {
		t.Helper()
		got := 0
		_, err := w.accept(envelopeFor(o.did+"@corp"), mailbox.Labels{})
		if refusal, ok := errors.AsType[*openpayload.Refusal](err); ok && refusal.ReasonCode != nil {
			got, err = *refusal.ReasonCode, nil
		}
		if got != code || err != nil {
			t.Errorf("mail for %s: reason %d, %v; want %d", o.did, got, err, code)
		}
	}
	w.refuse(bob, "corp", 7, bob.did)
	want(ann, 0)
	want(bob, 7) // the operator has no policy yet
	w.refuse(firm, "corp", 451, ann.did)
	want(ann, 451)
	want(bob, 0)

	owners := Owners{w.Directory}
	for _, tt := range []struct{ persona, owner, want string }{{"corp", ann.did, firm.did}, {"corp", "did:web:ann.example", ""}, {"other", ann.did, ""}} {
		if got, err := owners.OperatorOf(t.Context(), tt.persona, did.ID(tt.owner)); string(got) != tt.want || err != nil {
			t.Errorf("OperatorOf(%s, %s) = %q, %v; want %q", tt.persona, tt.owner, got, err, tt.want)
		}
	}
}

func TestAReceiptListsTheCopiesThatAreQuick(t *testing.T) {
	down := &safehttp.Failure{Party: safehttp.Host, Message: "down"}
	for _, tt := range []struct {
		name  string
		takes time.Duration
		err   error
		want  string
		waits time.Duration // at most
	}{
		{"quick", 300 * time.Millisecond, nil, "map[archive:[" + there + "] cache:[" + there + "]]", time.Second},
		{"slow", time.Minute, nil, "map[]", 2 * time.Second},
		{"down", 0, down, "map[]", 10 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				ann := w.register("ann", "Cache "+here, "Cache "+there, "Archive "+there)
				w.answer = func(safehttp.Endpoint, safehttp.Message) (string, error) {
					time.Sleep(tt.takes)
					return `{"success":true}`, tt.err
				}
				w.run()
				start := time.Now()
				r, err := w.accept(envelopeFor(ann.did), mailbox.Labels{})
				if got, took := fmt.Sprint(r.Copies), time.Since(start); got != tt.want || took > tt.waits || err != nil || w.cached(ann) != 1 {
					t.Errorf("copies %s after %v, %v; want %s within %v", got, took, err, tt.want, tt.waits)
				}
			})
		})
	}
}

func TestASetThatAForeignRelaySendsBackEndsInTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		ann := w.register("ann", "Relay "+there)
		w.answer = func(safehttp.Endpoint, safehttp.Message) (string, error) { return `{"success":true}`, nil }
		w.run()
		var set []string
		for i := range 3 {
			members := fmt.Sprintf(`{"message_group_id":"7ecf0e5c-d586-4f5f-b82e-50e817db8e19","sequence_number":%d,"total_chunks":3,`, i)
			set = append(set, members+envelopeFor(ann.did)[1:])
		}
		for _, want := range []int{0, 3} {
			for _, chunk := range set {
				_, err := w.accept(chunk, mailbox.Labels{})
				w.must(err)
			}
			time.Sleep(time.Minute)
			w.must(w.Parcels.Sweep(t.Context()))
			if w.cached(ann) != want || len(w.deadLetters()) != want/3 {
				t.Errorf("%d chunks are cached, with the dead letters %q; want %d", w.cached(ann), w.deadLetters(), want)
			}
		}
	})
}
