package sending

import (
	"cmp"
	"context"
	"fmt"
	"net/http/httptrace"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// parcel is a letter that a command has locked, and tries to deliver. It gives a draft the shape that the recipient's
// relays take, and posts the result. Its user must call hangUp.
type parcel struct {
	letterSender
	retrier Retrier
	party   did.Party    // zero until the recipient is looked up
	slot    *outbox.Slot // nil if the outbox cannot be used
	errSave error        // why the letter is not on the disk, or nil
	// save saves a letter that has a new envelope, and may change its record for that.
	save func(*outbox.Letter, []byte) error

	mu       sync.Mutex // held during an upload while the letter is changed or saved
	letter   outbox.Letter
	envelope []byte
	isMarked bool // the saved letter says that it may have arrived
	draft    Draft
	isSealed bool // the draft is still in the envelope

	lookupTime    time.Duration
	known         *try          // a failure that stands for the next attempt, or nil
	isThereToSend bool          // the command has no other work
	leavesUpload  bool          // the letter comes from a page, and Follow makes a long upload
	retry         time.Duration // how long each envelope of an upload is retried
	relays        []*relay
	taker         *relay // the one that has decided the shape, or nil
}

// load takes the letter as the slot has it.
func (p *parcel) load(l outbox.Letter, envelope []byte) {
	p.letter, p.envelope, p.errSave = l, envelope, nil
	p.isMarked, p.isSealed = l.MayHaveArrived(), l.Draft
}

// update saves the record of the letter.
func (p *parcel) update() error {
	if p.errSave != nil {
		return p.errSave
	}
	err := p.slot.Update(p.letter)
	if err == nil {
		p.isMarked = p.letter.MayHaveArrived()
	}
	return err
}

// attempt makes one try, over all routes. Any failure of a letter that is being cancelled is outbox.ErrCancelled.
func (p *parcel) attempt(ctx context.Context) try {
	t := p.lookUpAndPost(ctx)
	if t.err != nil && p.slot.IsStopped() {
		return try{err: outbox.ErrCancelled}
	}
	return t
}

func (p *parcel) lookUpAndPost(ctx context.Context) try {
	if known := p.known; known != nil {
		p.known = nil
		return *known
	}
	if p.party.ID == "" {
		lookup := timed(func() (err error) {
			p.party, err = p.partyOf(p.letter.To)
			return err
		})
		if p.lookupTime = lookup.delay; lookup.err != nil {
			return lookup
		}
	}
	t := p.post(ctx)
	t.delay += p.lookupTime
	return t
}

func (p *parcel) post(ctx context.Context) try {
	if !p.letter.Draft && !hasKeys(p.party, p.letter.Keys) {
		return try{err: errNewKeys}
	}
	isGuessed := p.canReshape() && p.taker == nil && p.letter.Upload == nil
	if p.letter.Draft || isGuessed {
		c := p.choose(ctx)
		if c.held.err != nil {
			return c.held
		}
		if p.letter.Draft || c.shape == inParts {
			if err := p.pack(ctx, c); err != nil {
				return try{err: err}
			}
		}
	}
	if p.letter.Upload != nil {
		t := p.upload(ctx)
		if t.err == nil || !p.findTakerOfWhole(ctx) || p.pack(ctx, choice{shape: whole}) != nil {
			return t
		}
	}
	t, next := p.postWhole(ctx)
	if next == whole {
		return t
	}
	if err := p.pack(ctx, choice{shape: next}); err != nil {
		return try{err: fmt.Errorf("the message is too large for one envelope at its relay; %w", err), tooLarge: true}
	}
	if next == sealed {
		return t
	}
	return p.upload(ctx)
}

// canReshape reports whether this command has the files of the letter, and may still give it another shape.
func (p *parcel) canReshape() bool { return p.draft.fileBytes() > 0 && !p.letter.MayHaveArrived() }

// findTakerOfWhole reports whether a relay that cannot take the parts of a short upload would take its draft in one
// envelope, as a fallback may. That relay is then called first.
func (p *parcel) findTakerOfWhole(ctx context.Context) bool {
	if !p.canReshape() || isLong(p.letter) || ctx.Err() != nil {
		return false
	}
	for _, r := range p.relays {
		if !isUnfit(r.last.err) {
			continue
		}
		if c, _ := p.choiceAt(ctx, r); c.shape == whole {
			p.taker, r.last = r, try{}
			return true
		}
	}
	return false
}

// postMessage calls send, which posts the letter's own envelope, unless that is being cancelled. Once it has a connection, the
// outbox first learns that the letter may arrive, in case the command dies. A full disk does not stop the post.
func (p *parcel) postMessage(ctx context.Context, send func(context.Context) error) error {
	if p.slot.IsStopped() {
		return outbox.ErrCancelled
	}
	before := p.letter.Posted
	mark := func(httptrace.GotConnInfo) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.letter.Posted = cmp.Or(before, time.Now()); !p.isMarked {
			p.update()
		}
	}
	err := send(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: mark}))
	if err != nil && !transport.FailureIn(err).MayHaveArrived {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.letter.Posted = before
	}
	return err
}
