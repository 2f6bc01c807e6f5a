package receiving

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// maxLeft is how many parts of one mailbox a fetch can name as saved.
	maxLeft = 10_000
	// maxPasses limits the passes that repeat a failed one.
	maxPasses = 4
	// takeTimeout is how long the removal of parts may take after a fetch has failed.
	takeTimeout = 10 * time.Second
)

// visit is one fetch from a mailbox. It saves parts, and leaves them at the relay until their message has come, so that the
// computer which gets the message can get all of them. It needs further passes over the mailbox only for parts.
type visit struct {
	collector
	relay   *client.Client
	sorter  *sorter
	left    inbox.Left
	offline *opening.Opener // nil before its first use

	places     map[string]int      // the index in left.Parts of each of the relay's ids
	seen       map[string]bool     // the relay's ids of the parts in the last pass
	atRelay    map[string]bool     // the ids of the parts before the present message of a pass
	held       map[string]bool     // the ids of the parts whose message the last pass has left at the relay
	room       int64               // one sender's share in bytes, or 0 if the relay cannot skip, and no part may stay
	isMistaken bool                // the last pass has skipped a message that is not the saved one
	isFull     bool                // the disk has no room for further parts
	lacking    map[string]claimant // for the parts that the inbox lacks, the message that links to each
	awaitsRoom bool                // a stranger's message or its parts stay at the relay
	dropped    map[string][]string // the ids of the parts of each message that a blocked sender has written
	wanted     map[string]bool     // the ids of the parts that the next pass downloads again
}

// run fetches the messages after a cursor, and returns the next one.
func (v *visit) run(ctx context.Context, mailbox string, from cursor, wait time.Duration) (cursor, error) {
	saved := v.inbox.Mailboxes().Left(mailbox)
	before := cmp.Or(from.unsaved, &saved)
	v.left.Parts = slices.Clone(before.Parts)
	v.sorter.store.TakesPart = v.takesPart
	v.sorter.store.TakesMessage = func(e inbox.Entry, m client.Message) bool {
		return !v.drops(e, m.Envelope) && v.takesMessage(ctx, e, m)
	}
	err := v.fetchMail(ctx, from.after, wait)
	switch {
	case len(v.left.Parts) == 0:
	case err == nil:
		err = v.finishParts(ctx)
	case v.room == 0 && !v.keepsAll():
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeTimeout)
		defer cancel()
		v.take(ctx, v.left.Parts) // a failure only repeats downloads
	}
	if err == nil || v.awaitsRoom {
		v.gatherer.noteDeclined(mailbox, v.awaitsRoom)
	}
	if len(v.left.Parts) > len(before.Parts) {
		v.sorter.store.MarkUsed()
	}
	next := cursor{after: v.sorter.after, since: from.since, isUnmarked: from.isUnmarked || !slices.Equal(before.Parts, v.left.Parts)}
	if !slices.Equal(saved.Parts, v.left.Parts) && v.withInboxFolder(func() error { return v.inbox.Mailboxes().KeepLeft(mailbox, v.left) }) != nil {
		next.unsaved = &v.left // another command repeats the downloads
	}
	// While parts keep coming, the round trip would leave the line idle, and their message makes it needless.
	isFollowingUpload := wait > 0 && v.sorter.store.HasNewParts()
	if next.isUnmarked && err == nil && !isFollowingUpload {
		v.markRead(ctx)
		next.isUnmarked = false
	}
	return next, err
}

// markRead tells a relay that can skip that the parts are saved, so that their expiry is no loss.
func (v *visit) markRead(ctx context.Context) {
	var saved []string
	for _, p := range v.left.Parts {
		if !v.isLoose(p) {
			return
		}
		saved = append(saved, p.RelayID)
	}
	if len(saved) == 0 || v.room == 0 || v.keepsAll() || isOfWallet(v.owner) {
		return
	}
	after := ""
	if len(saved) > 1 {
		after = saved[len(saved)-2]
	}
	v.relay.WithSaved(saved, func(int64) {}).MarkRead(ctx, v.owner, after) // after a failure, the owner may be warned without need
}

// fetchMail makes a pass, and lets the messages claim. It repeats a pass that has failed because of parts.
func (v *visit) fetchMail(ctx context.Context, after string, wait time.Duration) (err error) {
	for range maxPasses {
		err = v.pass(ctx, after, wait)
		after, wait, v.wanted = "", 0, nil
		hasFreed := v.review(ctx, durable.IsFull(err))
		hasPartsInTheWay := hasFreed || (!v.isFull && len(v.left.Parts) > 0)
		switch {
		case durable.IsFull(err) && hasPartsInTheWay:
			v.isFull = true
		case !v.isMistaken:
			return err
		}
	}
	return err
}

// pass fetches the messages after a cursor. Without one, it fetches all but the parts that were left.
func (v *visit) pass(ctx context.Context, after string, wait time.Duration) error {
	var saved []string
	v.places, v.seen, v.room, v.isMistaken = map[string]int{}, map[string]bool{}, 0, false
	v.atRelay, v.held = map[string]bool{}, map[string]bool{}
	for i, p := range v.left.Parts {
		v.places[p.RelayID] = i
		if after != "" {
			v.atRelay[p.ID] = true
		}
		if after == "" && !v.wanted[p.ID] {
			saved = append(saved, p.RelayID)
		}
	}
	relay := v.relay.WithSaved(saved, func(room int64) { v.room = room })
	v.sorter.begin(after)
	err := v.fetchAnswers(ctx, *relay, v.sorter, wait)
	v.dropParts()
	v.left.Parts = slices.DeleteFunc(v.left.Parts, func(p inbox.LeftPart) bool { return p.ID == "" })
	if err == nil && after == "" && slices.ContainsFunc(v.left.Parts, v.isUnseen) { // another computer has taken them
		gone := slices.DeleteFunc(slices.Clone(v.left.Parts), func(p inbox.LeftPart) bool { return v.seen[p.RelayID] })
		v.withInbox(func() error { return v.inbox.Loose().NoteGone(gone) }) // after a failure, the owner is only told without need
		v.left.Parts = slices.DeleteFunc(v.left.Parts, v.isUnseen)
	}
	return err
}

// isSkipped reports whether the relay has left out the envelope of a message.
func (v *visit) isSkipped(m client.Message) bool {
	i, isLeft := v.places[m.ID]
	if !isLeft || m.Envelope != "" {
		return false
	}
	if v.left.Parts[i].Received.Equal(m.Received) {
		v.seen[m.ID], v.atRelay[v.left.Parts[i].ID] = true, true
	} else { // a relay that has gone back to an earlier state uses its ids again
		v.left.Parts[i].ID, v.isMistaken = "", true
	}
	return true
}

// takesPart reports whether a part is to be saved. Until a message wants it, it may be a stranger's.
func (v *visit) takesPart(id string, bytes int) bool {
	return v.wanted[id] || (!v.isFull && len(v.left.Parts) < maxLeft && v.sorter.store.Fits(bytes))
}

func leftOf(e inbox.Entry, m client.Message) inbox.LeftPart {
	return inbox.LeftPart{ID: e.ID, RelayID: m.ID, Bytes: int64(len(m.Envelope)), Received: m.Received, Fetched: time.Now()}
}

// list notes what stays at the relay, and reports whether the list had room for it.
func (v *visit) list(p inbox.LeftPart) bool {
	switch i, isLeft := v.places[p.RelayID]; {
	case isLeft:
		v.left.Parts[i] = p
	case len(v.left.Parts) < maxLeft:
		v.places[p.RelayID] = len(v.left.Parts)
		v.left.Parts = append(v.left.Parts, p)
	default:
		return false
	}
	v.seen[p.RelayID], v.atRelay[p.ID] = true, true
	return true
}

// holds reports whether a message links to a part that the relay has, and the inbox lacks. It then stays there with all its
// parts, so that another computer can get the whole file. A deleted message does not, because no fetch would get its parts.
func (v *visit) holds(e inbox.Entry, envelope string) bool {
	if len(v.atRelay) == 0 {
		return false
	}
	if v.offline == nil {
		v.offline = v.offlineOpener()
	}
	ids := slices.DeleteFunc(v.offline.PartsIn(e, []byte(envelope)), func(id string) bool { return !v.atRelay[id] })
	if len(ids) == 0 {
		return false
	}
	v.sorter.Sync() // the pickup reports the error
	lacking := slices.DeleteFunc(slices.Clone(ids), v.inbox.Loose().Has)
	isClaimed, _ := v.inbox.Claims().Claimed(lacking) // release reports the error
	if len(slices.DeleteFunc(lacking, isClaimed)) == 0 || v.sorter.store.WasDeleted(e) {
		return false
	}
	for _, id := range ids {
		v.held[id] = true
	}
	return true
}

// isUnseen reports whether the last pass has not shown that a part is at the relay. Its id may then be another message's.
func (v *visit) isUnseen(p inbox.LeftPart) bool { return !v.seen[p.RelayID] }

func (v *visit) isLoose(p inbox.LeftPart) bool { return v.inbox.Loose().Has(p.ID) }

// review lets the messages claim, and keeps the loose parts within their bound. It reports whether it has removed any.
func (v *visit) review(ctx context.Context, isFull bool) (hasFreed bool) {
	if len(v.left.Parts) == 0 && !isFull {
		return false
	}
	atRelay := map[string]bool{}
	v.lacking = map[string]claimant{}
	isClaimed, _ := v.inbox.Claims().Claimed(v.left.IDs()) // release reports the error
	for _, p := range v.left.Parts {
		atRelay[p.ID] = atRelay[p.ID] || v.seen[p.RelayID]
		if !p.IsDeclined && !isClaimed(p.ID) && !v.isLoose(p) {
			v.lacking[p.ID] = claimant{}
		}
	}
	return v.gatherer.review(ctx, atRelay, v.lacking, isFull)
}
