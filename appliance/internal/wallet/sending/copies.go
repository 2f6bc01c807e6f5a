package sending

import (
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/storage/durable"
)

// copy returns the place for the sender's copy of a letter.
func (e entry) copy() sent.Slot { return sent.Beside(e.box).Slot(e.ID) }

// saveWithCopy saves the letter, and the sender's copy with the same sync.
func (o *outgoing) saveWithCopy(l *outbox.Letter, envelope []byte) error {
	o.planForDeath(l)
	if o.flags.NoOutbox && o.flags.Again {
		return errForgetful
	}
	started := o.startCopy()
	if o.slot == nil {
		o.finishCopy(started)
		return o.errSave
	}
	save := func() error { return o.slot.Save(*l, envelope) }
	err := save()
	if o.finishCopy(started); durable.IsFull(err) && l.Size < largeLetterBytes { // the room of a copy would not do for a large one
		return o.makingRoom(save)
	}
	return err
}

// startCopy begins the sender's copy. It returns nil if none is wanted, or if the letter has one. A failure is only a warning.
func (o *outgoing) startCopy() *sent.Unfinished {
	isWanted := !o.flags.NoCopy && !o.flags.NoOutbox && !o.options.Anonymous
	hasEarlierCopy := o.earlier.State != "" && o.entry().copy().HasCopy()
	if !isWanted || o.hasCopy || hasEarlierCopy {
		return nil
	}
	c := sent.Copy{ID: o.draft.id, Thread: o.draft.Thread, Text: o.draft.Text}
	for _, f := range o.draft.files {
		c.Files = append(c.Files, sent.File{Name: f.name, MediaType: f.mediaType, Bytes: int(f.size)})
	}
	started, err := o.entry().copy().Start(c, o.Identity, o.to.DID)
	o.noteCopy(err)
	return started
}

func (o *outgoing) finishCopy(started *sent.Unfinished) {
	if started != nil {
		o.noteCopy(started.Finish())
	}
}

// noteCopy records whether the letter has its copy. After a failure, it makes no other.
func (o *outgoing) noteCopy(err error) {
	if o.hasCopy = err == nil; err != nil {
		o.flags.NoCopy = true
		o.Notify.Warn("no copy of this message is kept, so \"holdmail read NAME\" will lack it: %v", err)
	}
}

// makingRoom calls save. If the disk is full, it removes the copy that this command has written, and calls save again.
func (o *outgoing) makingRoom(save func() error) error {
	err := save()
	if !durable.IsFull(err) || !o.hasCopy || o.entry().copy().Remove() != nil {
		return err
	}
	o.noteCopy(err)
	return save()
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
