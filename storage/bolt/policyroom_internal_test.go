package bolt

import (
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestTheUseOfAPolicyTakesOneCommitADay(t *testing.T) {
	c := clock.NewFake(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	s, err := OpenMemory(Options{Options: storagetest.Options(c)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ann := storage.PolicyScope{Recipient: "ann"}
	if err := s.Mailbox().SetPolicy(t.Context(), ann, storage.PolicyRecord{Revision: 1}, storage.Source{}); err != nil {
		t.Fatal(err)
	}
	before := s.logState(t).commit
	for range 3 * 24 {
		c.Advance(time.Hour)
		if _, err := s.Mailbox().ReadPolicies(t.Context(), storage.PolicyRead{ForMail: true}, ann, storage.PolicyScope{Recipient: "without a policy"}); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.logState(t).commit - before; got != 3 {
		t.Errorf("%d commits in three days, want 3", got)
	}
}

// Version 7 records the use of policies. Those of version 6 count from the upgrade.
func TestOpenVersion7(t *testing.T) {
	const day = 24 * time.Hour
	for name, left := range map[string]time.Duration{
		"version6-closed.db.gz": 91 * day, "version6-crashed.db.gz": 91 * day,
		"version7-closed.db.gz": 41 * day, "version7-crashed.db.gz": 41 * day,
	} {
		t.Run(name, func(t *testing.T) {
			c, o := clock.NewFake(createdAt()), smallOptions()
			c.Advance(50 * day)
			o.Clock, o.Policies.Bytes = c, storage.PolicyRecordBytes+100
			s := mustOpen(t, unpack(t, name, t.TempDir()), o)
			another := func() error {
				return s.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: "eve"}, storage.PolicyRecord{Revision: 1}, storage.Source{})
			}
			c.Advance(left - time.Second)
			if err := another(); !errors.Is(err, storage.ErrFull) {
				t.Errorf("a second before the policy may be evicted: %v, want %v", err, storage.ErrFull)
			}
			c.Advance(time.Second)
			if err := another(); err != nil {
				t.Errorf("after %v: %v", left, err)
			}
			if _, err := s.Recount(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAnEvictionThatIsRolledBackLeavesTheTotalsAndTheCandidates(t *testing.T) {
	c := clock.NewFake(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	o := storagetest.Options(c)
	o.Policies.Bytes = 2 * storage.PolicyRecordBytes
	s, err := OpenMemory(Options{Options: o})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	setTwo := func(first, second string) {
		t.Helper()
		for _, name := range []string{first, second} {
			if err := s.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: name}, storage.PolicyRecord{Revision: 1}, storage.Source{}); err != nil {
				t.Fatalf("the policy of %s: %v", name, err)
			}
		}
	}
	setTwo("ann", "bob")
	c.Advance(100 * 24 * time.Hour)
	failure := errors.New("a later step fails")
	err = s.do(t.Context(), &task{work: func(t *txn) error {
		for _, name := range []string{"cid", "dan"} {
			key, p := format.PolicyKey(storage.PolicyScope{Recipient: name}), format.Policy{Revision: 1, Used: t.mail.age}
			if _, err := s.makePolicyRoom(t, key, p, false); err != nil {
				return err
			}
			if err := s.putPolicy(t, key, p); err != nil {
				return err
			}
		}
		return failure
	}})
	if !errors.Is(err, failure) {
		t.Fatalf("got %v, want %v", err, failure)
	}
	setTwo("eve", "fay")
	if f, err := s.Figures(t.Context()); err != nil || f.Policies.Records != 2 || f.Policies.Bytes != o.Policies.Bytes || f.Policies.Evicted != 2 {
		t.Errorf("the figures are %+v, %v; want two policies and two evictions", f.Policies, err)
	}
}
