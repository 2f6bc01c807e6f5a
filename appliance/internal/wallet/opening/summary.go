package opening

import (
	"cmp"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// maxUnsummarized is the size in bytes up to which an envelope opens quickly enough.
const maxUnsummarized = 64 << 10

// Skim is like Peek, but takes a large message from its summary, or else keeps one. The result is only for choosing messages.
func (o *Opener) Skim(e inbox.Entry) Message { return o.skim(e).Message }

// Outline is like Skim for a row of a list. It adds Name and the names of the attachments, and saves the keys of senders.
func (o *Opener) Outline(e inbox.Entry) (Message, error) {
	r := o.skim(e)
	if !r.Proved {
		r.Name = r.opened.Message.Name()
	}
	for _, a := range r.opened.Message.Attachments {
		r.Attachments = append(r.Attachments, Attachment{Name: a.Filename})
	}
	return r.Message, o.keepSenders(e, r.lookedUp)
}

// ForMarking is like Open, but may use the summary, and neither saves nor lists attachments.
func (o *Opener) ForMarking(e inbox.Entry) (Message, error) {
	envelope, err := openFile(e.Path) // a summary must not hide that the message cannot be shown
	if err != nil {
		return unopened(e, err), nil
	}
	envelope.Close()
	r := o.skim(e)
	_, errParts := o.claim(e, r)
	return r.Message, cmp.Or(errParts, o.keepSenders(e, r.lookedUp))
}

// OpenIf is like Open if wanted returns true for the message, and otherwise like Skim.
func (o *Opener) OpenIf(e inbox.Entry, wanted func(Message) bool) (Message, error) {
	r := o.skim(e)
	if r.isSummary && wanted(r.Message) {
		r = o.read(e)
	}
	if !wanted(r.Message) {
		return r.Message, nil
	}
	return o.save(e, r)
}

// skim is like read, with the summary in place of a large envelope.
func (o *Opener) skim(e inbox.Entry) reading {
	stat, err := os.Stat(e.Path)
	if err != nil || stat.Size() <= maxUnsummarized || stat.Size() > o.MaxBytes {
		return o.read(e)
	}
	limit := stat.Size() / 4
	sealed, _ := readFile(o.Inbox.Caches().SummaryFile(e), limit) // a missing summary is one that does not open
	if opened, err := didcrypt.OpenSummary(sealed, o.Secrets[0], e.ID); err == nil {
		return reading{Message: o.messageOf(e, opened), opened: opened, isSummary: true}
	}
	r := o.read(e)
	// Another lookup may give other keys, until those of this one are saved.
	if r.Error != "" || len(r.lookedUp) > 0 || int64(len(r.opened.Message.Body)) > limit {
		return r
	}
	if sealed, err := didcrypt.SealSummary(r.opened, o.Secrets[0], e.ID); err == nil && int64(len(sealed)) <= limit {
		o.Inbox.Caches().KeepSummary(e, sealed)
	}
	return r
}
