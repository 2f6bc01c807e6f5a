package mailbox

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox/parts"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
)

// depositWithReceipt is depositCopies for a part, or for an envelope that follows parts.
func (s *Service) depositWithReceipt(ctx context.Context, packed []byte, accepted []copies, e receipts.Exchange) ([]string, error) {
	var names []string
	for _, c := range accepted {
		names = append(names, slices.Compact([]string{c.mailbox, c.names[0]})...)
	}
	before, err := s.Receipts.Check(ctx, e.Shown, names)
	if err != nil {
		return nil, err
	}
	for i := range accepted {
		accepted[i].epoch = before.Epoch()
	}
	earliest := time.Now()
	ids, isRepeat, err := s.depositCopies(ctx, packed, accepted)
	if err != nil {
		return nil, err
	}
	if !accepted[0].part { // no later deposit would find a loss during this one
		if _, err := s.Receipts.Check(ctx, e.Shown, names); err != nil {
			return nil, err
		}
		return ids, nil
	}
	if isRepeat { // the window begins only when the first copy is stored
		earliest = earliest.Add(-2 * repeatWindow)
	}
	receipt, err := before.Receipt(ctx, earliest)
	if err != nil {
		return nil, err
	}
	if e.Give != nil {
		e.Give(receipt)
	}
	return ids, nil
}

// removing calls remove, which deletes mail of an owner from the named mailbox. A discard of all mail up to a time ends the
// receipts of the uploads that began by then, whether or not their parts are there: a sender could otherwise tell whether
// the owner has read. A discard of single messages ends all receipts if one of them is a part.
func (s *Service) removing(ctx context.Context, owner did.ID, name string, ids []string, remove func() (int, error)) (removed int, err error) {
	before, isDiscard := receipts.DiscardOf(ctx)
	isKept := s.Owners == nil || s.Owners.Keeps(owner)
	if s.Receipts == nil || !isDiscard || !isKept {
		return remove()
	}
	if before.IsZero() && !s.mayNamePart(ctx, name, ids) {
		return remove()
	}
	// The record comes first, so that a crash leaves no valid receipt for a part that is gone.
	if s.Receipts.Discard(ctx, name, before) == nil {
		return remove()
	}
	if removed, err = remove(); err != nil { // it may make the room that the record needs
		return removed, err
	}
	return removed, s.Receipts.Discard(ctx, name, before)
}

// mayNamePart reports whether one of the ids is that of a part in a mailbox, or the store does not show that none is.
func (s *Service) mayNamePart(ctx context.Context, mailbox string, ids []string) bool {
	ids = slices.Sorted(slices.Values(ids))
	left := len(ids)
	for m, err := range s.Store.List(ctx, mailbox, "") {
		if err != nil || left == 0 {
			return left > 0
		}
		if _, isNamed := slices.BinarySearch(ids, m.ID); !isNamed {
			continue
		}
		left--
		if parts.MayBe(m.Body) {
			return true
		}
	}
	return false
}
