package mailbox_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

const partForAnn = `{"protected":"eyJob2xkbWFpbF9wYXJ0Ijp0cnVlfQ","ciphertext":"eA","recipients":[{"header":{"kid":"did:cid:ann#k"}}]}`

// uploads is a service with receipts. The store refuses the next refusals changes of its rows.
type uploads struct {
	storage.Rows
	t        *testing.T
	service  *mailbox.Service
	refusals int
}

func newUploads(t *testing.T) *uploads {
	engine, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.System{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	u := &uploads{Rows: engine.Rows(), t: t}
	book := receipts.OfFile(u, func() (uint64, error) { return 1, nil })
	u.service = &mailbox.Service{Store: engine.Mailbox(), MaxRecipients: 1, Receipts: book}
	return u
}

func (u *uploads) Change(ctx context.Context, c storage.RowChange) error {
	if u.refusals > 0 {
		u.refusals--
		return storage.ErrDiskFull
	}
	return u.Rows.Change(ctx, c)
}

// deposit shows a receipt, wants an error, and returns the ids and the next receipt.
func (u *uploads) deposit(packed, shown string, want error) (ids []string, receipt string) {
	u.t.Helper()
	ctx := receipts.WithExchange(u.t.Context(), receipts.Exchange{Shown: shown, Give: func(r string) { receipt = r }})
	ids, err := u.service.Deposit(ctx, []byte(packed), mailbox.Labels{})
	if !errors.Is(err, want) {
		u.t.Fatalf("Deposit = %v, want %v", err, want)
	}
	return ids, receipt
}

func (u *uploads) discard(ids ...string) {
	u.t.Helper()
	if removed, err := u.service.Remove(receipts.AsDiscard(u.t.Context(), time.Now().Add(time.Hour)), ann, ids); removed != len(ids) || err != nil {
		u.t.Fatalf("Remove = %d, %v; want %d", removed, err, len(ids))
	}
}

func (u *uploads) decides(d mailbox.Decision) {
	u.service.Policies = &policies{decisions: map[string]mailbox.Decision{"ann": d}}
}

func TestAForwardedPartGetsAReceipt(t *testing.T) {
	u := newUploads(t)
	u.decides(mailbox.Decision{Away: true, Job: []byte("move"), Relays: 1})
	_, receipt := u.deposit(partForAnn, "", nil)
	if receipt == "" {
		t.Fatal("got no receipt, want one")
	}
	u.deposit(general("did:cid:ann#k"), receipt, nil)
}

func TestADiscardInTheArchiveConcernsPartsThatAreOnlyThere(t *testing.T) {
	u := newUploads(t)
	u.decides(mailbox.Decision{Away: true, Archive: true})
	ids, receipt := u.deposit(partForAnn, "", nil)
	if removed, err := u.service.RemoveArchived(receipts.AsDiscard(t.Context(), time.Time{}), ann, ids); removed != 1 || err != nil {
		t.Fatalf("RemoveArchived = %d, %v; want 1", removed, err)
	}
	u.deposit(partForAnn, receipt, receipts.ErrLost)
}

func TestARefusedSenderLearnsOfNoDiscard(t *testing.T) {
	u := newUploads(t)
	_, receipt := u.deposit(partForAnn, "", nil)
	refusal := &mailbox.Refusal{Code: "policy_rejected"}
	u.decides(mailbox.Decision{Refused: refusal})
	u.discard()
	u.deposit(partForAnn, receipt, refusal)
}

func TestADiscardWhileTheMessageIsStoredIsALoss(t *testing.T) {
	u := newUploads(t)
	ids, receipt := u.deposit(partForAnn, "", nil)
	u.service.Arrived = func([]string) { u.discard(ids...) }
	u.deposit(general("did:cid:ann#k"), receipt, receipts.ErrLost)
}

func TestADiscardThatFindsNoRoomIsRecordedAfterTheRemoval(t *testing.T) {
	u := newUploads(t)
	ids, receipt := u.deposit(partForAnn, "", nil)
	u.refusals = 1
	u.discard(ids...)
	u.deposit(partForAnn, receipt, receipts.ErrLost)
}
