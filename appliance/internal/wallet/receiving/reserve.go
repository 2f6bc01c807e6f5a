package receiving

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/letter"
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
	opener.Lookup = func(id did.ID) (did.Party, error) {
		if _, isContact := opener.Contacts.Of(id); !isContact {
			return did.Party{}, letter.ErrNotLookedUp
		}
		answer := v.senders.start(id)
		<-answer.done
		return answer.result()
	}
	l := opener.SenderOf(e, []byte(m.Envelope))
	if l.Contact != "" {
		return true
	}
	sender, declined := l.From, leftOf(e, m)
	if unknown, ok := errors.AsType[*didcrypt.SenderError](l.Cause); ok {
		sender = unknown.Sender
	}
	declined.IsDeclined, declined.Sender, declined.IsProved = true, inbox.SenderKey(sender), l.Proved
	v.list(declined)
	return false
}

// declinedThatFit returns the declined messages for which the disk has room by now, or that may be from a contact.
func (v *visit) declinedThatFit() map[string]bool {
	if !slices.ContainsFunc(v.left.Parts, isDeclined) {
		return nil
	}
	spare, isContact, wanted := inbox.RoomAt(string(v.inbox)).Spare, map[string]bool{}, map[string]bool{}
	for _, c := range v.offlineOpener().Contacts.List {
		isContact[inbox.SenderKey(c.DID)] = true
	}
	for _, p := range v.left.Parts {
		switch cost := inbox.CostOf(p.Bytes); {
		case !p.IsDeclined:
		case isContact[p.Sender] && (p.IsProved || time.Since(p.Fetched).Abs() > lookupInterval):
			wanted[p.ID] = true
		case cost <= spare:
			wanted[p.ID], spare = true, spare-cost
		}
	}
	return wanted
}

func isDeclined(p inbox.LeftPart) bool { return p.IsDeclined }

// declines counts the messages of strangers that wait for room, wholly or with their parts. It is safe for concurrent use.
type declines struct {
	mu     sync.Mutex     // guards counts
	counts map[string]int // by mailbox
}

func (d *declines) note(mailbox string, count int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.counts == nil {
		d.counts = map[string]int{}
	}
	d.counts[mailbox] = count
}

func (d *declines) sum() (sum int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, count := range d.counts {
		sum += count
	}
	return sum
}

// tellOfDeclined warns once a day.
func (g *gatherer) tellOfDeclined() {
	count, now := g.declines.sum(), time.Now().Round(0) // the wall clock also runs while the computer sleeps
	if count == 0 || now.Sub(g.toldOfDeclines).Abs() < 24*time.Hour {
		return
	}
	g.toldOfDeclines = now
	g.Notify.While("declined", func() bool { return g.declines.sum() > 0 }).Warn(
		"mail from strangers waits at the relay, and may expire there, because the disk of %s is nearly full; messages that come once you make room: %d", g.inbox, count)
}
