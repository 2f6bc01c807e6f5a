package dispatch

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

func TestDecide(t *testing.T) {
	w := newWorld(t)
	w.open()
	reason := 451
	reject := policy.Action{Type: policy.Reject, ReasonCode: &reason}
	archive := policy.Action{Type: policy.DeliveryPlan, Entry: "keep", Steps: []policy.Step{{ID: "keep", Type: policy.Archive, Targets: targets("here")}}}
	both := copyTo("a", "b")
	both.Steps = append(both.Steps, archive.Steps...)
	both.Transitions = []policy.Transition{{From: "copy", To: "keep", Trigger: policy.Always, Mode: policy.Next}}

	w.setPlan("did:web:copy", both, nil)
	w.setPlan("did:web:forward", forwardTo("a", "b", "c", "d", "e"), nil)
	w.setPlan("did:web:archive", archive, nil)
	w.setPlan("did:web:reject", reject, nil)
	w.setPlan("did:web:base", policy.Action{Type: policy.BaseDIDDelivery}, nil)
	limited := &policy.Constraints{CacheSeconds: 3600, MaxEnvelopeBytes: 10}
	w.set(storage.PolicyScope{Recipient: "did:web:limited"}, policy.Record{Constraints: limited})
	w.set(storage.PolicyScope{Recipient: "did:web:forward", Persona: "work"}, policy.Record{Constraints: &policy.Constraints{CacheSeconds: 60}})

	refused := func(code string, reason uint16) string { return fmt.Sprint(code, " ", reason) }
	for _, tt := range []struct {
		name, to, body string
		labels         mailbox.Labels
		want           mailbox.Decision // it lacks the job
		job            bool
		refused        string
	}{
		{"no policy", "did:web:nobody", "x", mailbox.Labels{}, mailbox.Decision{}, false, ""},
		{"the sender's wish", "did:web:nobody", "x", mailbox.Labels{TTL: time.Minute}, mailbox.Decision{TTL: time.Minute}, false, ""},
		{"copies", "did:web:copy", "x", mailbox.Labels{}, mailbox.Decision{Archive: true, Relays: 2, Routed: true}, true, ""},
		{"copies of forwarded mail", "did:web:copy", "x", mailbox.Labels{Forwarded: true}, mailbox.Decision{Archive: true, Relays: 2, Routed: true}, true, ""},
		{"copies of a copy", "did:web:copy", "x", mailbox.Labels{Forwarded: true, Copy: true}, mailbox.Decision{Archive: true, StepsLeftOut: true}, false, ""},
		{"copies of mail for an archive", "did:web:copy", "x", mailbox.Labels{Archive: true}, mailbox.Decision{}, false, ""},
		{"forward", "did:web:forward", "x", mailbox.Labels{}, mailbox.Decision{Away: true, Routed: true, Relays: 4}, true, ""},
		{"two relays that forward to each other", "did:web:forward", "x", mailbox.Labels{Forwarded: true}, mailbox.Decision{DeadLetter: job{Mailbox: "did:web:forward"}.deadLetter(reasonLeftOut), StepsLeftOut: true}, false, ""},
		{"archive only", "did:web:archive", "x", mailbox.Labels{}, mailbox.Decision{Away: true, Archive: true}, false, ""},
		{"ordinary delivery", "did:web:base", "x", mailbox.Labels{}, mailbox.Decision{}, false, ""},
		{"reject", "did:web:reject", "x", mailbox.Labels{}, mailbox.Decision{}, false, refused("policy_rejected", 451)},
		{"reject forwarded mail", "did:web:reject", "x", mailbox.Labels{Forwarded: true, Archive: true}, mailbox.Decision{}, false, refused("policy_rejected", 451)},
		{"the owner's time is shorter", "did:web:limited", "0123456789", mailbox.Labels{TTL: 2 * time.Hour}, mailbox.Decision{TTL: time.Hour}, false, ""},
		{"the sender's time is shorter", "did:web:limited", "0123456789", mailbox.Labels{TTL: time.Minute}, mailbox.Decision{TTL: time.Minute}, false, ""},
		{"too large", "did:web:limited", "0123456789a", mailbox.Labels{}, mailbox.Decision{}, false, refused("envelope_too_large", 0)},
		{"a persona", "did:web:forward", "x", mailbox.Labels{Persona: "work"}, mailbox.Decision{Away: true, Routed: true, Relays: 4, TTL: time.Minute}, true, ""},
		{"a persona of another DID", "did:web:copy", "x", mailbox.Labels{Persona: "work"}, mailbox.Decision{}, false, refused("persona_not_active", 0)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := w.decide(tt.to, tt.body, tt.labels)
			if r, ok := errors.AsType[*mailbox.Refusal](got.Refused); ok != (tt.refused != "") || ok && refused(r.Code, r.Reason) != tt.refused {
				t.Errorf("refused with %+v, want %q", got.Refused, tt.refused)
			}
			if (got.Job != nil) != tt.job {
				t.Errorf("job %s, want one: %t", got.Job, tt.job)
			}
			if got.Refused, got.Job = nil, nil; fmt.Sprint(got) != fmt.Sprint(tt.want) {
				t.Errorf("decision %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestDecideForManyRecipients(t *testing.T) {
	w := newWorld(t)
	w.open()
	var all []string
	for i := range 3*maxMailboxesPerRead + 1 {
		all = append(all, fmt.Sprint("did:web:", i))
		if i%7 == 0 {
			w.setPlan(all[i], forwardTo("a"), nil)
			w.set(storage.PolicyScope{Recipient: all[i], Persona: "work"}, policy.Record{})
		}
	}
	for _, persona := range []string{"", "work"} {
		decisions, err := w.service.Decide(t.Context(), []byte("x"), mailbox.Labels{Persona: persona}, all, freely)
		if err != nil || len(decisions) != len(all) {
			t.Fatalf("%d decisions, %v", len(decisions), err)
		}
		for i, d := range decisions {
			if hasPolicy := i%7 == 0; d.Away != hasPolicy || (d.Refused == nil) != (hasPolicy || persona == "") {
				t.Errorf("recipient %d, persona %q: %+v", i, persona, d)
			}
		}
	}
}

// A later version may write records that this one cannot read.
func TestAPolicyThatCannotBeReadDoesNotStopMail(t *testing.T) {
	w := newWorld(t)
	w.open()
	record := storage.PolicyRecord{Revision: 1, Document: []byte(`{"policy":{"version":9}}`)}
	if err := w.store.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: ann}, record, storage.Source{}); err != nil {
		t.Fatal(err)
	}
	if d := w.decide(ann, "x", mailbox.Labels{}); d.Refused != nil || d.Away {
		t.Errorf("decision %+v, want ordinary mail", d)
	}
}

func TestTheSizeOfPoliciesIsChargedBeforeTheyAreParsed(t *testing.T) {
	w := newWorld(t)
	w.open()
	const bob, cyd = "did:cid:bob", "did:cid:cyd"
	for _, name := range []string{bob, cyd} {
		w.setPlan(name, policy.Action{Type: policy.BaseDIDDelivery}, nil)
	}
	charged, refusal := []int64{}, error(nil)
	charge := func(bytes int64) error {
		charged = append(charged, bytes)
		return refusal
	}
	for _, to := range [][]string{{bob}, {bob, cyd}, {"did:cid:dan"}} {
		if _, err := w.service.Decide(t.Context(), []byte("{}"), mailbox.Labels{}, to, charge); err != nil {
			t.Fatal(err)
		}
	}
	if len(charged) != 3 || charged[0] < 100 || charged[1] != 2*charged[0] || charged[2] != 0 {
		t.Errorf("charged %d bytes; want the size of a policy, twice that, and 0", charged)
	}
	refusal = errors.New("the budget is spent")
	if _, err := w.service.Decide(t.Context(), []byte("{}"), mailbox.Labels{}, []string{bob}, charge); !errors.Is(err, refusal) {
		t.Errorf("Decide = %v, want %v", err, refusal)
	}
}
