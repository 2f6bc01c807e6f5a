package sending

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// lock locks the letter that this one repeats, or else the slot of a new one, and returns the other letters to the
// recipient. If the outbox cannot be used, o.slot is nil and o.errSave has the reason.
func (o *outgoing) lock(ctx context.Context) (others []entry, err error) {
	o.box.ConvertUnsent(transport.RecipientOf)
	all := o.retrier.entries()
	others = slices.DeleteFunc(slices.Clone(all), func(e entry) bool { return e.err != nil || !isSame(e.To, o.to.DID) })
	for i, e := range slices.Backward(others) {
		if !o.equals(e) {
			continue
		}
		later := slices.DeleteFunc(slices.Clone(others[i+1:]), func(e entry) bool { return !e.IsOpen() && e.State != outbox.Held })
		isNewest := len(later) == 0 && !e.box.IsFollowed(e.ID)
		holdsUpOthers := e.State == outbox.Waiting && slices.ContainsFunc(later, e.goesBefore) // they rely on its place
		if !holdsUpOthers && e.IsRepeatable(isNewest) && o.lockEarlier(ctx, e) {
			if !isNewest {
				o.letter.Place = nextPlace(all)
			}
			return slices.Delete(others, i, i+1), nil
		}
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	o.draft.id = cmp.Or(o.draft.id, uuid.NewV4().String())
	o.letter = outbox.Letter{ID: o.draft.id, State: outbox.Started, Since: time.Now(), Place: nextPlace(all), To: o.to.DID, Name: o.to.Name, Options: o.options}
	if !o.flags.Again {
		o.letter.Digest = o.draft.digest(o.options.Labels, o.from(), did.Party{ID: o.to.DID})
	}
	if o.Identity != nil {
		o.letter.Identity = o.Identity.DID()
	}
	o.slot, o.errSave = awaitSlot(ctx, o.box, o.letter.ID, o.Notify)
	o.errSave = cmp.Or(o.errSave, errUnsaved)
	return others, nil
}

// nextPlace returns a place after all letters, which are in their order. It follows the clock, unless that was set back.
func nextPlace(all []entry) int64 {
	if len(all) == 0 {
		return time.Now().UnixMicro()
	}
	return max(time.Now().UnixMicro(), all[len(all)-1].Place+1)
}

// equals reports whether a letter has the content and the labels of this one. Its sender may have been replaced since.
func (o *outgoing) equals(e entry) bool {
	if o.flags.Again || e.Digest == "" {
		return false
	}
	from := o.from()
	if from != "" && e.box != o.box {
		from = e.Identity
	}
	isFromUnsent := e.State == outbox.Held && e.Digest == o.draft.digest(o.options.Labels, from, o.party)
	return isFromUnsent || e.Digest == o.draft.digest(o.options.Labels, from, did.Party{ID: o.to.DID})
}

// needsSHA256 reports whether the letter is large, and has the digest of release 13. Only that hash finds its repeat.
func (e entry) needsSHA256() bool { return isLarge(e.Letter) && outbox.IsOldID(e.Digest) }

// lockEarlier locks and loads a letter, and reports whether this send can still repeat it. Another command may have sent it meanwhile.
func (o *outgoing) lockEarlier(ctx context.Context, e entry) bool {
	slot, err := awaitSlot(ctx, e.box, e.ID, o.Notify)
	if err != nil {
		return false
	}
	l, envelope, err := slot.Load()
	hasOldKeys := o.party.ID != "" && !l.Draft && !hasKeys(o.party, l.Keys)
	lacksParts := l.Upload != nil && slot.CheckParts() != nil
	isTorn := l.Upload != nil && !l.MayHaveArrived() && slot.HasDamagedPart(l.Upload)
	isReplaced := isTorn && removeLetter(slot, e, sent.GivenUp) == nil // it could still arrive, if a relay has the damaged parts
	isUsable := l.Size > 0 && !l.IsTooLate() && !hasOldKeys && !lacksParts && !isReplaced
	isGone := !isUsable && l.State != outbox.Sent
	if isGone || err != nil {
		slot.Unlock()
		return false
	}
	o.slot, o.box, o.earlier = slot, e.box, l
	o.load(l, envelope)
	return true
}

// resume makes the letter that this one repeats the command's own. One that waits keeps waiting, whatever the command's fate.
func (o *outgoing) resume(ctx context.Context) {
	if o.earlier.State == outbox.Sent {
		return
	}
	o.keepSender(ctx)
	o.keepTor(ctx)
	if !outbox.IsOldID(o.letter.ID) {
		o.draft.id = o.letter.ID
	}
	if l := &o.letter; l.State != outbox.Waiting {
		l.Options, l.Dismissed = o.options, false
		if !l.Upload.HasBegun() { // a repeat does not prolong the time in which the recipient keeps the first parts
			l.Since = time.Now()
		}
	}
	o.planForDeath(&o.letter)
	o.update() // the saved record serves too
	o.finishCopy(o.startCopy())
}

// makeNewest records that the letter is the newest to its recipient, because it may overtake the others and leave the
// outbox. It takes the place of an equal one that was interrupted or given up.
func (o *outgoing) makeNewest(others []entry) {
	o.box.UnmarkFollowed(o.letter.ID)
	for _, e := range others {
		if e.Digest != "" {
			e.box.MarkFollowed(e.ID) // without the mark, the letter is repeated only once this one has left
		}
		isOver := e.Unattended().State == outbox.Started || e.State == outbox.GivenUp
		if isOver && o.equals(e) { // one that stays is named in a warning
			withSlot(e, func(slot *outbox.Slot, _ outbox.Letter, _ []byte) error { return removeLetter(slot, e, sent.GivenUp) })
		}
	}
}

// keepSender switches a repeat to the identity and relays of the original letter, if that identity has been replaced since.
func (o *outgoing) keepSender(ctx context.Context) {
	if o.Identity != nil && o.Identity.DID() == o.earlier.Identity {
		return
	}
	if self := o.retrier.sender(o.earlier.Identity); self != nil {
		options := o.options
		options.Own = o.earlier.Options.Own
		options.OnlyOnion = options.OnlyOnion || o.earlier.Options.OnlyOnion
		o.letterSender = o.with(ctx, options, self)
	}
}

// keepTor makes a repeat go through Tor if the letter was written under torsocks, because the user may forget to type
// torsocks again.
func (o *outgoing) keepTor(ctx context.Context) {
	if !o.earlier.Options.Torsocks || o.options.Socks != "" {
		return
	}
	o.Notify.Tell("this message was written under torsocks, and keeps Tor; to send it without Tor, first run: %s", o.retrier.cancelCommand(o.entry()))
	o.letterSender = o.withTorOf(ctx, o.earlier)
}

// forLookup returns the letterSender that looks up the recipient of a new letter. The letter may turn out to repeat one
// that was written under torsocks, so the lookup takes Tor while such a letter to this recipient can be repeated.
func (c letterSender) forLookup(ctx context.Context, p Retrier, to did.ID) letterSender {
	if _, err := to.Party(); err == nil || c.options.Socks != "" {
		return c
	}
	for _, e := range p.entries() {
		if e.IsRepeatable(true) && e.Options.Torsocks && e.To == to {
			return c.withTorOf(ctx, e.Letter)
		}
	}
	return c
}

// withTorOf returns c with the torsocks proxy of a letter.
func (c letterSender) withTorOf(ctx context.Context, l outbox.Letter) letterSender {
	options := c.options
	options.Socks, options.Torsocks = l.Options.Socks, true
	return c.with(ctx, options, c.Identity)
}

// with returns c with other options and another sender.
func (c letterSender) with(ctx context.Context, options outbox.Options, self *identity.Identity) letterSender {
	other := newLetterSender(ctx, options, self, c.Notify)
	other.Until, other.Pause = c.Until, c.Pause
	return other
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
