package sending

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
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
	isPacked bool // the envelope is from draft, and no earlier command has posted it
	isBlind  bool // see choice
	// keep saves the letter and its envelope.
	keep func() error

	mayWaitSealed bool          // a later try can choose the shape
	leavesUpload  bool          // a Retrier uploads any parts
	isPatient     bool          // parts wait for the rate limit
	retry         time.Duration // how long each envelope of an upload is retried
	relays        map[string]*relay
}

// size returns the size of the envelope and of any parts, in bytes.
func (p *parcel) size() int64 { return int64(len(p.envelope)) + p.letter.Upload.Size() }

// pack makes the envelope of the draft, and saves any parts. After an error the letter and its envelope are as before.
func (p *parcel) pack(ctx context.Context, c choice) (err error) {
	var envelope []byte
	var upload *outbox.Upload
	switch c.shape {
	case sealed:
		envelope, err = p.seal(p.draft)
	case inParts:
		upload = &outbox.Upload{Bytes: p.draft.Bytes()}
		if upload.Parts, err = p.cut(ctx); err == nil {
			envelope, err = p.encrypt(p.draft, p.party, upload.Parts)
		}
	default:
		envelope, err = p.encrypt(p.draft, p.party, nil)
	}
	if err != nil {
		return err
	}
	if upload != nil && p.letter.IsExpired() { // a sealed draft keeps its last try
		p.letter.Since = time.Now()
	}
	p.envelope, p.isPacked, p.isBlind = envelope, true, c.isBlind
	p.letter.Draft, p.letter.Upload, p.letter.Keys = c.shape == sealed, upload, keysOf(p.party)
	p.letter.Size, p.letter.TooLarge = p.size(), c.shape == sealed && c.wasRefused
	return nil
}

// repack packs the draft, and saves it in place of what the slot has. A whole envelope can go without being saved. After
// an error the slot and p are as before.
func (p *parcel) repack(ctx context.Context, c choice) error {
	before := *p
	if err := p.pack(ctx, c); err != nil {
		return err
	}
	if err := p.keep(); err != nil && c.shape != whole {
		*p = before
		return err
	}
	return nil
}

// cut encrypts the files of the draft, and saves them as parts.
func (p *parcel) cut(ctx context.Context) ([]outbox.Part, error) {
	if p.slot == nil {
		return nil, p.unsaved(p.errSave)
	}
	task := cli.ShowTask(ctx, "encrypting", p.draft.Bytes())
	defer task.End()
	var done int64
	var errRead error
	parts, err := p.slot.SaveParts(func(yield func([]byte, error) bool) {
		for i := range p.draft.files {
			f, number := &p.draft.files[i], 0
			for piece, err := range f.pieces(ctx) {
				var envelope []byte
				if number++; err == nil {
					envelope, err = didcrypt.SealPart(f.name, number, f.countParts(), piece, p.party)
				}
				if errRead = err; !yield(envelope, err) {
					return
				}
				done += int64(len(piece))
				task.Show("encrypting", done)
			}
		}
	})
	if err != nil && errRead == nil {
		return nil, p.unsaved(err)
	}
	return parts, err
}

// unsaved returns the error for a letter in parts that the outbox cannot take.
func (p *parcel) unsaved(why error) error {
	if durable.IsFull(why) {
		return fmt.Errorf("nothing was sent, because the encrypted files need %s in the outbox: %w", roundedUp(p.draft.leastEnvelope()), why)
	}
	return fmt.Errorf("nothing was sent, because large files go through the outbox: %w", why)
}

// checkLetter returns an error if the envelope that would follow the draft's parts cannot be sent.
func (p *parcel) checkLetter() error {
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

// post makes one try. After a refusal of its whole envelope, the draft may get another shape.
func (p *parcel) post(ctx context.Context) try {
	if p.letter.Upload != nil {
		return p.upload(ctx)
	}
	t := p.deliver(ctx, p.party, p.envelope, p.retrier.Silences)
	switch {
	case !p.mayRepack(t):
	case t.tooLarge:
		return p.postAfterRefusal(ctx, t)
	case t.doubtful && p.isBlind && p.mayWaitSealed && !p.letter.Resealed:
		// A proxy may have stood in for a relay that is off, and that would later refuse the whole envelope for good.
		p.letter.Resealed = true
		p.repack(ctx, choice{shape: sealed}) // after a failure the letter waits whole
	}
	return t
}

// mayRepack reports whether the envelope is known to have arrived nowhere, so that other bytes cannot show the message twice.
func (p *parcel) mayRepack(t try) bool { return p.isPacked && !t.mayHaveArrived }

// postAfterRefusal sends the draft in parts if a relay has room for them, and otherwise returns the refusal.
func (p *parcel) postAfterRefusal(ctx context.Context, refused try) try {
	c := p.keepAsking(ctx, p.choose(ctx, true))
	var err error
	if c.shape == sealed || c.shape == inParts {
		if err = p.repack(ctx, c); err == nil {
			return p.postUnlessHeld(ctx, c)
		}
	}
	for _, remedy := range []error{errLongText, errVia, errFallback} { // the refusal itself names any other limit
		if errors.Is(c.held.err, remedy) {
			err = remedy
		}
	}
	if err != nil {
		refused.err = fmt.Errorf("%w; %v", refused.err, err)
	}
	return refused
}

func (p *parcel) postUnlessHeld(ctx context.Context, c choice) try {
	if c.held.err != nil {
		return c.held
	}
	return p.post(ctx)
}

// finishDraft is post for a letter that has waited as a sealed draft.
func (p *parcel) finishDraft(ctx context.Context) try {
	wasRefused := p.letter.TooLarge && p.mayWaitSealed
	// While the relays are down, the size of the envelope tells enough, and opening it would take much memory.
	p.draft = Draft{files: []file{{size: min(int64(len(p.envelope))*9/16, MaxWholeBytes)}}}
	if c := p.choose(ctx, wasRefused); c.shape == sealed {
		return c.held
	}
	var err error
	if p.draft, err = p.unseal(p.envelope); err != nil {
		return try{err: err}
	}
	c := p.keepAsking(ctx, p.choose(ctx, wasRefused))
	if c.held.err != nil {
		return c.held
	}
	if err := p.repack(ctx, c); err != nil {
		return try{err: err}
	}
	return p.post(ctx)
}
