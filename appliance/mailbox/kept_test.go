package mailbox_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/owners"
)

func TestAClosedRelayStoresForItsOwnersAndChargesForAll(t *testing.T) {
	for _, tt := range []struct {
		name    string
		named   []string
		kept    []string
		charged int64 // at most, in the last call of Charge before the store
	}{
		{"owners only", []string{"did:cid:ann#1"}, []string{"did:cid:ann"}, 512},
		{"an owner among others", []string{"did:cid:eve#1", "did:cid:ann#1", "did:cid:bob#1"}, []string{"did:cid:ann"}, 3 * 512},
		{"others only", []string{"did:cid:eve#1", "did:cid:bob#1"}, nil, 2 * 512},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, charged := &recorder{}, int64(0)
			s := &mailbox.Service{
				Store: r, MaxRecipients: 3, Recent: mailbox.NewRecent(time.Hour),
				Owners: owners.New([]did.ID{"did:cid:ann"}), OwnerTTL: time.Hour,
				Charge: func(_ context.Context, bytes int64) error { charged = max(charged, bytes); return nil },
			}
			ids, err := s.Deposit(t.Context(), []byte(general(tt.named...)), mailbox.Labels{})
			if !slices.Equal(ids, tt.kept) || errors.Is(err, mailbox.ErrNotKept) != (tt.kept == nil) {
				t.Errorf("Deposit = %v, %v; want %v", ids, err, tt.kept)
			}
			if len(r.added) != len(tt.kept) || len(r.added) > 0 && r.added[0].TTL != time.Hour {
				t.Errorf("the store got %+v, want the TTL of an owner", r.added)
			}
			if charged != tt.charged {
				t.Errorf("charged %d bytes, want %d", charged, tt.charged)
			}
		})
	}
}

func TestOnlyOwnersOnTheListKeepMailLonger(t *testing.T) {
	list, err := owners.Parse([]byte("did:cid:ann\n*"))
	if err != nil {
		t.Fatal(err)
	}
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 3, Owners: list, OwnerTTL: time.Hour}
	for _, to := range [][]string{{"did:cid:bob#1"}, {"did:cid:bob#1", "did:cid:ann#1"}, {"did:cid:ann#1"}} {
		if _, err := s.Deposit(t.Context(), []byte(general(to...)), mailbox.Labels{}); err != nil {
			t.Fatal(err)
		}
	}
	if r.added[0].TTL != 0 || r.added[1].TTL != 0 || r.added[2].TTL != time.Hour {
		t.Errorf("TTL %v for bob, %v for both, %v for ann; want 0, 0 and an hour", r.added[0].TTL, r.added[1].TTL, r.added[2].TTL)
	}
}

func TestTheStoreLearnsWhichRecipientsAreOnTheList(t *testing.T) {
	list, err := owners.Parse([]byte("did:cid:ann\n*"))
	if err != nil {
		t.Fatal(err)
	}
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 3, Owners: list}
	if _, err := s.Deposit(t.Context(), []byte(general("did:cid:bob#1", "did:cid:ann#1")), mailbox.Labels{}); err != nil {
		t.Fatal(err)
	}
	if got, want := r.added[0].Listed, []string{"did:cid:ann"}; !slices.Equal(got, want) {
		t.Errorf("Listed = %q, want %q", got, want)
	}
}
