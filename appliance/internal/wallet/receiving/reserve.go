package receiving

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// lookupInterval is the time between two downloads of a declined message that only claims to be from a contact.
const lookupInterval = 5 * time.Minute

// takesMessage reports whether a message that the inbox lacks is to be saved. It lists a stranger's message that would use
// the disk's reserve, so that the next pass skips it.
func (v *visit) takesMessage(ctx context.Context, e inbox.Entry, m client.Message) bool {
	if v.sorter.store.Fits(len(m.Envelope)) {
		return true
	}
	opener := v.offlineOpener()
	opener.Lookup = v.lookupAmong(opener.Contacts.List)
	msg := opener.SenderOf(e, []byte(m.Envelope))
	if msg.Contact != "" || msg.From.Canonical() == v.owner.DID().Canonical() {
		return true
	}
	declined := leftOf(e, m)
	declined.IsDeclined, declined.Sender, declined.IsProved = true, inbox.SenderKey(senderIn(msg)), msg.Proved
	v.list(declined)
	return false
}

// declinedThatFit returns the declined messages for which the disk has room by now, or that may be from a contact or a
// blocked sender.
func (v *visit) declinedThatFit() map[string]bool {
	if !slices.ContainsFunc(v.left.Parts, isDeclined) {
		return nil
	}
	spare, isKnown, wanted := inbox.RoomAt(string(v.inbox)).Spare, map[string]bool{}, map[string]bool{}
	book := v.offlineOpener().Contacts
	for _, c := range slices.Concat(book.List, book.Blocked) {
		isKnown[inbox.SenderKey(c.DID)] = true
	}
	for _, p := range v.left.Parts {
		isDue := p.IsProved || time.Since(p.Fetched).Abs() > lookupInterval
		switch cost := inbox.CostOf(p.Bytes); {
		case !p.IsDeclined:
		case isKnown[p.Sender] && isDue:
			wanted[p.ID] = true
		case cost <= spare:
			wanted[p.ID], spare = true, spare-cost
		}
	}
	return wanted
}

func isDeclined(p inbox.LeftPart) bool { return p.IsDeclined }

// noteDeclined records whether mail of strangers waits in a mailbox for room, wholly or with its parts.
func (g *gatherer) noteDeclined(mailbox string, waits bool) {
	if waits {
		g.declined.Store(mailbox, true)
	} else {
		g.declined.Delete(mailbox)
	}
}

func (g *gatherer) hasDeclined() bool {
	for range g.declined.Range {
		return true
	}
	return false
}

// tellOfDeclined warns once a day.
func (g *gatherer) tellOfDeclined() {
	now := time.Now().Round(0) // the wall clock also runs while the computer sleeps
	if !g.hasDeclined() || now.Sub(g.toldOfDeclined).Abs() < 24*time.Hour {
		return
	}
	g.toldOfDeclined = now
	g.Notify.While("declined", g.hasDeclined).Warn(
		"mail from strangers waits at the relay until you make room on the disk of %s; it may expire there, or fill your mailbox", g.inbox)
}
