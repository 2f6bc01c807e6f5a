package sending

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/storage/durable"
)

var errLongText = errors.New("the text is too long for a message whose files go in parts: encrypted, it may have 1 MB, so attach the text as a file")

// loadDraft takes the draft from a letter that has waited sealed.
func (p *parcel) loadDraft() (err error) {
	if p.isSealed {
		p.draft, err = p.unseal(p.envelope)
		p.isSealed = err != nil
	}
	return err
}

// pack makes the envelopes of a draft that cannot have arrived, and saves them. After an error the letter is as before.
func (p *parcel) pack(ctx context.Context, c choice) error {
	if err := p.loadDraft(); err != nil {
		return err
	}
	err := p.packAs(ctx, c.shape)
	if _, isUnsaved := errors.AsType[outboxError](err); isUnsaved && c.fitsWhole {
		return p.packAs(ctx, whole)
	}
	return err
}

func (p *parcel) packAs(ctx context.Context, s shape) (err error) {
	l, envelope := p.letter, []byte(nil)
	l.Upload = nil
	switch s {
	case sealed:
		envelope, err = p.seal(p.draft)
	case inParts:
		if l.Upload, err = p.cut(ctx); err == nil {
			envelope, err = p.encrypt(p.draft, p.party, l.Upload.Parts)
		}
	default:
		envelope, err = p.encrypt(p.draft, p.party, nil)
	}
	if err != nil {
		return err
	}
	l.Draft, l.Keys, l.Size, l.TooLarge = s == sealed, keysOf(p.party), int64(len(envelope))+l.Upload.Size(), false
	if s == whole && p.known == nil { // this spares postMessage its write
		l.Posted = time.Now()
	}
	errSave := p.save(&l, envelope)
	switch {
	case errSave == nil, errors.Is(errSave, errForgetful):
	case s == inParts:
		return p.unsaved(errSave)
	case p.errSave == nil: // the saved draft would later be encrypted anew, and so arrive twice
		return cli.Temporary(fmt.Errorf("it must be saved before it is sent: %w", errSave))
	}
	p.load(l, envelope)
	p.letter.Posted, p.errSave, p.isSealed = time.Time{}, errSave, false
	return nil
}

// keepSmallFiles leaves the small files in the message while that stays as small as a part. It does so only if a proxy with
// its defaults would refuse the whole envelope. Its error says that the message after the parts would be too long.
func (p *parcel) keepSmallFiles() error {
	d := p.draft
	for i := range d.files {
		d.files[i].isInline = false
	}
	count, _ := d.inParts()
	envelope, err := didcrypt.Anoncrypt(d.message(p.from(), p.party.ID, make([]outbox.Part, count)), p.party)
	switch {
	case err != nil:
		return err
	case len(envelope) > maxLetterBytes:
		return errLongText
	case d.isSmall():
		return nil
	}
	room := (partBytes*4/3 - int64(len(envelope))) * 9 / 16
	if p.takesRawParts() { // an inline file takes 4/9 of its size more at the relay
		room = min(room, 2*(MessageLimit(*p.taker.offer)-d.Bytes()))
	}
	for i := range d.files {
		if f := &d.files[i]; f.size < smallFileBytes && f.size <= room {
			f.isInline, room = true, room-f.size
		}
	}
	return nil
}

// cut encrypts the files of the draft, and saves them as parts. They are raw if the relay that takes them announces that.
func (p *parcel) cut(ctx context.Context) (*outbox.Upload, error) {
	if err := p.keepSmallFiles(); err != nil {
		return nil, err
	}
	if p.slot == nil {
		return nil, p.unsaved(p.errSave)
	}
	u := &outbox.Upload{Bytes: p.draft.Bytes(), IsRaw: p.takesRawParts()}
	task := p.Notify.Begin("encrypting", u.Bytes)
	defer task.End()
	raw := didcrypt.RawSealer{To: p.party}
	var done int64
	var errRead error
	err := p.slot.SaveParts(u, func(yield func([]byte, error) bool) {
		for i := range p.draft.files {
			f, number := &p.draft.files[i], 0
			if f.isInline {
				if errRead = f.read(ctx, true, func([]byte) {}); errRead != nil && !yield(nil, errRead) {
					return
				}
				continue
			}
			for piece, err := range f.pieces(ctx) {
				var envelope []byte
				switch number++; {
				case err != nil:
				case u.IsRaw:
					envelope, err = raw.Seal(piece)
				default:
					envelope, err = didcrypt.SealPart(f.name, number, f.countParts(), piece, p.party)
				}
				if errRead = err; !yield(envelope, err) {
					return
				}
				done += int64(len(piece))
				task.Move("encrypting", done)
			}
		}
	})
	mustLast := p.letter.State == outbox.Waiting || p.leavesUpload // this may become the only copy of the files
	if err == nil && mustLast {
		err = p.slot.SyncParts()
	}
	if err != nil && errRead == nil {
		return nil, p.unsaved(err)
	}
	return u, err
}

func (p *parcel) takesRawParts() bool {
	return p.taker != nil && p.taker.offer != nil && p.taker.offer.RawParts
}

// unsaved returns the error for a letter in parts that the outbox cannot take.
func (p *parcel) unsaved(why error) error {
	if !durable.IsFull(why) {
		return outboxError{fmt.Errorf("nothing was sent, because large files go through the outbox: %w", why)}
	}
	least := p.draft.leastEnvelope()
	if p.takesRawParts() {
		least = p.draft.Bytes() * 4 / 3
	}
	return outboxError{fmt.Errorf("nothing was sent, because the encrypted files need %s in the outbox: %w", roundedUp(least), why)}
}
