package storagetest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
)

const (
	day = 24 * time.Hour
	// policyKept is the time from the last use of a policy until it may make room.
	policyKept = 91 * day
)

// RunPolicyRoom tests how an engine divides the room for policies, and what keeps them in it.
func RunPolicyRoom(t *testing.T, open Open) {
	for _, tt := range []struct {
		name string
		test func(*testing.T, Open)
	}{
		{"a policy stays for 90 days, whoever needs its room", testNewPoliciesStay},
		{"mail keeps a policy, and other reads do not", testMailKeepsPolicies},
		{"strangers leave the reserve to known and listed owners", testPolicyReserve},
		{"the figures count policies and evictions", testPolicyFigures},
		{"a read can limit the size", testPolicyReadLimit},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, open) })
	}
}

// roomFor returns a change of the options that leaves room for n policies of up to 700 bytes.
func roomFor(n int64) func(*storage.Options) {
	return func(o *storage.Options) {
		o.Policies = storage.PolicyCaps{Bytes: n * 1000, SourceBytes: n * 1000, MinBytes: 1000}
	}
}

// setListed sets the first policy of an owner on the list.
func (b *fixture) setListed(recipient string, from storage.Source) error {
	return b.PolicyRoom.SetListedPolicy(b.Context(), scope(recipient, ""), storage.PolicyRecord{Revision: 1}, from)
}

// readForMail reads policies as a deposit does.
func (b *fixture) readForMail(scopes ...storage.PolicyScope) {
	b.Helper()
	if got, err := b.PolicyRoom.ReadPolicies(b.Context(), storage.PolicyRead{ForMail: true}, scopes...); err != nil || len(got) != len(scopes) {
		b.Fatalf("ReadPolicies(%v) = %v, %v", scopes, got, err)
	}
}

func testNewPoliciesStay(t *testing.T, open Open) {
	b := open.open(t, roomFor(2))
	for _, name := range []string{"first", "second"} {
		b.wantKept(b.setPolicy(scope(name, ""), "moved", storage.Source{Onion: true}))
	}
	for range 2 {
		b.remove(1, "known", b.deposit("mail", "known")...)
		b.clock.Advance(45 * day)
		b.wantFull(b.setPolicy(scope("stranger", ""), "", storage.Source{Name: "a source that has set nothing"}))
		b.wantFull(b.setPolicy(scope("known", ""), "", storage.Source{}))
		b.wantFull(b.setListed("listed", storage.Source{}))
	}
	b.wantPolicy(scope("first", ""), 1, "moved")
	b.wantPolicy(scope("second", ""), 1, "moved")
	b.clock.Advance(day)
	b.mustSetPolicy(scope("stranger", ""), "")
}

func testMailKeepsPolicies(t *testing.T, open Open) {
	b := open.open(t, roomFor(3))
	ann, work, idle, none := scope("ann", ""), scope("ann", "work"), scope("bob", ""), scope("cid", "")
	for _, s := range []storage.PolicyScope{ann, work, idle} {
		b.mustSetPolicy(s, "policy")
	}
	b.clock.Advance(80 * day)
	b.readForMail(none, ann, work)
	b.wantPolicy(idle, 1, "policy")
	b.clock.Advance(day - time.Second)
	b.readForMail(ann, work) // too soon to be written down
	b.clock.Advance(90 * day)
	b.mustSetPolicy(scope("first stranger", ""), "")
	b.wantFull(b.setPolicy(scope("second stranger", ""), "", storage.Source{}))
	b.wantPolicy(ann, 1, "policy")
	b.wantPolicy(work, 1, "policy")
	b.wantPolicy(idle, 0, "")
	b.wantPolicy(none, 0, "")
	b.clock.Advance(time.Second)
	b.mustSetPolicy(scope("second stranger", ""), "")
}

func testPolicyReserve(t *testing.T, open Open) {
	for from, caps := range map[storage.Source]storage.PolicyCaps{
		{}:            {Bytes: 5000, Reserve: 2000, SourceBytes: 1000, MinBytes: 1000},
		{Onion: true}: {Bytes: 9000, SourceBytes: 5000, SourceReserve: 2000, MinBytes: 1000},
	} {
		b := open.open(t, func(o *storage.Options) { o.Policies = caps })
		b.remove(1, "known", b.deposit("mail", "known")...)
		b.clock.Advance(day)
		b.remove(1, "tomorrow", b.deposit("mail", "tomorrow")...)
		for i := range 3 {
			b.wantKept(b.setPolicy(scope(fmt.Sprint("stranger", i), ""), "", from))
		}
		b.wantFull(b.setPolicy(scope("stranger", ""), "", from))
		b.wantFull(b.setPolicy(scope("tomorrow", ""), "", from))
		b.wantKept(b.setPolicy(scope("known", ""), "", from))
		b.wantFull(b.setPolicy(scope("known", "work"), "", from))
		b.wantKept(b.setListed("listed", from))
		b.wantFull(b.setListed("also listed", from))
		b.wantKept(b.setPolicy(scope("stranger0", ""), "", from)) // it needs no more room
	}
}

func testPolicyFigures(t *testing.T, open Open) {
	b := open.open(t, func(o *storage.Options) {
		o.Policies = storage.PolicyCaps{Bytes: 4000, Reserve: 1000, SourceBytes: 4000, MinBytes: 1000}
	})
	want := func(records int, bytes int64, evicted int) {
		t.Helper()
		want := storage.PolicyFigures{Records: records, Bytes: bytes, MaxBytes: 4000, Reserve: 1000, Evicted: evicted}
		if got, err := b.Figures(t.Context()); err != nil || got.Policies != want {
			t.Fatalf("the figures are %+v, %v; want %+v", got.Policies, err, want)
		}
	}
	want(0, 0, 0)
	b.mustSetPolicy(scope("ann", ""), "")
	b.mustSetPolicy(scope("bob", ""), body("b", 1500-storage.PolicyRecordBytes))
	want(2, 2500, 0)
	b.clock.Advance(policyKept)
	b.wantFull(b.setPolicy(scope("cid", ""), body("c", 3000), storage.Source{}))
	want(2, 2500, 0)
	b.mustSetPolicy(scope("cid", ""), body("c", 3000-storage.PolicyRecordBytes))
	want(1, 3000, 2)
}

func testPolicyReadLimit(t *testing.T, open Open) {
	b := open.open(t, nil)
	scopes := []storage.PolicyScope{scope("ann", ""), scope("none", ""), scope("bob", "")}
	b.mustSetPolicy(scopes[0], "four")
	b.mustSetPolicy(scopes[2], "and six")
	got, err := b.PolicyRoom.ReadPolicies(t.Context(), storage.PolicyRead{MaxBytes: 10}, scopes...)
	if size, ok := errors.AsType[*storage.PolicySizeError](err); !ok || size.Bytes != 11 || got != nil {
		t.Errorf("reading 11 bytes with a limit of 10 = %v, %v; want their size", got, err)
	}
	got, err = b.PolicyRoom.ReadPolicies(t.Context(), storage.PolicyRead{MaxBytes: 11}, scopes...)
	if err != nil || len(got) != 3 || string(got[0].Document) != "four" || got[1].Revision != 0 || string(got[2].Document) != "and six" {
		t.Errorf("reading 11 bytes with a limit of 11 = %v, %v", got, err)
	}
}

// RunDurablePolicyRoom tests that an engine remembers the use of policies when it is opened again. While the
// store is closed, downgrade makes it one of a holdmail that did not record that use.
func RunDurablePolicyRoom(t *testing.T, at func(t testing.TB) (d Durable, downgrade func())) {
	ann, bob := scope("ann", ""), scope("bob", "")
	for name, upgraded := range map[string]bool{"mail keeps a policy over restarts": false, "older policies count from the upgrade": true} {
		t.Run(name, func(t *testing.T) {
			c := clock.NewFake(start)
			o := Options(c)
			roomFor(1)(&o)
			d, downgrade := at(t)
			b := &fixture{t, d.Open(t, o), c}
			b.mustSetPolicy(ann, "moved")
			c.Advance(200 * day)
			if !upgraded {
				b.readForMail(ann)
			}
			b.wantKept(b.Close())
			if upgraded {
				downgrade()
			}
			b.Engine = d.Open(t, o)
			c.Advance(90 * day)
			b.wantKept(b.Close())
			b.Engine = d.Open(t, o)
			b.wantFull(b.setPolicy(bob, "", storage.Source{}))
			b.wantPolicy(ann, 1, "moved")
			c.Advance(day)
			b.mustSetPolicy(bob, "")
		})
	}
}
