package readcmd

import (
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// lossMemory is how long a relay keeps a count after the last loss, at least. It may then start again from zero.
const lossMemory = 30 * 24 * time.Hour

// warnOfNewLosses prints the losses at a relay that no read has printed. It saves them once they are written, so a failure
// repeats a warning and never drops one.
func (c collector) warnOfNewLosses(address string, counted status.Losses) {
	mailbox := string(c.owner.DID()) + " " + strings.TrimSuffix(strings.TrimRight(address, "/"), "/didcomm")
	before := c.inbox.ShownLosses(mailbox)
	var shown status.Losses
	var expired, refused wallet.LossCount
	expired, shown.Expired = lossesSince(before.Expired, counted.Expired)
	refused, shown.Refused = lossesSince(before.Refused, counted.Refused)
	place := relayName(address)
	if c.isOld {
		place += " for an old address of yours"
	}
	unwritten := cli.WarnEach(wallet.LossTexts(place, expired, refused))
	if unwritten != nil || shown == before { // both have their times in UTC
		return
	}
	if err := c.holdToWrite(func() error { return c.inbox.KeepShownLosses(mailbox, shown) }); err != nil {
		cli.Warn("losses may be reported again, because they cannot be saved: %v", err)
	}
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
	return wallet.LossCount{}, shown // the same count, or an older one
}
