package sending

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// lock locks the slot of the letter that this one repeats, or else a slot without a letter that may still be delivered.
// After a failure, o.slot is nil and o.errSave has the reason.
func (o *ownLetter) lock(ctx context.Context, p Retrier) {
	for o.locate(p); ; o.slot.Unlock() {
		locked := o.at
		if o.slot, o.errSave = awaitSlot(ctx, locked.box, locked.ID, o.Notify); o.errSave != nil {
			return
		}
		if l, err := locked.box.Letter(locked.ID); err != nil || !l.IsViable() {
			return
		}
		// The letter may have changed while another command had the lock.
		if o.locate(p); o.at.box == locked.box && o.at.ID == locked.ID {
			return
		}
	}
}

// locate sets the outbox and the id of the letter. A repeat uses the original letter's, even if the identity has been
// replaced since.
func (o *ownLetter) locate(p Retrier) {
	own := outbox.In(string(o.mail))
	contentIn := func(e entry) string {
		from := o.from()
		if from != "" && e.box != own {
			from = e.Identity
		}
		return outbox.ID(o.hashed.digest(from, did.Party{ID: o.to.DID}))
	}
	open := o.openLetters(p)
	for _, e := range slices.Backward(open) {
		if content := contentIn(e); cmp.Or(e.Content, e.ID) == content && e.isRepeatable(open) {
			o.at, o.content, o.wasRepeat = entry{ID: e.ID, box: e.box, notify: o.Notify}, content, true
			return
		}
	}
	o.at = entry{box: own, notify: o.Notify}
	o.content, o.wasRepeat = contentIn(o.at), false
	o.at.ID = o.content
	if slices.ContainsFunc(open, func(e entry) bool { return e.box == own && e.ID == o.content }) {
		o.at.ID = outbox.ID(sha256.Sum256([]byte(rand.Text())))
	}
}

// openLetters returns the letters that may still be delivered to the recipient, oldest first.
func (o *ownLetter) openLetters(p Retrier) []entry {
	return slices.DeleteFunc(p.entries(), func(e entry) bool { return !e.IsViable() || e.To.Canonical() != o.to.DID.Canonical() })
}

// isRepeatable reports whether a send of the same content repeats the letter. open has all open letters to its recipient.
// The letter must be the newest message to that recipient, or have been interrupted. A half-finished upload may also be
// followed by messages that overtake it, because it then arrives last, as a new message would.
func (e entry) isRepeatable(open []entry) bool {
	if e.State == outbox.Started {
		return true
	}
	isLater := func(other entry) bool { return other.Since.After(e.Since) }
	if e.Upload != nil && e.Upload.Uploaded() > 0 && e.Upload.Uploaded() < e.Upload.Bytes {
		return !slices.ContainsFunc(open, func(other entry) bool { return isLater(other) && e.goesBefore(other) })
	}
	return !slices.ContainsFunc(open, isLater) && !e.box.IsFollowed(e.ID)
}

// markOlder records that the letter is the newest to its recipient, because it may overtake the others and leave the
// outbox. Without its mark, an overtaken letter can be repeated, and still arrives last.
func (o *ownLetter) markOlder(p Retrier) {
	o.at.box.UnmarkFollowed(o.at.ID)
	for _, e := range o.openLetters(p) {
		if e.ID != o.at.ID && !e.Again {
			e.box.MarkFollowed(e.ID)
		}
	}
}

// awaitSlot locks the slot of a letter, and waits while another command has it.
func awaitSlot(ctx context.Context, box outbox.Outbox, id string, notify notice.Func) (*outbox.Slot, error) {
	const pause, patience = 50 * time.Millisecond, 2 * time.Second
	for waited := time.Duration(0); ; waited += pause {
		slot, err := box.Lock(id)
		if !errors.Is(err, outbox.ErrBusy) {
			return slot, err
		}
		if waited == patience {
			notify.Give(notice.Outbox, "%v; waiting for it", err)
		}
		if err := times.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}
