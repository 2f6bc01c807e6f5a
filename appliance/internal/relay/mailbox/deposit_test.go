package mailbox_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/storage"
)

// The engines' test suites test the same methods that the mailbox uses.
// TMP var _ mailbox.Store = storagetest.MailboxStore(nil)

// recorder is a store that records its calls.
type recorder struct {
	added   []storage.Envelope
	listed  string
	after   string
	removed []string
	err     error
	max     int // envelopes that it can store; 0 for any number
}

func (r *recorder) AddAll(_ context.Context, all []storage.Envelope) (ids [][]string, err error) {
	if r.err != nil {
		return nil, r.err
	}
	if r.max > 0 && len(r.added)+len(all) > r.max {
		return nil, storage.ErrFull
	}
	r.added = append(r.added, all...)
	for _, e := range all {
		ids = append(ids, e.Recipients)
	}
	return ids, nil
}

func (r *recorder) List(_ context.Context, recipient, after string) iter.Seq2[storage.Message, error] {
	r.listed, r.after = recipient, after
	return func(yield func(storage.Message, error) bool) {
		_ = yield(storage.Message{ID: "1"}, nil) && yield(storage.Message{}, r.err)
	}
}

func (r *recorder) Remove(_ context.Context, recipient string, ids []string) (int, error) {
	r.removed = append([]string{recipient}, ids...)
	return len(ids), r.err
}

func (r *recorder) Ready(context.Context) error { return r.err }

func TestDepositStoresTheSameBytesForEveryRecipient(t *testing.T) {
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 2}
	packed := " " + general("did:cid:ann#k1", "did:cid:bob#k1") + "\n"
	ids, err := s.Deposit(t.Context(), []byte(packed), mailbox.Labels{})
	want := []string{"did:cid:ann", "did:cid:bob"}
	if err != nil || !slices.Equal(ids, want) {
		t.Fatalf("Deposit = %v, %v", ids, err)
	}
	if len(r.added) != 1 || !slices.Equal(r.added[0].Recipients, want) || string(r.added[0].Body) != packed {
		t.Errorf("the store got %+v", r.added)
	}
}

func TestDepositRefusesAnInvalidEnvelope(t *testing.T) {
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 2}
	for _, packed := range []string{`{}`, general(manyKids(3)...)} {
		if _, err := s.Deposit(t.Context(), []byte(packed), mailbox.Labels{}); !errors.Is(err, mailbox.ErrNotEnvelope) {
			t.Errorf("Deposit(%s) = %v", packed, err)
		}
	}
	if len(r.added) != 0 {
		t.Errorf("the store got %+v", r.added)
	}
}

func TestServiceReturnsTheErrorsOfTheStore(t *testing.T) {
	s := &mailbox.Service{Store: &recorder{err: storage.ErrFull}, MaxRecipients: 2}
	if _, err := s.Deposit(t.Context(), []byte(general("did:cid:ann#k1")), mailbox.Labels{}); !errors.Is(err, storage.ErrFull) {
		t.Errorf("Deposit = %v", err)
	}
	if _, err := s.Remove(t.Context(), "did:cid:ann", nil); !errors.Is(err, storage.ErrFull) {
		t.Errorf("Remove = %v", err)
	}
	if err := s.Ready(t.Context()); !errors.Is(err, storage.ErrFull) {
		t.Errorf("Ready = %v", err)
	}
	var last error
	for _, last = range s.Fetch(t.Context(), "did:cid:ann", "0") {
	}
	if !errors.Is(last, storage.ErrFull) {
		t.Errorf("Fetch ended with %v", last)
	}
}

func TestFetchAndRemoveUseTheOwnersMailbox(t *testing.T) {
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 2}
	for range s.Fetch(t.Context(), "did:cid:ann", "0") {
	}
	removed, err := s.Remove(t.Context(), "did:cid:ann", []string{"1", "2"})
	if r.listed != "did:cid:ann" || r.after != "0" || removed != 2 || err != nil || !slices.Equal(r.removed, []string{"did:cid:ann", "1", "2"}) {
		t.Errorf("listed %q after %q, Remove = %d, %v of %q", r.listed, r.after, removed, err, r.removed)
	}
}

func TestCheckAndChargeStoresNothing(t *testing.T) {
	r, charged := &recorder{}, []int64{}
	refusal := error(nil)
	s := &mailbox.Service{Store: r, MaxRecipients: 2, Charge: func(_ context.Context, bytes int64) error {
		charged = append(charged, bytes)
		return refusal
	}}
	packed := []byte(general("did:cid:ann#k1", "did:cid:bob#k1"))
	if err := s.CheckAndCharge(t.Context(), packed); err != nil {
		t.Error(err)
	}
	if err := s.CheckAndCharge(t.Context(), []byte("{}")); !errors.Is(err, mailbox.ErrNotEnvelope) {
		t.Errorf("CheckAndCharge of an invalid envelope = %v", err)
	}
	if !slices.Equal(charged, []int64{int64(len(packed))}) || len(r.added) != 0 {
		t.Errorf("charged %d for %d bytes, the store got %+v", charged, len(packed), r.added)
	}
	refusal = errors.New("over budget")
	if err := s.CheckAndCharge(t.Context(), packed); !errors.Is(err, refusal) {
		t.Errorf("CheckAndCharge over the budget = %v", err)
	}
}

func TestAnEnvelopeThatNobodyCanReadIsRefused(t *testing.T) {
	r := &recorder{}
	s := &mailbox.Service{Store: r, MaxRecipients: 2}
	if _, err := s.Deposit(t.Context(), []byte(general("did:key:zabc#zabc", "did:jwk:e30#0")), mailbox.Labels{}); !errors.Is(err, mailbox.ErrNoOwner) {
		t.Errorf("Deposit = %v, want ErrNoOwner", err)
	}
	// Another relay may support a member's key that this one does not.
	if _, err := s.Deposit(t.Context(), []byte(general("did:key:zabc#zabc", "did:cid:ann#k1")), mailbox.Labels{}); err != nil {
		t.Error(err)
	}
	if len(r.added) != 1 {
		t.Errorf("the store got %+v", r.added)
	}
}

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

func TestAPartIsNotAnnounced(t *testing.T) {
	message := general("did:cid:ann#k")
	for _, isOrdinary := range []bool{false, true} {
		store, arrived := &ordinary{}, 0
		s := &mailbox.Service{Store: store, MaxRecipients: 1, Recent: mailbox.NewRecent(time.Hour), Arrived: func([]string) { arrived++ }}
		if isOrdinary {
			s.Ordinary = store
		}
		for want, packed := range []string{partForAnn, message} {
			if _, err := s.Deposit(t.Context(), []byte(packed), mailbox.Labels{}); err != nil || arrived != want {
				t.Errorf("with Ordinary %t, deposit %d: %v, and %d announcements; want %d", isOrdinary, want+1, err, arrived, want)
			}
		}
	}
}

func TestBothFormsOfADIDShareOneMailbox(t *testing.T) {
	const short = did.ID("did:peer:4zQmQG5D24PpmziC2zgwq2miigrVRaZTxriSD3m2fuv7WMvY") // the hash of the document below
	for name, kids := range map[string][2]string{
		"short and long": {string(short) + "#mail", string(short) + ":z2M1k7h4psgp4#mail"},
		"long and short": {string(short) + ":z2M1k7h4psgp4#mail", string(short) + "#mail"},
		"long twice":     {string(short) + ":z2M1k7h4psgp4#mail", string(short) + ":z2M1k7h4psgp4#more"},
	} {
		packed := fmt.Sprintf(`{"protected":"e30","ciphertext":"AA","recipients":[{"header":{"kid":%q}},{"header":{"kid":%q}}]}`, kids[0], kids[1])
		if got, err := mailbox.Recipients([]byte(packed), 2); err != nil || !slices.Equal(got, []did.ID{short}) {
			t.Errorf("%s: Recipients = %v, %v; want %s", name, got, err, short)
		}
	}
}
