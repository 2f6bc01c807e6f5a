package receiving

import (
	"context"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// minSavePause is the shortest time between two tries of --follow to save files.
const minSavePause = 10 * time.Second

// saveUnsaved saves the files of these messages that were refused or left out. The next pass then prints the messages
// again. It ends after a few failures, and a random order lets each message have its turn.
func (d *display) saveUnsaved(ctx context.Context, ids map[string]bool, warn func(format string, args ...any)) error {
	if len(ids) == 0 {
		return nil
	}
	entries, err := d.inbox.SeenIf(func(e inbox.Entry) bool { return ids[e.ID] && d.inbox.Marks().Has(e, inbox.Unsaved) })
	opener, failures := d.openerWith(d.senders.asker(0)), 0
	for _, i := range rand.Perm(len(entries)) {
		if failures == maxRoundFailures || ctx.Err() != nil {
			break
		}
		e := entries[i]
		_, failed := opener.Open(e)
		if !d.inbox.Marks().Has(e, inbox.Unsaved) {
			d.inbox.Marks().SetCompleted(e) // without it, the files are still saved
			continue
		}
		if failures++; failed != nil {
			warn("a file of message %d is still not saved: %v", e.Number, failed)
		}
	}
	return err
}

// followSaving is collector.follow with tries to save the files of the chosen messages, which take a tenth of the time at most.
func (d *display) followSaving(ctx context.Context, c collector, isChosen func(id string) bool, isDue func() bool, show func() error) error {
	var next time.Time
	var unsaved map[string]bool
	isTime := func() bool { return len(unsaved) > 0 && time.Now().After(next) }
	return c.follow(ctx, func() bool { return isDue() || isTime() }, func() error {
		if start := time.Now(); isTime() {
			d.saveUnsaved(ctx, unsaved, func(string, ...any) {}) // the message was printed with the error
			next = time.Now().Add(max(minSavePause, 10*time.Since(start)))
		}
		err := show()
		unsaved = d.inbox.Marks().UnsavedIDs()
		maps.DeleteFunc(unsaved, func(id string, _ bool) bool { return !isChosen(id) })
		return err
	})
}
