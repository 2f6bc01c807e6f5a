package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// ownLetter is the letter that this command sends. Its envelope is saved before the first attempt, so that a repeat of the
// command sends the same bytes, even after a crash. The recipient drops duplicate envelopes.
type ownLetter struct {
	parcel
	to         contacts.Contact
	errLookup  error // why party cannot be looked up at the moment, or nil
	lookupTime time.Duration
	mail       inbox.Inbox
	// noOutbox keeps the envelope only for a repeat of the command, in a file that no other command sends.
	noOutbox bool
	noCopy   bool
	book     contacts.Book
	// leavesOthers means that the caller tries the letters to other recipients.
	leavesOthers bool

	hashed    fingerprint   // of the draft
	content   string        // the id that follows from hashed and the parties
	at        entry         // the letter's location; only box and ID are set
	chosen    *choice       // nil until the relays have been asked
	wasRepeat bool          // locate has found a letter to repeat
	hasCopied bool          // this command has saved the copy
	earlier   outbox.Letter // the letter that this one repeats, or the zero value

	startedCopy *sent.Unfinished // the copy from startCopy until keepCopy, or nil
}

// send delivers the letter, or leaves it in the outbox. Older letters to the same recipient go first, and newer ones last.
// Letters to others are retried concurrently, so that neither waits for the other's relay.
func (o *ownLetter) send(ctx context.Context, p Retrier) error {
	defer o.hangUp()
	if err := o.untimed(func() error { return o.draft.read(ctx, o.Notify) }); err != nil {
		return err
	}
	o.hashed = o.draft.fingerprint(o.options.Labels)
	o.lock(ctx, p)
	box, id := o.at.box, o.at.ID
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	p, tell := p.withOutage()
	defer tell()
	o.retrier, o.keep = p, o.saveAnew
	err := o.prepare(ctx, p)
	switch {
	case err == nil:
		o.keepCopy()
		o.markOlder(p)
	case o.earlier.State == outbox.Waiting:
		err = fmt.Errorf("%w; %s", err, stillWaits)
	default:
		o.endFirstTry(sent.NotSent)
	}
	if err != nil {
		o.hangUp() // a part may be under way
	}
	isForRecipient := func(l outbox.Letter) bool { return l.To.Canonical() == o.to.DID.Canonical() }
	isOlder := func(l outbox.Letter) bool {
		return l.ID != id && isForRecipient(l) && !(o.earlier.IsOpen() && l.Since.After(o.earlier.Since))
	}
	others := p
	others.until = o.Until
	var meanwhile sync.WaitGroup
	defer meanwhile.Wait()
	if !o.leavesOthers {
		meanwhile.Go(func() { others.retry(ctx, func(l outbox.Letter) bool { return l.ID != id && !isForRecipient(l) }) })
	}
	newerMayGo := false
	if err == nil && !o.isLeftToRetrier() {
		var left queue
		var t try
		if left, t.err = o.sendOlder(ctx, p, isOlder); t.err == nil {
			t = o.try(ctx)
		}
		err = o.conclude(ctx, t)
		if saved, unsaved := box.Letter(id); t.doubtful && unsaved == nil && saved.State == outbox.Waiting {
			err = p.withCancelAdvice(err, o.at)
		}
		newerMayGo = (err == nil || t.tooLarge || t.doubtful) && !left.delaysAll()
	}
	if o.slot != nil {
		o.slot.Unlock()
	}
	// Free this letter's memory before loading others.
	o.draft = Draft{}
	o.envelope = nil
	if newerMayGo {
		others.retry(ctx, func(l outbox.Letter) bool { return l.ID != id && isForRecipient(l) && !isOlder(l) })
	}
	return err
}

// untimed calls work, and keeps its time out of --retry.
func (o *ownLetter) untimed(work func() error) error {
	t := timed(work)
	o.Until = o.Until.Add(t.delay)
	return t.err
}

// isLeftToRetrier reports whether the letter waits for its first try.
func (o *ownLetter) isLeftToRetrier() bool { return o.leavesUpload && o.letter.Upload != nil }

// prepare reuses the envelope of the letter that this one repeats, or else encrypts and saves a new one.
func (o *ownLetter) prepare(ctx context.Context, p Retrier) (err error) {
	earlier := o.loadEarlier()
	o.keepSender(ctx, p)
	o.keepTor(ctx, p)
	o.letter = outbox.Letter{ID: o.at.ID, State: outbox.Started, Since: time.Now(), To: o.to.DID, Name: o.to.Name, Options: o.options, Keys: keysOf(o.party)}
	o.letter.Again = o.draft.salt != ""
	if o.content != o.at.ID {
		o.letter.Content = o.content
	}
	if o.Identity != nil {
		o.letter.Identity = o.Identity.DID()
	}
	if o.earlier.State == outbox.Waiting { // the user relies on the outbox, so a repeat stays queued in its position
		o.letter.State = outbox.Waiting
		o.letter.Since = o.earlier.Since
		o.letter.TooLarge = o.earlier.TooLarge
	}
	if o.earlier.State != "" && !o.earlier.Draft && (o.errLookup != nil || hasKeys(o.party, o.earlier.Keys)) {
		o.reuse(earlier)
		return nil
	}
	return o.packAnew(ctx)
}

// reuse makes the letter go on with the envelope of the one that it repeats.
func (o *ownLetter) reuse(envelope []byte) {
	l, earlier := &o.letter, o.earlier
	o.envelope = envelope
	l.Keys, l.Whole, l.Upload, l.MessageID = earlier.Keys, earlier.Whole, earlier.Upload, earlier.MessageID
	switch {
	case l.Upload == nil:
	case earlier.IsExpired(): // it never began
		l.Since = time.Now()
	default: // a repeat does not prolong the time in which the recipient keeps the first parts
		l.Since = earlier.Since
	}
	if earlier.State == outbox.Started && o.outlivesDeath() {
		o.save()
	}
}

// outlivesDeath reports whether the letter is an upload that the outbox finishes if this process dies. A script can repeat
// a smaller message, which would then arrive twice.
func (o *ownLetter) outlivesDeath() bool {
	return !o.noOutbox && (o.letter.Upload != nil || o.draft.fileBytes() > partBytes)
}

// packAnew encrypts and saves the draft, unless a send without the outbox has left its envelope.
func (o *ownLetter) packAnew(ctx context.Context) error {
	if o.errLookup != nil && o.noOutbox && !o.draft.isLarge() {
		return nil // there is nothing to send or to keep
	}
	if o.errLookup == nil {
		o.envelope = o.loadUnsent()
	}
	if o.envelope != nil {
		o.earlier.State = outbox.Started
		o.startCopy()
		o.save()
		return nil
	}
	o.draft.id = cmp.Or(o.draft.id, uuid.NewV4().String())
	o.addHeader(ctx)
	c := o.chooseOnce(ctx)
	if c.shape == unfitting {
		return c.held.err
	}
	o.isFirst = c.shape == inParts && !o.leavesUpload && len(o.openLetters(o.retrier)) == 0
	defer o.headStart.end() // the upload goes on with its posts
	err := o.untimed(func() error { return o.pack(ctx, c.shape) })
	o.isFirst = false
	switch {
	case err != nil && c.shape == sealed:
		return notKept(c.held.err, err)
	case err != nil:
		return err
	}
	o.startCopy()
	if err := o.saveAnew(); err != nil && c.shape == inParts {
		o.discardCopy()
		return err
	}
	return nil
}

// chooseOnce returns the shape for the draft. Only its first call asks the relays.
func (o *ownLetter) chooseOnce(ctx context.Context) choice {
	switch errSize := CheckSize(o.draft.Bytes()); {
	case o.chosen != nil:
	case errSize != nil:
		o.chosen = &choice{held: try{err: errSize}}
	case o.errLookup == nil:
		o.chosen = new(o.choose(ctx))
	case o.draft.isLarge():
		o.chosen = &choice{held: try{err: withoutParts(errNeedsLookup)}}
	default:
		o.chosen = &choice{shape: sealed, held: try{err: o.errLookup}}
	}
	return *o.chosen
}

// loadEarlier loads the letter that this one repeats into o.earlier, and returns its envelope. It returns nil for a new letter.
func (o *ownLetter) loadEarlier() []byte {
	var last outbox.Letter
	if o.slot != nil {
		l, envelope, err := o.slot.Load()
		isIntact := l.Upload == nil || o.slot.CheckParts() == nil
		isJustSent := o.wasRepeat && l.State == outbox.Sent // another command has sent it while this one waited for the lock
		if err == nil && isIntact && (l.IsViable() || isJustSent) {
			o.earlier = l
			return envelope
		}
		if err == nil {
			last = l
		}
	}
	o.at.warnOfState(o.at.copy().Begin(sent.StateOf(last)))
	return nil
}

// loadUnsent returns the envelope that a send without the outbox has left for this message, or nil.
func (o *ownLetter) loadUnsent() []byte {
	unsent := o.unsent()
	stat, err := os.Stat(string(unsent))
	if err != nil {
		return nil
	}
	if err := outbox.CheckSize(string(unsent), stat.Size()); err != nil {
		o.Notify.Warn("the message is encrypted anew, and may be shown twice, because %v", err)
		return nil
	}
	return unsent.Envelope()
}

// keepSender switches a repeat to the identity and relays of the original letter, if that identity has been replaced since.
func (o *ownLetter) keepSender(ctx context.Context, p Retrier) {
	if !o.earlier.IsOpen() || o.Identity != nil && o.Identity.DID() == o.earlier.Identity {
		return
	}
	if self := p.sender(o.earlier.Identity); self != nil {
		options := o.options
		options.Own = o.earlier.Options.Own
		options.OnlyOnion = options.OnlyOnion || o.earlier.Options.OnlyOnion
		o.changeOptions(ctx, options, self)
	}
}

func (o *ownLetter) changeOptions(ctx context.Context, options outbox.Options, self *identity.Identity) {
	c := newLetterSender(ctx, options, self, o.Notify)
	c.Until = o.Until
	c.Pause = o.Pause
	o.letterSender = c
}

func (o *ownLetter) unsent() inbox.Unsent { return o.mail.Unsent(o.hashed.digest(o.from(), o.party)) }

// saveAnew saves a letter that has just got its shape. Its error is about a letter in parts, which cannot go without the outbox.
func (o *ownLetter) saveAnew() error {
	if o.isLeftToRetrier() {
		o.letter.State = outbox.Waiting
	}
	if o.save(); o.errSave != nil && !o.isForgetful() {
		return o.unsaved(o.errSave)
	}
	if o.letter.Upload != nil {
		o.unsent().Forget() // the file rarely exists, and expires if this fails
	}
	return nil
}

// isForgetful reports whether nothing of the letter may stay.
func (o *ownLetter) isForgetful() bool { return o.noOutbox && o.letter.Again }

func (o *ownLetter) save() {
	o.letter.Resumes = o.outlivesDeath()
	switch {
	case o.isForgetful():
		o.errSave = errors.New("--again makes a new message each time")
	case o.noOutbox && o.earlier.State != outbox.Waiting && o.letter.Upload == nil:
		o.errSave = o.unsent().Keep(o.envelope)
	case o.slot != nil:
		o.errSave = o.slot.Save(o.letter, o.envelope)
		if o.removeCopyIfFull(o.errSave) {
			o.errSave = o.slot.Save(o.letter, o.envelope)
		}
	}
}

func (o *ownLetter) try(ctx context.Context) try {
	switch {
	case o.earlier.State == outbox.Sent:
		return try{}
	case o.errLookup != nil:
		return try{err: o.errLookup, delay: o.lookupTime}
	}
	o.letter.NoFallback = true
	o.OnFallback = func() { o.letter.NoFallback = false }
	t := o.postOnceAnswered(ctx)
	t.delay += o.lookupTime
	return t
}

// postOnceAnswered is post, but first asks the relays again if they were down.
func (o *ownLetter) postOnceAnswered(ctx context.Context) try {
	if o.chosen == nil || o.chosen.held.err == nil {
		return o.post(ctx)
	}
	held := o.chosen.held
	err := o.retryAfter(ctx, held.err, func() error {
		held = o.choose(ctx).held
		return held.err
	})
	if err != nil {
		held.err = err
		return held
	}
	return o.post(ctx)
}
