package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// These errors say why a letter is not on the disk.
var (
	errUnsaved   = errors.New("it is not saved yet")
	errForgetful = errors.New("--again makes a new message each time")
)

// outgoing is the letter of this command. It is saved before its first post, so that a repeat of the command sends the
// same bytes, even after a crash. The recipient drops duplicate envelopes.
type outgoing struct {
	parcel
	to    contacts.Contact
	book  contacts.Book
	box   outbox.Outbox
	flags LetterFlags
	// leavesOthers means that the caller tries the letters to other recipients.
	leavesOthers bool

	chosen  *choice       // nil until the relays have been asked
	earlier outbox.Letter // the letter that this one repeats, as it was found, or the zero value
	hasCopy bool          // this command has saved the copy
}

// send saves the letter, runs its recipient's queue until the deadline of --retry, and returns the command's error. Letters
// to others are retried meanwhile, so that neither waits for the other's relay.
func (o *outgoing) send(ctx context.Context, p Retrier) error {
	defer o.hangUp()
	o.draft.usesCRC = o.draft.isLarge() && !slices.ContainsFunc(p.entries(), entry.needsSHA256)
	if err := o.untimed(func() error { return o.draft.read(ctx, o.Notify, !o.flags.Again) }); err != nil {
		return err
	}
	p, tell := p.withOutage()
	defer tell()
	o.retrier, o.save = p, o.saveWithCopy
	var meanwhile sync.WaitGroup
	defer meanwhile.Wait()
	others, err := o.lock(ctx)
	if err != nil {
		return err
	}
	if o.slot != nil {
		defer o.slot.Unlock()
	}
	if err = o.enqueue(ctx); err == nil {
		o.makeNewest(others)
	}
	if p.until = o.Until; !o.leavesOthers {
		meanwhile.Go(func() { p.retry(ctx, func(l outbox.Letter) bool { return !isSame(l.To, o.to.DID) }) })
	}
	if err != nil || o.isLeftToFollow(o.letter) {
		return err
	}
	return o.conclude(ctx, o.runQueue(ctx))
}

// untimed calls work, and keeps its time out of --retry.
func (o *outgoing) untimed(work func() error) error {
	t := timed(work)
	o.Until = o.Until.Add(t.delay)
	return t.err
}

// entry returns the letter with the options of this command.
func (o *outgoing) entry() entry {
	e := entry{Letter: o.letter, box: o.box, notify: o.Notify}
	e.Options = o.options
	return e
}

func (o *outgoing) isLeftToFollow(l outbox.Letter) bool { return o.leavesUpload && isLong(l) }

// planForDeath decides what becomes of the letter if this process dies. The outbox finishes an upload. A script can repeat
// a small message, which would then arrive twice.
func (o *outgoing) planForDeath(l *outbox.Letter) {
	isUpload := l.Upload != nil || o.draft.fileBytes() > partBytes
	needsOutbox := o.flags.Again || isUpload
	switch l.Resumes = needsOutbox && !o.flags.NoOutbox; {
	case l.State == outbox.Waiting, o.isLeftToFollow(*l):
		l.State = outbox.Waiting
	case o.flags.NoOutbox && !isLong(*l):
		l.State = outbox.Held
	default:
		l.State = outbox.Started
	}
}

// enqueue packs and saves a new letter, or goes on with the one that it repeats.
func (o *outgoing) enqueue(ctx context.Context) error {
	if o.earlier.State != "" {
		o.resume(ctx)
		return nil
	}
	o.addHeader(ctx)
	c := o.chooseOnce(ctx)
	if c.shape == unfitting {
		return c.held.err
	}
	if c.held.err != nil {
		o.known = &c.held
	}
	staysInMemory := o.flags.NoOutbox || !o.hasKey()
	if c.shape == sealed && staysInMemory {
		o.letter.Draft, o.errSave = true, errors.New("there is no key to encrypt it with")
		return nil
	}
	err := o.untimed(func() error { return o.pack(ctx, c) })
	if err != nil && o.hasCopy {
		o.entry().copy().Remove() // one that stays says that it may not have arrived
	}
	return err
}

// chooseOnce returns the shape for a new draft. Only its first call asks the relays. While they are down, the draft waits
// sealed, unless it is too large for that or its sender has no key.
func (o *outgoing) chooseOnce(ctx context.Context) choice {
	if o.chosen != nil {
		return *o.chosen
	}
	var c choice
	switch errSize := CheckSize(o.draft.Bytes()); {
	case errSize != nil:
		c.held.err = errSize
	case o.known != nil && o.draft.isLarge():
		c.held.err = withoutParts(errNeedsLookup)
	case o.known != nil:
		c = choice{shape: sealed, held: *o.known}
	default:
		if c = o.choose(ctx); cli.IsTemporary(c.held.err) || ctx.Err() != nil {
			c.shape = o.shapeToWait()
		}
	}
	if c.shape == inParts && c.held.err != nil {
		if err := o.keepSmallFiles(); err != nil {
			c = choice{held: try{err: err}}
		}
	}
	o.chosen = &c
	return c
}

func (o *outgoing) shapeToWait() shape {
	switch {
	case o.draft.isLarge():
		return inParts
	case o.hasKey() || o.flags.NoOutbox:
		return sealed
	}
	return whole
}

// runQueue tries the older letters to the recipient, and then this one unless one of them blocks it. It repeats that within
// --retry, and returns the last try of this letter.
func (o *outgoing) runQueue(ctx context.Context) (t try) {
	if o.earlier.State == outbox.Sent { // by the command that had the lock
		return t
	}
	p, id := o.retrier, o.letter.ID
	queues, warnings := p.pruneAndQueue(func(l outbox.Letter) bool { return l.ID != id && isSame(l.To, o.to.DID) })
	o.Notify.WarnEach(warnings)
	older, hasFallenBack := queue(slices.Concat(queues...)), false
	o.OnFallback = func() { hasFallenBack = true }
	err := o.Retry(ctx, func() (time.Duration, error) {
		older.makeWayFor(o.entry())
		older = p.tryQueue(ctx, older)
		p.until = o.Until // only the first round is exempt from the deadline
		// Only temporary errors block the letter. After any other, such as a proxy's size limit, it gets its own attempt.
		delayed := slices.DeleteFunc(slices.Clone(older), func(e entry) bool { return !cli.IsTemporary(e.cause) })
		if blocker, found := delayed.blockerOf(o.entry()); found {
			o.letter.NoFallback, o.known = blocker.NoFallback, nil
			why := cmp.Or(cli.ProxyOutage(blocker.cause), errors.New(notice.Brief(blocker.cause))) // its verdict applies to the older letter
			t = try{err: cli.Temporary(fmt.Errorf("an older letter to this recipient goes first: %w", why))}
			return transport.WaitAfter(blocker.cause), blocker.cause
		}
		t = o.attempt(ctx)
		o.letter.NoFallback = o.party.ID != "" && !hasFallenBack
		return t.wait, t.err
	})
	if err != nil && ctx.Err() != nil {
		t.err = context.Cause(ctx)
	} else {
		p.outage.report(older)
	}
	return t
}
