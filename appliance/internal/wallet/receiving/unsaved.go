package receiving

import (
	"context"
	"math/rand/v2"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// markUnjoined makes the passes of this read print the messages whose files an older release could not join.
func (d *display) markUnjoined() {
	entries, _ := d.inbox.Unchecked() // the passes report the error
	if len(entries) == 0 {
		return
	}
	opener := d.openerWith(d.senders.asker(0))
	for _, e := range entries {
		opener.Claim(e) // after a failure, the next read tries again
	}
}

// saveUnsaved saves the files that earlier reads have failed to write or have left out. The passes of this read then print
// their messages again. It ends after a few failures, and a random order lets each message have its turn.
func (d *display) saveUnsaved(ctx context.Context) error {
	isMarked := d.inbox.UnsavedIDs()
	if len(isMarked) == 0 {
		return nil
	}
	entries, err := d.inbox.SeenIf(func(e inbox.Entry) bool { return isMarked[e.ID] })
	opener, failures := d.openerWith(d.senders.asker(0)), 0
	for _, i := range rand.Perm(len(entries)) {
		if failures == maxRoundFailures || ctx.Err() != nil {
			break
		}
		e := entries[i]
		_, failed := opener.Open(e)
		if !d.inbox.Has(e, inbox.Unsaved) {
			d.inbox.MarkCompleted(e) // without it, the files are still saved
			continue
		}
		if failures++; failed != nil {
			d.flags.Notify.Warn("a file of message %d is still not saved: %v", e.Number, failed)
		}
	}
	return err
}
