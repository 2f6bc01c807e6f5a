package mailbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// policies decides by the recipient, and records the labels that it gets.
type policies struct {
	decisions map[string]mailbox.Decision // by DID; ordinary mail for all others
	size      int64                       // of the policies, in bytes
	asked     []mailbox.Labels
	jobs      int
}

func (p *policies) Decide(_ context.Context, _ []byte, labels mailbox.Labels, mailboxes []string, charge func(int64) error) ([]mailbox.Decision, error) {
	if err := charge(p.size); err != nil {
		return nil, err
	}
	p.asked = append(p.asked, labels)
	decisions := make([]mailbox.Decision, len(mailboxes))
	for i, name := range mailboxes {
		decisions[i] = p.decisions[strings.TrimPrefix(name, "did:cid:")]
	}
	return decisions, nil
}

func (p *policies) JobsStored() { p.jobs++ }

// describe returns the recipients, the TTL and the note of each envelope as text.
func describe(all []storage.Envelope) (lines []string) {
	for _, e := range all {
		line := strings.ReplaceAll(strings.Join(e.Recipients, "+"), "did:cid:", "")
		if e.TTL > 0 {
			line += " for " + e.TTL.String()
		}
		if e.Note != nil {
			line += fmt.Sprintf(" with %s", e.Note)
		}
		lines = append(lines, line)
	}
	return lines
}

func TestPoliciesDecideWhereAnEnvelopeGoes(t *testing.T) {
	const size = 3000
	p := &policies{decisions: map[string]mailbox.Decision{
		"archiver": {Archive: true},
		"brief":    {TTL: time.Minute},
		"brief2":   {TTL: time.Minute},
		"patient":  {TTL: 100 * time.Hour},
		"copier":   {Job: []byte("copy"), Relays: 2},
		"mover":    {Away: true, Job: []byte("move"), Relays: 1},
		"hoarder":  {Away: true, Archive: true},
		"nowhere":  {Away: true},
		"refuser":  {Refused: &mailbox.Refusal{Code: "policy_rejected", Reason: 451}},
	}}
	for _, tt := range []struct {
		to      string
		stored  []string
		ids     string
		arrived string
		relays  int64
	}{
		{"ann bob", []string{"ann+bob"}, "ann bob", "ann bob", 0},
		{"ann archiver bob", []string{"ann+archiver+archive archiver+bob"}, "ann archiver bob", "ann archiver bob", 0},
		{"brief ann brief2", []string{"brief+brief2 for 1m0s", "ann"}, "brief ann brief2", "brief ann brief2", 0},
		{"ann patient", []string{"ann+patient"}, "ann patient", "ann patient", 0},
		{"copier ann", []string{"copier+outbox copier with copy", "ann"}, "copier ann", "copier ann", 2},
		{"mover ann copier", []string{"outbox mover with move", "ann", "copier+outbox copier with copy"}, "outbox mover,ann,copier", "ann copier", 3},
		{"hoarder", []string{"archive hoarder"}, "archive hoarder,", "", 0},
		{"nowhere", []string{"nowhere"}, "nowhere", "nowhere", 0},
		{"refuser ann", []string{"ann"}, "ann", "ann", 0},
	} {
		t.Run(tt.to, func(t *testing.T) {
			r, charged, arrived := &recorder{}, int64(0), []string{}
			s := &mailbox.Service{
				Store: r, MaxRecipients: 3, Policies: p, StoreTTL: time.Hour,
				Charge:  func(_ context.Context, bytes int64) error { charged = bytes; return nil },
				Arrived: func(mailboxes []string) { arrived = append(arrived, mailboxes...) },
			}
			p.jobs = 0
			kids := strings.Fields(tt.to)
			for i := range kids {
				kids[i] = "did:cid:" + kids[i] + "#k"
			}
			packed := general(kids...)
			packed += strings.Repeat(" ", size-len(packed))
			ids, err := s.Deposit(t.Context(), []byte(packed), mailbox.Labels{})
			if err != nil {
				t.Fatal(err)
			}
			if got := describe(r.added); !slices.Equal(got, tt.stored) {
				t.Errorf("stored %q, want %q", got, tt.stored)
			}
			if got := plainNames(ids); !slices.Equal(got, fields(tt.ids)) {
				t.Errorf("ids = %q, want %q", got, fields(tt.ids))
			}
			if got := plainNames(arrived); !slices.Equal(got, fields(tt.arrived)) {
				t.Errorf("arrived in %q, want %q", got, fields(tt.arrived))
			}
			if want := size * (int64(len(tt.stored)) + tt.relays); charged != want {
				t.Errorf("charged %d bytes, want %d", charged, want)
			}
			if hasJob := tt.relays > 0; (p.jobs == 1) != hasJob {
				t.Errorf("JobsStored was called %d times", p.jobs)
			}
		})
	}
}

// fields splits a text at commas if it has any, and otherwise at spaces.
func fields(text string) []string {
	if strings.Contains(text, ",") {
		return strings.Split(strings.TrimSuffix(text, ","), ",")
	}
	return strings.Fields(text)
}

func plainNames(names []string) (plain []string) {
	for _, name := range names {
		plain = append(plain, strings.ReplaceAll(name, "did:cid:", ""))
	}
	return plain
}

func TestADepositCostsAtLeastTheSizeOfThePolicies(t *testing.T) {
	const budget = 4000
	r, p := &recorder{}, &policies{}
	refusal := errors.New("the budget is spent")
	s := &mailbox.Service{Store: r, MaxRecipients: 1, Policies: p, Charge: func(_ context.Context, bytes int64) error {
		if bytes > budget {
			return refusal
		}
		return nil
	}}
	for size, want := range map[int64]error{budget: nil, budget + 1: refusal} {
		p.size = size
		if _, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k")), mailbox.Labels{}); !errors.Is(err, want) {
			t.Errorf("policies of %d bytes: %v, want %v", size, err, want)
		}
	}
	if len(r.added) != 1 {
		t.Errorf("the store got %d envelopes, want 1", len(r.added))
	}
}

func TestAnEnvelopeThatAllRecipientsRefuseIsNotStored(t *testing.T) {
	refuse := func(reason uint16) mailbox.Decision {
		return mailbox.Decision{Refused: &mailbox.Refusal{Code: "policy_rejected", Reason: reason}}
	}
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 2, Policies: &policies{decisions: map[string]mailbox.Decision{"ann": refuse(1), "bob": refuse(2)}}}
	_, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k", "did:cid:bob#k")), mailbox.Labels{})
	refusal, ok := errors.AsType[*mailbox.Refusal](err)
	if !ok || refusal.Reason != 1 || !errors.Is(err, mailbox.ErrRefused) || len(r.added) > 0 {
		t.Errorf("Deposit = %v, the store got %q; want the first refusal", err, describe(r.added))
	}
}

func TestAnEnvelopeForTheArchiveIsNotPutIntoTheMailbox(t *testing.T) {
	r, p := &recorder{}, &policies{decisions: map[string]mailbox.Decision{
		"bob": {Job: []byte("copy"), Relays: 1, TTL: time.Minute},
		"cyd": {Refused: &mailbox.Refusal{Code: "policy_rejected"}},
	}}
	s := &mailbox.Service{Store: r, MaxRecipients: 3, Policies: p, Recent: mailbox.NewRecent(time.Hour)}
	packed := []byte(general("did:cid:ann#k", "did:cid:bob#k", "did:cid:cyd#k"))
	for _, labels := range []mailbox.Labels{{Archive: true}, {}, {Archive: true}} {
		if ids, err := s.Deposit(t.Context(), packed, labels); err != nil || len(ids) != 2 {
			t.Errorf("Deposit = %q, %v; want two ids", ids, err)
		}
	}
	want := []string{"archive ann", "archive bob for 1m0s", "ann", "bob+outbox bob for 1m0s with copy"}
	if got := describe(r.added); !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}

// Each of two relays may send all mail of an owner on to the other. A sender that deposits an envelope at
// both must not lose it.
func TestAnEnvelopeThatComesBackIsStored(t *testing.T) {
	r, p := &recorder{}, &policies{decisions: map[string]mailbox.Decision{"ann": {Away: true, Job: []byte("move"), Relays: 1}}}
	s := &mailbox.Service{Store: r, MaxRecipients: 1, Policies: p, Recent: mailbox.NewRecent(time.Hour)}
	packed := []byte(general("did:cid:ann#k"))
	deposit := func(labels mailbox.Labels) {
		t.Helper()
		if _, err := s.Deposit(t.Context(), packed, labels); err != nil {
			t.Fatal(err)
		}
	}
	deposit(mailbox.Labels{})
	deposit(mailbox.Labels{})
	p.decisions = nil // what the other relay sends stays here
	deposit(mailbox.Labels{Forwarded: true})
	deposit(mailbox.Labels{Forwarded: true})
	if got, want := describe(r.added), []string{"outbox ann with move", "ann"}; !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}

// An attacker who has an envelope may deposit it first, with labels for which the recipient has other rules.
func TestOtherLabelsDoNotKeepAnEnvelopeFromOtherRelays(t *testing.T) {
	for _, first := range []mailbox.Decision{
		{}, // as for an envelope that another relay sends on
		{Archive: true},
		{Job: []byte("to another relay"), Relays: 1},
	} {
		r, p := &recorder{}, &policies{decisions: map[string]mailbox.Decision{"ann": first}}
		s := &mailbox.Service{Store: r, MaxRecipients: 1, Policies: p, Recent: mailbox.NewRecent(time.Hour)}
		for range 2 {
			if _, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k")), mailbox.Labels{}); err != nil {
				t.Fatal(err)
			}
			p.decisions["ann"] = mailbox.Decision{Job: []byte("copy"), Relays: 1}
		}
		if got := describe(r.added); len(got) != 2 || got[1] != "ann+outbox ann with copy" {
			t.Errorf("stored %q, want the copy for the other relay too", got)
		}
	}
}

// The first one may come from an attacker, and would expire while its recipient is away.
func TestARepeatIsStoredIfTheFirstExpiresSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{}
		s := &mailbox.Service{Store: r, MaxRecipients: 1, Recent: mailbox.NewRecent(time.Hour),
			Policies: &policies{decisions: map[string]mailbox.Decision{"ann": {TTL: 10 * time.Minute}}}}
		for _, want := range []int{1, 2} {
			if _, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k")), mailbox.Labels{}); err != nil || len(r.added) != want {
				t.Errorf("Deposit = %v, %d envelopes are stored, want %d", err, len(r.added), want)
			}
			time.Sleep(9 * time.Minute)
		}
	})
}

func TestARepeatIsStoredIfTheSenderLetTheFirstExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{}
		s := &mailbox.Service{Store: r, MaxRecipients: 1, Recent: mailbox.NewRecent(time.Hour),
			Policies: &policies{decisions: map[string]mailbox.Decision{"ann": {TTL: time.Minute}}}}
		for _, want := range []int{1, 1, 2} {
			if _, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k")), mailbox.Labels{}); err != nil || len(r.added) != want {
				t.Errorf("Deposit = %v, %d envelopes are stored, want %d", err, len(r.added), want)
			}
			time.Sleep(30 * time.Second)
		}
	})
}

// The engine keeps all envelopes of a call in memory until the commit.
func TestALargeEnvelopeIsStoredInSeveralCommits(t *testing.T) {
	r, p := &recorder{}, &policies{decisions: map[string]mailbox.Decision{}}
	var arrived []string
	s := &mailbox.Service{
		Store: r, MaxRecipients: 4, Policies: p, Recent: mailbox.NewRecent(time.Hour),
		Arrived: func(mailboxes []string) { arrived = append(arrived, mailboxes...) },
	}
	for _, name := range []string{"bob", "cyd", "dan"} {
		p.decisions[name] = mailbox.Decision{Job: []byte("copy")}
	}
	packed := general("did:cid:ann#k", "did:cid:bob#k", "did:cid:cyd#k", "did:cid:dan#k")
	packed += strings.Repeat(" ", 500<<10-len(packed))
	r.max = 3
	if _, err := s.Deposit(t.Context(), []byte(packed), mailbox.Labels{}); !errors.Is(err, storage.ErrFull) {
		t.Fatalf("Deposit = %v, want %v", err, storage.ErrFull)
	}
	if want := []string{"did:cid:ann", "did:cid:bob"}; len(r.added) != 2 || !slices.Equal(arrived, want) || p.jobs != 1 {
		t.Errorf("stored %q, arrived in %q, with %d calls of JobsStored; want %q", describe(r.added), arrived, p.jobs, want)
	}
	r.max = 0
	if ids, err := s.Deposit(t.Context(), []byte(packed), mailbox.Labels{}); err != nil || len(ids) != 4 || slices.Contains(ids, "") {
		t.Errorf("repeated: %q, %v; want four ids", ids, err)
	}
	want := []string{"ann", "bob+outbox bob with copy", "cyd+outbox cyd with copy", "dan+outbox dan with copy"}
	if got := describe(r.added); !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}

// A relay that sends an envelope on knows it, and could otherwise replace the sender's own deposit.
func TestARepeatThatIsToStayLongerIsStored(t *testing.T) {
	r, p := &recorder{}, &policies{decisions: map[string]mailbox.Decision{}}
	s := &mailbox.Service{Store: r, MaxRecipients: 1, Policies: p, Recent: mailbox.NewRecent(time.Hour), StoreTTL: time.Hour}
	for _, ttl := range []time.Duration{time.Second, time.Minute, time.Second, time.Minute + time.Second, 59 * time.Minute, 0, time.Minute} {
		p.decisions["ann"] = mailbox.Decision{TTL: ttl}
		if _, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k")), mailbox.Labels{}); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := describe(r.added), []string{"ann for 1s", "ann for 1m0s", "ann for 59m0s"}; !slices.Equal(got, want) {
		t.Errorf("stored %q, want %q", got, want)
	}
}

func TestPoliciesGetTheNameOfAPersonaInOneForm(t *testing.T) {
	p := &policies{}
	s := &mailbox.Service{Store: &recorder{}, MaxRecipients: 1, Policies: p}
	for _, name := range []string{"Work", "work.", ".", "..", "a/b", "a%2Fb", "did:cid:ann", strings.Repeat("a", 64)} {
		_, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k")), mailbox.Labels{Persona: name})
		refusal, refused := errors.AsType[*mailbox.Refusal](err)
		if valid := strings.HasPrefix(strings.ToLower(name), "work"); refused == valid || refused && refusal.Code != "persona_not_active" {
			t.Errorf("%q: %v", name, err)
		}
	}
	if want := []mailbox.Labels{{Persona: "work"}, {Persona: "work"}}; !slices.Equal(p.asked, want) {
		t.Errorf("Decide got %+v, want %+v", p.asked, want)
	}
}
