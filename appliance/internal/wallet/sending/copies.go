package sending

import (
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/storage/durable"
)

// copy returns the place for the sender's copy of a letter.
func (e entry) copy() sent.Slot { return sent.Beside(e.box).Slot(e.ID) }

// dueCopy returns the sender's copy of the letter. It reports false if none is wanted, or if the send that this one
// repeats already saved it.
func (o *ownLetter) dueCopy() (c sent.Copy, isDue bool) {
	if o.noCopy || o.noOutbox || o.options.Anonymous || o.earlier.State == outbox.Sent {
		return c, false
	}
	c = sent.Copy{Thread: o.draft.Thread, Text: o.draft.Text}
	if o.isPacked {
		c.ID = o.draft.id
	} else if o.at.copy().HasCopy() {
		return c, false
	}
	for _, f := range o.draft.files {
		c.Files = append(c.Files, sent.File{Name: f.name, MediaType: f.mediaType, Bytes: int(f.size)})
	}
	return c, true
}

// startCopy writes the copy before the letter is saved, so that one sync flushes both. keepCopy must follow.
func (o *ownLetter) startCopy() {
	if c, isDue := o.dueCopy(); isDue {
		o.startedCopy = o.at.copy().Start(c, o.Identity, o.to.DID)
	}
}

// keepCopy saves the sender's copy, if one is needed. A failure is only a warning.
func (o *ownLetter) keepCopy() {
	var err error
	if o.startedCopy != nil {
		err = o.startedCopy.Finish()
		o.startedCopy = nil
	} else if c, isDue := o.dueCopy(); isDue {
		err = o.at.copy().Keep(c, o.Identity, o.to.DID)
	} else {
		return
	}
	if err != nil {
		o.warnOfNoCopy(err)
		return
	}
	o.hasCopied = true
}

// discardCopy undoes startCopy.
func (o *ownLetter) discardCopy() {
	if o.startedCopy != nil {
		o.startedCopy.Discard()
		o.startedCopy = nil
	}
}

// removeCopyIfFull removes the copy that this command has written, if the disk is too full for the letter itself. It reports
// whether it has done so.
func (o *ownLetter) removeCopyIfFull(err error) bool {
	if !durable.IsFull(err) {
		return false
	}
	if o.startedCopy != nil {
		o.discardCopy() // keepCopy tries again, and warns if that fails
		return true
	}
	if !o.hasCopied || o.at.copy().Remove() != nil {
		return false
	}
	o.warnOfNoCopy(err)
	return true
}

func (o *ownLetter) warnOfNoCopy(why error) {
	o.Notify.Warn("no copy of this message is kept, so \"holdmail read NAME\" will lack it: %v", why)
}

// endFirstTry records the failure in the sender's copy, unless the letter is still open in the outbox.
func (o *ownLetter) endFirstTry(state sent.State) {
	if l, err := o.at.box.Letter(o.at.ID); err != nil || !l.IsOpen() {
		o.at.warnOfState(o.at.copy().End(state))
	}
}

// removeLetter removes a letter from the outbox, and records its final state in the sender's copy.
func removeLetter(slot *outbox.Slot, e entry, state sent.State) error {
	if err := slot.Remove(); err != nil {
		return err
	}
	e.warnOfState(e.copy().Close(state))
	return nil
}

// warnOfState warns if the state of a copy could not be recorded.
func (e entry) warnOfState(err error) {
	if err != nil {
		e.notify.Warn("your copy of a message may show a wrong state: %v", err)
	}
}
