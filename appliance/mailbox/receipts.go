package mailbox

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/receipts"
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
	ids, err := s.depositCopies(ctx, packed, accepted)
	if err != nil {
		return nil, err
	}
	if !accepted[0].part { // no later deposit would find a loss during this one
		if _, err := s.Receipts.Check(ctx, e.Shown, names); err != nil {
			return nil, err
		}
		return ids, nil
	}
	receipt, err := before.Receipt(ctx)
	if err != nil {
		return nil, err
	}
	if e.Give != nil {
		e.Give(receipt)
	}
	return ids, nil
}

// removing calls remove, which deletes mail of an owner from the named mailbox. If that is a discard, it ends the receipts
// for the mailbox, whether or not there is mail: a sender could otherwise tell whether the owner has read.
func (s *Service) removing(ctx context.Context, owner did.ID, name string, remove func() (int, error)) (removed int, err error) {
	isKept := s.Owners == nil || s.Owners.Keeps(owner)
	if s.Receipts == nil || !receipts.IsDiscard(ctx) || !isKept {
		return remove()
	}
	// The record comes first, so that a crash leaves no valid receipt for a part that is gone.
	if s.Receipts.Discard(ctx, name) == nil {
		return remove()
	}
	if removed, err = remove(); err != nil { // it may make the room that the record needs
		return removed, err
	}
	return removed, s.Receipts.Discard(ctx, name)
}
