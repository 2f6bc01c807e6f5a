package sending

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// errNotRaw means that a relay has room for a letter, and no longer announces the form of its parts.
var errNotRaw = errors.New("its files are encrypted in a form that the recipient's present program may not open")

// reseal replaces raw parts with the form that every reader takes. The new letter repeats the old one, which may have arrived.
func (p *parcel) reseal(ctx context.Context) error {
	d, err := p.reopenRaw()
	if err != nil {
		return fmt.Errorf(`%w, and they cannot be opened without the sender's identity: cancel the message with "holdmail outbox", and send it again`, errNotRaw)
	}
	d.earlier = p.envelope
	p.draft = d
	return p.repack(ctx, inParts)
}

// reopenRaw returns the draft of a letter in raw parts. Its files are read from the outbox.
func (p *parcel) reopenRaw() (Draft, error) {
	u := p.letter.Upload
	keys, err := p.unsealKey(u.Keys)
	if err != nil || len(keys) < didcrypt.PartsKeyBytes {
		return Draft{}, didcrypt.ErrDecrypt
	}
	m, err := didcrypt.Reopen(p.envelope, keys[didcrypt.PartsKeyBytes:])
	if err != nil {
		return Draft{}, err
	}
	d, next := draftOf(m), 0
	for i, a := range m.Attachments {
		f, links := &d.files[i], a.Parts()
		if links == nil {
			continue
		}
		for _, link := range links {
			f.size += link.Bytes
		}
		r := &pieceReader{slot: p.slot, upload: u, key: keys[:didcrypt.PartsKeyBytes], next: next, end: next + len(links)}
		f.sum, f.open = nil, func() (io.ReadCloser, error) { return io.NopCloser(r), nil }
		next = r.end
	}
	if next != len(u.Parts) {
		return Draft{}, outbox.ErrDamagedPart
	}
	return d, nil
}

// pieceReader reads the pieces in some raw parts of the outbox.
type pieceReader struct {
	slot      *outbox.Slot
	upload    *outbox.Upload
	key       didcrypt.ContentKey
	next, end int
	piece     bytes.Reader
}

func (r *pieceReader) Read(b []byte) (int, error) {
	if r.piece.Len() == 0 && r.next < r.end {
		envelope, err := r.slot.Part(r.upload, r.next)
		if err != nil {
			return 0, err
		}
		piece, err := didcrypt.ReopenRaw(envelope, r.key)
		if err != nil {
			return 0, err
		}
		r.next++
		r.piece.Reset(piece)
	}
	n, err := r.piece.Read(b)
	if err != nil {
		r.piece.Reset(nil) // the draft keeps the readers of all its files
	}
	return n, err
}
