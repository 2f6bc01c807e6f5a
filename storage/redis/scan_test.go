//go:build slow

package redis

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// severalPages is a number of elements that no scan returns at once.
const severalPages = 2000

// replaceable returns a store, and a function that replaces its server by one with the saved data in another order.
func replaceable(t *testing.T) (s *Store, server *redistest.Server, replace func()) {
	t.Helper()
	server = redistest.New(t, "--appendonly", "no")
	server.Start(t)
	o := storagetest.Options(clock.System{})
	o.Caps = storage.Caps{RecipientBytes: 1 << 30, TotalBytes: 1 << 30, RecipientMessages: 1 << 20, TotalMessages: 1 << 20, Challenges: 1}
	s, err := Open(Options{Options: o, URL: server.URL, CopyBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s, server, func() {
		server.Kill(t)
		server.Start(t)
		redistest.WaitFor(t, "the store does not reach the new server", func() bool {
			_, err := s.Transfer().Origin(t.Context())
			return err == nil
		})
	}
}

func TestMigrationSkipsNoPolicyWhenTheServerIsReplaced(t *testing.T) {
	t.Parallel()
	s, server, replace := replaceable(t)
	for i := range severalPages {
		p := storage.KeptPolicy{Recipient: storage.NameOf(fmt.Sprint(i)), Revision: 1, Document: []byte("{}")}
		if err := s.Transfer().SetPolicy(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	seen := map[storage.Name]bool{}
	for p, err := range s.Transfer().Policies(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		if len(seen) == 0 {
			server.Do(t, "SAVE")
			replace()
		}
		seen[p.Recipient] = true
	}
	if len(seen) != severalPages {
		t.Errorf("%d policies are listed; want %d", len(seen), severalPages)
	}
}

func TestMigrationFailsIfTheNewServerMayLackPartsOfTheIndex(t *testing.T) {
	t.Parallel()
	s, server, replace := replaceable(t)
	reference := server.Reference(t)
	for range maxDescribedPerCall + 1 {
		reference.Add(t, "ann", "{}")
	}
	server.Do(t, "SAVE")
	listed, last := 0, error(nil)
	for _, err := range s.Transfer().Envelopes(t.Context()) {
		if listed++; listed == 1 {
			replace()
		}
		last = err
	}
	if !errors.Is(last, storage.ErrUnavailable) {
		t.Errorf("the list ends after %d of %d messages with %v; want %v", listed, maxDescribedPerCall+1, last, storage.ErrUnavailable)
	}
}

func TestSurveySkipsNoMailboxWhenTheServerIsReplaced(t *testing.T) {
	t.Parallel()
	s, server, replace := replaceable(t)
	reference := server.Reference(t)
	for i := range severalPages {
		reference.Add(t, fmt.Sprint("did:cid:", i), "{}")
	}
	for step := 0; s.survey.ended == 0; step++ {
		if step == 2 { // the empty index is compared, and the first mailboxes are found
			server.Do(t, "SAVE")
			replace()
		}
		if err := s.surveyStep(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := s.Totals(t.Context()); got.Messages != severalPages || err != nil {
		t.Errorf("Totals = %+v, %v; want %d messages", got, err, severalPages)
	}
}

func TestSearchSkipsNothingWhenTheServerIsReplaced(t *testing.T) {
	t.Parallel()
	s, server, replace := replaceable(t)
	members := []any{challengeIndex}
	for i := range severalPages {
		members = append(members, 1, i)
	}
	tries, full := 0, refusal{severalPages, true, challengeIndex}.status()
	err := s.withFreshCounts(t.Context(), func() error {
		switch tries++; tries {
		case 1:
			server.Do(t, "ZADD", members...)
		case 2:
			server.Do(t, "SAVE")
			replace()
			server.Do(t, "ZADD", members...) // a new server ends all challenges
		}
		return full
	})
	if left := server.Do(t, "ZCARD", challengeIndex); left != int64(0) || err != full {
		t.Errorf("%v stale members are left, and the result is %v; want none, and %v", left, err, full)
	}
}
