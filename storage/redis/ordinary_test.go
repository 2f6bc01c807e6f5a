//go:build slow

package redis_test

import (
	"errors"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestAddUnlessPolicyNoticesAPolicyOfAnotherRelay(t *testing.T) {
	t.Parallel()
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	s, other := openWaiting(t, server.URL, 0), openWaiting(t, server.URL, 0)
	m, e := s.Mailbox(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("mail")}
	if ids, err := m.AddUnlessPolicy(t.Context(), e); len(ids) != 1 || err != nil || !m.MayLackPolicy("ann") {
		t.Errorf("without a policy: %v, %v", ids, err)
	}
	record := storage.PolicyRecord{Revision: 1, Document: []byte("{}")}
	if err := other.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: "ann"}, record, storage.Source{}); err != nil {
		t.Fatal(err)
	}
	if _, err := m.AddUnlessPolicy(t.Context(), e); !errors.Is(err, storage.ErrChanged) {
		t.Errorf("with a policy: %v; want %v", err, storage.ErrChanged)
	}
	if ann, bob := m.MayLackPolicy("ann"), m.MayLackPolicy("bob"); ann || !bob {
		t.Errorf("MayLackPolicy is %t for ann and %t for bob; want false and true", ann, bob)
	}
	if totals, err := s.Recount(t.Context()); totals.Messages != 1 || err != nil {
		t.Errorf("Recount = %v, %v; want one message", totals, err)
	}
}
