package receiving

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// uploadTime is how long a part stays at the relay for its message. Its sender posts all parts again after that.
	uploadTime = 24 * time.Hour
	// minPartBytes is what a small part counts as, because a share also limits the number of messages.
	minPartBytes = 4 << 10
)

// errNoRoom means that a fetch has saved all mail, except for parts that a contact's message lacks.
var errNoRoom = errors.New("parts of a file stay at the relay, because there is no space left for them")

// finishParts fetches the parts that messages lack and the declined messages, as far as they fit. It removes the parts that need
// not stay at the relay.
func (v *visit) finishParts(ctx context.Context) error {
	if v.wanted = v.declinedThatFit(); len(v.wanted) > 0 {
		if err := v.fetchMail(ctx, "", 0); err != nil {
			return err
		}
	}
	if v.wanted = v.lackingThatFit(); len(v.wanted) > 0 {
		if err := v.fetchMail(ctx, "", 0); err != nil {
			return err
		}
	}
	if err := v.release(ctx); err != nil {
		return err
	}
	var err error
	fitting := v.lackingThatFit()
	for _, p := range v.left.Parts {
		switch message := v.lacking[p.ID]; {
		case p.IsDeclined:
			v.awaitsRoom = true
		case message.id == "", fitting[p.ID] && !v.isFull:
		case message.isOfContact:
			err = fmt.Errorf("%w in %s", errNoRoom, v.inbox)
		default:
			v.awaitsRoom = true
		}
	}
	return err
}

// lackingThatFit returns the lacking parts of the messages for which the disk has room.
func (v *visit) lackingThatFit() map[string]bool {
	needs, isCounted := map[claimant]int64{}, map[string]bool{}
	for _, p := range v.left.Parts {
		message, bytes := v.lacking[p.ID], p.Bytes
		if !message.isOfContact {
			bytes = inbox.CostOf(bytes)
		}
		if message.id != "" && !isCounted[p.ID] {
			needs[message] += bytes
			isCounted[p.ID] = true
		}
	}
	room, fits := inbox.RoomAt(string(v.inbox)), map[claimant]bool{}
	for message, bytes := range needs {
		if message.isOfContact && bytes <= room.Free {
			fits[message], room = true, inbox.Room{Free: room.Free - bytes, Spare: room.Spare - bytes}
		}
	}
	for message, bytes := range needs {
		if !message.isOfContact && bytes <= room.Spare {
			fits[message], room.Spare = true, room.Spare-bytes
		}
	}
	wanted := map[string]bool{}
	for id, message := range v.lacking {
		if fits[message] {
			wanted[id] = true
		}
	}
	return wanted
}

// release removes the claimed parts from the relay, and takes those that are in somebody's way or have waited in vain.
func (v *visit) release(ctx context.Context) error {
	if v.sorter.keepAll {
		return nil
	}
	claimed, due, err := v.due()
	if err != nil {
		return err
	}
	v.wanted = v.gatherer.admit(slices.DeleteFunc(slices.Clone(due), v.isLoose))
	if len(v.wanted) > 0 || slices.ContainsFunc(slices.Concat(claimed, v.looseAmong(due)), v.isUnseen) {
		if err := v.fetchMail(ctx, "", 0); err != nil {
			return err
		}
		if claimed, due, err = v.due(); err != nil {
			return err
		}
	}
	if err := v.remove(ctx, claimed); err != nil {
		return err
	}
	return v.take(ctx, due)
}

func (v *visit) looseAmong(parts []inbox.LeftPart) []inbox.LeftPart {
	return slices.DeleteFunc(slices.Clone(parts), func(p inbox.LeftPart) bool { return !v.isLoose(p) })
}

// due returns the parts that messages have claimed, and the others that must not wait for their message.
func (v *visit) due() (claimed, due []inbox.LeftPart, err error) {
	isClaimed, err := v.inbox.Claims().Claimed(v.left.IDs())
	if err != nil {
		return nil, nil, err
	}
	var waiting []inbox.LeftPart
	for _, p := range v.left.Parts {
		switch {
		case v.held[p.ID], p.IsDeclined:
		case isClaimed(p.ID), v.isDropped(p.ID):
			claimed = append(claimed, p)
		default:
			waiting = append(waiting, p)
		}
	}
	isCrowded, refusal := v.isCrowded(waiting), v.gatherer.lastRefusal(v.relay)
	for _, p := range waiting {
		wasInTheWay := !refusal.IsZero() && !refusal.Before(p.Received)
		if isCrowded || wasInTheWay || isOverdue(p) {
			due = append(due, p)
		}
	}
	return claimed, due, nil
}

func isOverdue(p inbox.LeftPart) bool { return time.Since(p.Fetched).Abs() > uploadTime }

// isCrowded reports whether parts fill the list, or half of one sender's share. A reader cannot tell senders apart.
func (v *visit) isCrowded(parts []inbox.LeftPart) bool {
	var bytes int64
	for _, p := range parts {
		bytes += max(p.Bytes, minPartBytes)
	}
	return 2*bytes >= v.room || len(parts) >= maxLeft
}

// take is like remove for those of the parts that are loose.
func (v *visit) take(ctx context.Context, parts []inbox.LeftPart) error {
	if len(parts) == 0 {
		return nil
	}
	err := v.withInbox(func() (err error) {
		parts, err = v.inbox.Loose().Take(slices.DeleteFunc(slices.Clone(parts), v.isUnseen))
		return err
	})
	switch {
	case durable.IsFull(err): // a full disk takes no more parts
		return nil
	case err != nil:
		return err
	}
	return v.remove(ctx, parts)
}

// remove removes parts that the last pass has seen from the relay, and from the list.
func (v *visit) remove(ctx context.Context, parts []inbox.LeftPart) error {
	if len(parts) == 0 {
		return nil
	}
	var ids []string
	isGone := map[string]bool{}
	for _, p := range parts {
		ids, isGone[p.RelayID] = append(ids, p.RelayID), true
	}
	if _, err := v.relay.Remove(ctx, v.owner, ids); err != nil {
		return fmt.Errorf("acknowledging %d parts that are kept: %w", len(ids), err)
	}
	v.left.Parts = slices.DeleteFunc(v.left.Parts, func(p inbox.LeftPart) bool { return isGone[p.RelayID] })
	return nil
}
