package receiving

import (
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/status"
)

// lossMemory is how long a relay keeps a count after the last loss, at least. It may then start again from zero.
const lossMemory = 30 * 24 * time.Hour

// lossQueue keeps warnings of losses until the mail is printed.
type lossQueue struct {
	origin func(address string) wallet.Origin // may call relays, so only a warning uses it

	mu       sync.Mutex // guards warnings
	warnings []func()
}

// add keeps a warning. A nil queue gives it at once.
func (q *lossQueue) add(warn func()) {
	if q == nil {
		warn()
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.warnings = append(q.warnings, warn)
}

// warn gives the warnings. All calls of add must have returned.
func (q *lossQueue) warn() {
	for _, warn := range q.warnings {
		warn()
	}
}

// withLosses returns a copy of relay whose fetches also ask for the owner's losses, and warn of new ones.
func (a adviser) withLosses(relay *client.Client, address string) *client.Client {
	return relay.WithLosses(func(l status.Losses) {
		if a.refused != nil {
			a.refused(relay, l.Refused.Last)
		}
		a.losses.add(func() { a.warnOfNewLosses(address, l, false) })
	})
}

// warnOfNewLosses warns of the losses at a relay that no read has reported. It saves them once the front has them, so a failure
// repeats a warning and never drops one. With ofArchive, the refusals are the copies that the archive has skipped.
func (a adviser) warnOfNewLosses(address string, counted status.Losses, ofArchive bool) {
	mailbox := string(a.owner.DID()) + " " + strings.TrimSuffix(strings.TrimRight(address, "/"), "/didcomm")
	if ofArchive {
		mailbox += " archive"
	}
	if !a.known.hasLosses(mailbox, counted) && a.reportLosses(address, mailbox, counted, ofArchive) {
		a.known.keepLosses(mailbox, counted)
	}
}

// hasLosses reports whether the inbox has recorded these counts of a mailbox. k may be nil.
func (k *knownFiles) hasLosses(mailbox string, counted status.Losses) bool {
	if k == nil {
		return false
	}
	last, _ := k.losses.Load(mailbox)
	return last == counted
}

// keepLosses notes that the inbox has recorded these counts of a mailbox. k may be nil.
func (k *knownFiles) keepLosses(mailbox string, counted status.Losses) {
	if k != nil {
		k.losses.Store(mailbox, counted)
	}
}

// reportLosses warns of and saves the new losses of a mailbox, and reports whether both have worked.
func (a adviser) reportLosses(address, mailbox string, counted status.Losses, ofArchive bool) bool {
	var origin wallet.Origin
	if !ofArchive && hasNewLosses(a.inbox.Mailboxes().ShownLosses(mailbox), counted) {
		origin = a.originAt(address)
	}
	before := a.inbox.Mailboxes().ShownLosses(mailbox) // another read may have warned during the calls for the origin
	var shown status.Losses
	var expired, refused wallet.LossCount
	expired, shown.Expired = lossesSince(before.Expired, counted.Expired)
	refused, shown.Refused = lossesSince(before.Refused, counted.Refused)
	place := relayName(address)
	if a.isOld {
		place += " for an old address of yours"
	}
	texts := wallet.LossTexts(place, origin, expired, refused)
	if ofArchive {
		texts = wallet.SkippedTexts(place, address, a.ownerFlags(), refused)
	}
	notify := a.Notify
	if expired.Count == 0 && len(texts) == 1 { // a full mailbox refuses again and again
		notify = notify.While("refusals at "+mailbox, nil)
	}
	unwritten := notify.WarnEach(texts)
	if unwritten != nil || shown == before { // both have their times in UTC
		return unwritten == nil
	}
	err := a.withInboxFolder(func() error { return a.inbox.Mailboxes().KeepShownLosses(mailbox, shown) })
	if err != nil {
		a.Notify.Warn("losses may be reported again, because they cannot be saved: %v", err)
	}
	return err == nil
}

func hasNewLosses(shown, counted status.Losses) bool {
	expired, _ := lossesSince(shown.Expired, counted.Expired)
	refused, _ := lossesSince(shown.Refused, counted.Refused)
	return expired.Count+refused.Count > 0
}

// lossesSince returns the part of a relay's count that was not shown, and the count to remember.
func lossesSince(shown, counted status.Loss) (added wallet.LossCount, remember status.Loss) {
	switch {
	case counted.Count > shown.Count:
		added.Count = counted.Count - shown.Count
		added.Last = counted.Last
		added.AtLeast = shown.Count > 0 && counted.Last.Sub(shown.Last) > lossMemory
		return added, counted
	case counted.Count == 0 || counted.Last.After(shown.Last): // the count has started again
		return wallet.LossCount{Loss: counted}, counted
	}
	return wallet.LossCount{}, shown // the relay has sent the same count, or an older one
}
