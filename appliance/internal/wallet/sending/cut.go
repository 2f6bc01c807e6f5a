package sending

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/storage/durable"
)

// packInParts saves the files of the draft as parts, and returns the envelope that follows them. The parts are raw if the
// offer of the relay that takes them announces that. Any earlier parts of the letter stay whole.
func (p *parcel) packInParts(ctx context.Context) (*outbox.Upload, []byte, error) {
	u := &outbox.Upload{Bytes: p.draft.Bytes(), IsRaw: p.takesRawParts(), Start: p.letter.Upload.End()}
	partsKey := didcrypt.NewPartsKey()
	if err := p.cut(ctx, u, partsKey); err != nil {
		return nil, nil, err
	}
	envelope, letterKey, err := p.encrypt(p.draft, p.party, u.Parts)
	if u.IsRaw {
		u.Keys = p.sealKey(slices.Concat(partsKey, letterKey))
	}
	return u, envelope, err
}

func (p *parcel) takesRawParts() bool { return p.taker != nil && p.taker.offer.RawParts }

// partsBytes returns a size that the parts and their letter exceed.
func (p *parcel) partsBytes() int64 {
	if p.takesRawParts() {
		return p.draft.Bytes() * 4 / 3
	}
	return p.draft.leastEnvelope()
}

// cut encrypts the files of the draft, and saves them as the parts of u.
func (p *parcel) cut(ctx context.Context, u *outbox.Upload, partsKey didcrypt.ContentKey) error {
	if p.slot == nil {
		return p.unsaved(p.errSave)
	}
	task := p.Notify.Begin("encrypting", p.draft.Bytes())
	defer task.End()
	if p.isFirst && p.taker != nil && p.slot.HasRoomFor(p.partsBytes()) {
		p.headStart.begin(ctx, &p.taker.flight, p.slot)
	}
	raw := didcrypt.RawSealer{Key: partsKey, To: p.party}
	var done int64
	var errRead error
	err := p.slot.SaveParts(u, func(yield func([]byte, error) bool) {
		for i := range p.draft.files {
			f, number := &p.draft.files[i], 0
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
				p.headStart.offer(*u)
				done += int64(len(piece))
				task.Move("encrypting", done)
			}
		}
	})
	if err != nil && errRead == nil {
		return p.unsaved(err)
	}
	return err
}

// unsaved returns the error for a letter in parts that the outbox cannot take.
func (p *parcel) unsaved(why error) error {
	if !durable.IsFull(why) {
		return fmt.Errorf("nothing was sent, because large files go through the outbox: %w", why)
	}
	return fmt.Errorf("nothing was sent, because the encrypted files need %s in the outbox: %w", roundedUp(p.partsBytes()), why)
}
