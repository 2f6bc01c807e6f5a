package sending

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// maxLetterBytes limits the envelope that follows the parts, so that it passes wherever they have.
const maxLetterBytes = 1e6

var errLongText = errors.New("the text is too long for a message whose files go in parts: encrypted, it may have 1 MB, so attach the text as a file")

// parcel is a letter during one try, by its own send or by a Retrier. It packs a draft in the shape that the recipient's
// relays take, and posts the result. Its user has the lock of the slot, and must call hangUp.
type parcel struct {
	letterSender
	retrier  Retrier
	party    did.Party
	slot     *outbox.Slot // nil if the outbox cannot be used
	errSave  error        // why the envelope is not on the disk, or nil
	letter   outbox.Letter
	envelope []byte

	draft    Draft
	isPacked bool // this command has made the envelope from draft
	// keep saves the letter and its envelope.
	keep func() error

	leavesUpload bool          // a Retrier uploads any parts
	isPatient    bool          // parts wait for the rate limit
	retry        time.Duration // how long each envelope of an upload is retried
	relays       map[string]*relay
	taker        *relay // the last one that has had room for the message in parts, or nil
	isFirst      bool   // no letter must go before this one, so its parts may go to taker while they are made
	headStart    headStart
}

// size returns the size of the envelope and of any parts, in bytes.
func (p *parcel) size() int64 { return int64(len(p.envelope)) + p.letter.Upload.Size() }

// isLastTry reports whether the letter has waited for seven days. A new draft has no letter yet.
func (p *parcel) isLastTry() bool { return p.letter.IsOpen() && p.letter.IsExpired() }

// messageBytes returns the size of the text and the files. It is 0 for a saved envelope that cannot be opened again.
func (p *parcel) messageBytes() int64 {
	switch {
	case p.letter.Upload != nil:
		return p.letter.Upload.Bytes
	case p.letter.Whole != nil:
		return p.letter.Whole.Bytes
	}
	return p.draft.Bytes()
}

// pack makes the envelope of the draft, and saves any parts. After an error the letter and its envelope are as before.
func (p *parcel) pack(ctx context.Context, s shape) (err error) {
	var envelope []byte
	var key didcrypt.ContentKey
	var upload *outbox.Upload
	switch s {
	case sealed:
		envelope, err = p.seal(p.draft)
	case inParts:
		upload, envelope, err = p.packInParts(ctx)
	default:
		envelope, key, err = p.encrypt(p.draft, p.party, nil)
	}
	if err != nil {
		return err
	}
	p.envelope, p.isPacked = envelope, true
	l := &p.letter
	l.Draft, l.Upload, l.Whole, l.Keys = s == sealed, upload, p.wholeWith(key), keysOf(p.party)
	l.Size, l.TooLarge, l.MessageID = p.size(), false, ""
	if s == whole && l.Whole == nil && p.canSplit() {
		l.MessageID = p.draft.id
	}
	return nil
}

// repack packs the draft, and saves it in place of what the slot has. A whole envelope can go without being saved. After
// an error the slot and p are as before.
func (p *parcel) repack(ctx context.Context, s shape) error {
	before := *p
	if err := p.pack(ctx, s); err != nil {
		return err
	}
	if err := p.keep(); err != nil && s != whole {
		*p = before
		return err
	}
	return nil
}

// checkLetter returns an error if the envelope that would follow the draft's parts cannot be sent. It removes the times of
// the files if only they make the envelope too long.
func (p *parcel) checkLetter() error {
	err := p.checkLength()
	if err == errLongText {
		p.draft.removeTimes()
		err = p.checkLength()
	}
	return err
}

func (p *parcel) checkLength() error {
	count := 0
	for _, f := range p.draft.files {
		count += f.countParts()
	}
	envelope, err := didcrypt.Anoncrypt(p.draft.message(p.from(), p.party.ID, make([]outbox.Part, count)), p.party)
	if err == nil && len(envelope) > maxLetterBytes {
		return errLongText
	}
	return err
}

// post makes one try. A whole envelope that its relay does not take goes in parts instead, or else without the
// times of its files, if only they make it too long.
func (p *parcel) post(ctx context.Context) try {
	if p.letter.Upload != nil {
		return p.upload(ctx)
	}
	t, next := p.postWhole(ctx)
	if next != inParts && p.repackWithoutTimes(ctx, t.err) {
		t, next = p.postWhole(ctx)
	}
	if next != inParts {
		return t
	}
	if err := p.split(ctx); err != nil {
		return try{err: fmt.Errorf("the message is too large for one envelope at its relay; %w", err), tooLarge: true}
	}
	return p.upload(ctx)
}

// finishDraft is post for a letter that has waited as a sealed draft.
func (p *parcel) finishDraft(ctx context.Context) try {
	var err error
	if p.draft, err = p.unseal(p.envelope); err != nil {
		return try{err: err}
	}
	if err := p.repack(ctx, whole); err != nil {
		return try{err: err}
	}
	return p.post(ctx)
}
