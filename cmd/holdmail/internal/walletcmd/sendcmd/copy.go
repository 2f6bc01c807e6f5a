package sendcmd

import (
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
)

// copy returns the place for the sender's copy of a letter.
func (e entry) copy() sent.Slot { return sent.Beside(e.box).Slot(e.ID) }

// keepCopy saves the sender's copy of the letter, unless a try that this one repeats has done so. A failure stops no letter.
func (o *outgoing) keepCopy() {
	if o.noCopy || o.noOutbox || o.way.Anonymous || o.earlier.State == outbox.Sent {
		return
	}
	c := sent.Copy{Thread: o.draft.thread, Text: o.draft.text}
	if o.isPacked {
		c.ID = o.draft.id
	} else if o.at.copy().HasCopy() {
		return
	}
	for _, a := range o.draft.attachments {
		c.Files = append(c.Files, sent.File{Name: a.Filename, MediaType: a.MediaType, Bytes: len(a.Content)})
	}
	if err := o.at.copy().Keep(c, o.Identity, o.to.DID); err != nil {
		warnOfNoCopy(err)
		return
	}
	o.hasCopied = true
}

// giveRoom removes the copy that this command has saved, if the disk is too full for the letter itself. It reports
// whether it has done so.
func (o *outgoing) giveRoom(err error) bool {
	if !durable.IsFull(err) || !o.hasCopied || o.at.copy().Remove() != nil {
		return false
	}
	warnOfNoCopy(err)
	return true
}

func warnOfNoCopy(why error) {
	cli.Warn("no copy of this letter is kept, so \"holdmail read NAME\" will lack it: %v", why)
}

// endFirstTry records that the letter has failed, unless the outbox still has it from an earlier try.
func (o *outgoing) endFirstTry(state sent.State) {
	if l, err := o.at.box.Letter(o.at.ID); err != nil || !l.IsOpen() {
		warnOfState(o.at.copy().End(state))
	}
}

// removeLetter removes a letter from the outbox, and leaves its last state with its copy.
func removeLetter(slot *outbox.Slot, e entry, state sent.State) error {
	if err := slot.Remove(); err != nil {
		return err
	}
	warnOfState(e.copy().Close(state))
	return nil
}

// warnOfState warns if the state of a copy could not be recorded.
func warnOfState(err error) {
	if err != nil {
		cli.Warn("your copy of a letter may show a wrong state: %v", err)
	}
}
