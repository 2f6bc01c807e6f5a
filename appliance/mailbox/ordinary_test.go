package mailbox_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/storage"
)

// ordinary is a store in which bob has a policy, and that does not say so in advance.
type ordinary struct{ recorder }

func (*ordinary) MayLackPolicy(string) bool { return true }

func (o *ordinary) AddUnlessPolicy(ctx context.Context, e storage.Envelope) ([]string, error) {
	if e.Recipients[0] == "did:cid:bob" {
		return nil, storage.ErrChanged
	}
	ids, err := o.AddAll(ctx, []storage.Envelope{e})
	if err != nil {
		return nil, err
	}
	return ids[0], nil
}

func TestOnlyOrdinaryMailIsStoredWithoutAskingThePolicies(t *testing.T) {
	for _, tt := range []struct {
		name          string
		to            []string
		labels        mailbox.Labels
		bob           mailbox.Decision
		failure, want error
		asked, stored int // after a deposit and its repeat
	}{
		{name: "no policy", to: []string{"did:cid:ann#k"}, asked: 1, stored: 1},
		{name: "a label", to: []string{"did:cid:ann#k"}, labels: mailbox.Labels{Tag: "bills"}, asked: 2, stored: 1},
		{name: "two recipients", to: []string{"did:cid:ann#k", "did:cid:cy#k"}, asked: 2, stored: 1},
		{name: "a policy with a short time", to: []string{"did:cid:bob#k"}, bob: mailbox.Decision{TTL: time.Hour}, asked: 2, stored: 1},
		{name: "a policy that refuses", to: []string{"did:cid:bob#k"}, bob: mailbox.Decision{Refused: &mailbox.Refusal{}}, want: mailbox.ErrRefused, asked: 2},
		{name: "a failure is not tried again", to: []string{"did:cid:ann#k"}, failure: storage.ErrUnavailable, want: storage.ErrUnavailable},
	} {
		t.Run(tt.name, func(t *testing.T) {
			store, p := &ordinary{recorder{err: tt.failure}}, &policies{decisions: map[string]mailbox.Decision{"bob": tt.bob}}
			arrived := 0
			s := &mailbox.Service{
				Store: store, Ordinary: store, Policies: p, MaxRecipients: 2, Recent: mailbox.NewRecent(time.Hour), StoreTTL: 24 * time.Hour,
				Arrived: func([]string) { arrived++ },
			}
			for range 2 {
				if ids, err := s.Deposit(t.Context(), []byte(general(tt.to...)), tt.labels); !errors.Is(err, tt.want) || err == nil && len(ids) != len(tt.to) {
					t.Errorf("Deposit = %v, %v; want %v", ids, err, tt.want)
				}
			}
			if len(p.asked) != tt.asked || len(store.added) != tt.stored || arrived != tt.stored {
				t.Errorf("asked %d times, stored %d, announced %d; want %d, and %d of both", len(p.asked), len(store.added), arrived, tt.asked, tt.stored)
			}
		})
	}
}
