package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// Retrier retries the letters in an identity's outbox, and in the outboxes of the identities that --replace has set aside.
type Retrier struct {
	// Silences has the relays that have timed out in this command, or in this round of Follow.
	Silences *transport.Silences
	// Attended means that a person sees the warnings. They then include the letters that were given up earlier, because
	// the first warning may have gone to cron. SendWaiting then observes no backoff.
	Attended bool
	// Backlogs, unless it is nil, learns of each attempt that fails in Follow, and can make a queue due.
	Backlogs *Backlogs

	identityFile string // the file may not exist
	mail         string // the folder of --mail, or ""
	socks        string // the --socks of the present command
	offline      bool
	notify       notice.Func
	// until is the --retry deadline, or zero for none. After it, a letter is not attempted if it is behind a failure that may
	// affect its whole queue (see delaysAll), or if its queue had to wait for other queues.
	until time.Time
	// follows means that attempts run in the background of read --follow, and block no command.
	follows bool
	// onlySends is set by outbox --send. A slow attempt delays no other work there, so only large whole envelopes keep their backoff.
	onlySends bool
	// isUrged means that the sender has asked for this attempt, so it observes no backoff.
	isUrged bool
	// besideFollow means that the same command runs Follow, which uploads large letters.
	besideFollow bool
	// outage, if it is not nil, collects the letters of several calls for one warning.
	outage *outage
	// during, if it is not nil, is the running upload that the letters are to overtake.
	during *entry

	asides *wallet.KnownAsides // caches the replaced identities; nil outside Follow
}

// NewRetrier returns the Retrier for the outbox that the flags name.
func NewRetrier(f wallet.CorrespondentFlags) Retrier {
	file, _ := wallet.IdentityFile(f.Identity) // without a home folder there is no outbox
	return Retrier{Silences: new(transport.Silences), identityFile: file, mail: f.Mail, socks: f.Socks, notify: f.Notify}
}

// entry is a letter in an outbox.
type entry struct {
	outbox.Letter
	box   outbox.Outbox
	err   error // the error from reading the letter, or from reading the outbox if ID is empty
	cause error // why the letter still waits after its turn
	// doubtful means that the last attempt got a refusal that may concern this letter only. See transport.Failure.Doubtful.
	doubtful bool
	// warning is set by pruneAndQueue for a letter that its sender must deal with. It holds until the letter changes.
	warning string
	// isFollowed means that Follow retries the letter, so its lock file is kept between attempts.
	isFollowed bool
	// isAwaited means that the letter which this command sends must follow this one.
	isAwaited bool
	notify    notice.Func
}

// files returns the identity file, and the names that --replace has given to earlier ones.
func (p Retrier) files() []string {
	if p.identityFile == "" {
		return nil
	}
	files := []string{p.identityFile}
	asidesOf := wallet.AsidesOf
	if p.asides != nil {
		asidesOf = p.asides.Of
	}
	for _, old := range asidesOf(p.identityFile) {
		files = append(files, old.File)
	}
	return files
}

func (p Retrier) boxes() (boxes []outbox.Outbox) {
	if p.mail != "" {
		return []outbox.Outbox{outbox.In(p.mail)}
	}
	for _, file := range p.files() {
		boxes = append(boxes, outbox.In(wallet.MailOf(file)))
	}
	return boxes
}

// entries returns the letters of all outboxes, in their order.
func (p Retrier) entries() (entries []entry) {
	for _, box := range p.boxes() {
		ids, err := box.IDs()
		if err != nil {
			entries = append(entries, entry{box: box, err: err, notify: p.notify})
		}
		for _, id := range ids {
			l, err := box.Find(id)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			l.ID = id
			entries = append(entries, entry{Letter: l, box: box, err: err, isFollowed: p.follows, notify: p.notify})
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.Place, b.Place) })
	return entries
}

// sender returns the identity with this DID, or nil if there is none.
func (p Retrier) sender(id did.ID) *identity.Identity {
	for _, file := range p.files() {
		if self, err := identity.Open(file); err == nil && self.DID() == id {
			return self
		}
	}
	return nil
}

// HasOpenLetters reports whether the outbox of an identity file has letters that may still be delivered.
func HasOpenLetters(identityFile string) bool {
	return slices.ContainsFunc(Retrier{identityFile: identityFile}.entries(), entry.IsOpen)
}

// OpenLettersTo returns the ids, as outbox lists them, of the letters that may still be delivered to a DID.
func (p Retrier) OpenLettersTo(to did.ID) (ids []string) {
	for _, e := range p.entries() {
		if e.IsOpen() && e.To.Canonical() == to.Canonical() {
			ids = append(ids, e.ID[:shortIDLength])
		}
	}
	return ids
}

// maxQueues is how many queues are tried at the same time. Each has a letter in memory.
const maxQueues = 4

var (
	errOffline  = errors.New("this command sends nothing")
	errLate     = errors.New("the time of --retry has passed before its turn")
	errNoSender = errors.New("the identity that has written it is missing: name its file with --identity")
)

// queue is the letters that wait for one recipient, oldest first.
type queue []entry

// delay describes the letters of a queue that still wait after an attempt.
type delay struct {
	left  queue
	cause error
	asked time.Duration // the relay's Retry-After
}

// delayOf summarizes the unsent letters. It omits letters that another command has locked, because that command reports on them.
func delayOf(left queue) (d delay) {
	for _, e := range left {
		if !errors.Is(e.cause, outbox.ErrBusy) {
			d.left = append(d.left, e)
			d.cause = e.cause
			d.asked = transport.FailureIn(e.cause).Wait
		}
	}
	return d
}

func (d delay) warn(notify notice.Func) {
	if len(d.left) > 0 {
		notify.Give(notice.Waiting, "%s", d)
	}
}

func (e entry) queueName() string { return string(e.To.Canonical()) }

// RetryAll retries all waiting letters and reports the outcomes. With offline it only warns that they wait.
func (p Retrier) RetryAll(ctx context.Context, offline bool) {
	p.offline = offline
	p.retry(ctx, func(outbox.Letter) bool { return true })
}

// retry retries the chosen letters and reports the outcomes. Failures are only warnings.
func (p Retrier) retry(ctx context.Context, chosen func(outbox.Letter) bool) {
	if ctx.Err() != nil {
		return
	}
	p, tell := p.withOutage()
	defer tell()
	queues, warnings := p.pruneAndQueue(chosen)
	p.notify.GiveEach(notice.Undelivered, warnings)
	var running sync.WaitGroup
	turns := make(chan struct{}, maxQueues)
	for i, q := range queues {
		turns <- struct{}{}
		running.Go(func() {
			defer func() { <-turns }()
			if i >= maxQueues && p.isLate() {
				for i := range q {
					q[i].cause = errLate
				}
				p.outage.report(q)
			} else if left := p.tryQueue(ctx, q); ctx.Err() == nil {
				p.outage.report(left)
			}
		})
	}
	running.Wait()
}

// pruneAndQueue deletes from the disk the chosen letters that ended long ago. It returns the waiting letters in a queue for
// each recipient, and a warning for each letter that its sender must deal with.
func (p Retrier) pruneAndQueue(chosen func(outbox.Letter) bool) (queues []queue, warnings []string) {
	return p.pruneAndQueueEntries(slices.DeleteFunc(p.entries(), func(e entry) bool { return !chosen(e.Letter) }))
}

// pruneAndQueueEntries is like pruneAndQueue for letters that were read before. It keeps their warnings for the next call.
func (p Retrier) pruneAndQueueEntries(entries []entry) (queues []queue, warnings []string) {
	places := map[string]int{}
	for i, e := range entries {
		if e.OutlivesSend() && isInterrupted(e) {
			e.Letter = e.Unattended()
		}
		switch {
		case e.warning != "":
		case e.err != nil:
			e.warning = p.damageText(e)
		case e.IsForgotten():
			err := withSlot(e, func(slot *outbox.Slot, _ outbox.Letter, _ []byte) error {
				return removeLetter(slot, e, sent.StateOf(e.Letter))
			})
			if err != nil && !errors.Is(err, outbox.ErrBusy) {
				e.warning = fmt.Sprintf("%s has expired, and cannot be removed from the outbox: %v", e, err)
			}
		case e.IsTooLate():
			withSlot(e, func(slot *outbox.Slot, l outbox.Letter, _ []byte) error { // the next command tries again
				p.giveUp(slot, e, givenUp(l, errTooLate, time.Now()))
				return nil
			})
		case e.State == outbox.Started && !e.OutlivesSend() && isInterrupted(e):
			e.warning = p.interruptionText(e)
		case e.State == outbox.Waiting:
			if _, ok := places[e.queueName()]; !ok {
				places[e.queueName()] = len(queues)
				queues = append(queues, nil)
			}
			place := places[e.queueName()]
			queues[place] = append(queues[place], e)
		}
		if e.warning != "" {
			entries[i].warning = e.warning
			warnings = append(warnings, e.warning)
		}
	}
	if p.Attended {
		warnings = append(warnings, p.givenUpTexts(entries)...)
	}
	return queues, warnings
}

// isInterrupted reports whether the send of a letter has ended without a result.
func isInterrupted(e entry) bool {
	if e.box.IsBusy(e.ID) {
		return false
	}
	l, err := e.box.Letter(e.ID) // it may have finished just now
	return err == nil && l.State == outbox.Started
}

// withSlot locks e's slot and calls f with its content. It returns nil without calling f if another command has changed or
// removed the letter. If the slot is locked, the error is outbox.ErrBusy, marked as temporary.
func withSlot(e entry, f func(slot *outbox.Slot, saved outbox.Letter, envelope []byte) error) error {
	slot, err := e.box.Lock(e.ID)
	if errors.Is(err, outbox.ErrBusy) {
		return cli.Temporary(err)
	}
	if err != nil {
		return err
	}
	if e.isFollowed {
		defer slot.UnlockUntilNextTry()
	} else {
		defer slot.Unlock()
	}
	l, envelope, err := slot.Load()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case l.State != e.State || !l.Since.Equal(e.Since):
		return nil
	}
	return f(slot, l, envelope)
}

// tryQueue tries the letters in their order, and returns those that still wait. A letter that another one blocks is not
// tried, so a relay that is off costs few attempts. A later round also skips a letter that has failed for a lasting reason.
func (p Retrier) tryQueue(ctx context.Context, q queue) (left queue) {
	for _, e := range q {
		isLasting := e.TooLarge || !cli.IsTemporary(e.cause)
		if e.cause != nil && isLasting {
			left = append(left, e)
			continue
		}
		if blocker, found := left.blockerOf(e); found {
			e.cause = blocker.cause
			e.TooLarge = e.TooLarge || blocker.TooLarge // it is at least as large
		} else if left.delaysAll() && p.isLate() {
			e.cause = cli.Temporary(errLate)
		} else {
			e = p.takeTurn(ctx, e)
		}
		if e.cause != nil {
			left = append(left, e)
		}
	}
	return left
}

func (p Retrier) isLate() bool { return !p.until.IsZero() && time.Now().After(p.until) }

// takeTurn attempts to send a letter if it is due. If the letter must keep waiting, the returned entry's cause says why.
func (p Retrier) takeTurn(ctx context.Context, e entry) entry {
	// An upload goes on where it has stopped, but a try of a whole envelope that is refused again costs all its bytes.
	isCheap := e.Upload != nil || e.Size < largeLetterBytes
	if p.isUrged || (p.onlySends && (isCheap || p.Attended)) {
		e.NextTry = time.Time{}
	}
	if e.cause = cmp.Or(ctx.Err(), p.heldBack(e.Letter), heldByTorsocks(e.Letter), p.leftToOthers(e), checkPause(e.Letter, time.Now())); e.cause != nil {
		return e
	}
	e.cause = withSlot(e, func(slot *outbox.Slot, saved outbox.Letter, envelope []byte) error {
		l, t := p.tryLetter(ctx, slot, saved, envelope) // another command may have gone on with it
		if errors.Is(t.err, outbox.ErrCancelled) {
			if err := holdCancelled(slot, e, l); err != nil {
				p.notify.Warn("%v", err)
			} else {
				p.notify.Give(notice.Outbox, "%s has been cancelled", e)
			}
			return nil // it holds up no other letter
		}
		t.interrupted = ctx.Err() != nil
		if p.follows {
			t.delay = 0
		}
		l = settle(l, t, time.Now())
		switch l.State {
		case outbox.Sent:
			p.notify.Give(notice.Outbox, "%s has been sent from the outbox", e)
			finish(slot, e, l)
			return nil
		case outbox.GivenUp:
			p.giveUp(slot, e, l)
			return nil
		}
		if !l.NextTry.Equal(saved.NextTry) || l.Reason != saved.Reason {
			slot.Update(l) // a failure only costs another upload
		}
		e.Letter, e.doubtful = l, t.doubtful
		if t.doubtful {
			return p.withCancelAdvice(t.err, e)
		}
		return t.err
	})
	return e
}

// heldBack returns an error if this command must not send l: it is offline, or the attempt would bypass a proxy that
// either this command or the original send asked for, and so reveal the sender's address. A letter that has its own SOCKS
// proxy, or stays on the local network, is held back only when offline.
func (p Retrier) heldBack(l outbox.Letter) error {
	switch {
	case p.offline:
		return errOffline
	case l.Options.Socks != "" || isForNeighbour(l):
		return nil
	case p.socks != "":
		return errors.New("it was sent without --socks, so only a command without that flag tries it")
	case l.Options.Proxied && !hasHTTPSProxy():
		return errors.New("it was sent with HTTPS_PROXY, so only a command with that variable tries it")
	}
	return nil
}

// isForNeighbour reports whether sending l, including any lookups, stays on the local network.
func isForNeighbour(l outbox.Letter) bool {
	if party, err := l.To.Party(); err != nil || slices.ContainsFunc(party.Routes, hasMediator) {
		return false
	}
	called := wallet.EndpointsIn(l.To)
	if len(called) > 0 && l.Options.Via != "" {
		called = []string{l.Options.Via}
	}
	return len(called) > 0 && !slices.ContainsFunc(called, func(address string) bool { return !transport.IsDirect(address) })
}

// tryLetter makes one attempt. It returns the letter as that has left it.
func (p Retrier) tryLetter(ctx context.Context, slot *outbox.Slot, l outbox.Letter, envelope []byte) (outbox.Letter, try) {
	c := &parcel{letterSender: newLetterSender(ctx, l.Options, p.sender(l.Identity), p.notify), retrier: p, slot: slot, isThereToSend: p.uploadsAll()}
	if c.Identity == nil && l.Identity != "" {
		return l, try{err: errNoSender}
	}
	if l.NoFallback {
		c.Fallback = ""
	}
	defer c.hangUp()
	c.save = func(l *outbox.Letter, envelope []byte) error { return slot.Save(*l, envelope) }
	c.load(l, envelope)
	t := c.attempt(ctx)
	if c.isMarked && !c.letter.MayHaveArrived() {
		c.update() // a mark that stays only keeps the letter's shape
	}
	return c.letter, t
}

// giveUp warns the user, and only then saves the state. A failure in between can repeat the warning, but cannot lose it.
func (p Retrier) giveUp(slot *outbox.Slot, e entry, end outbox.Letter) {
	warning := fmt.Sprintf("%s is given up, and may not have arrived: %s%s", e, end.Reason, p.revivalAdvice(end))
	if e.notify.GiveEach(notice.Undelivered, []string{warning}) == nil {
		finish(slot, e, end)
	}
}

// finish saves the final state of a letter. It drops the envelope unless the letter is revivable.
func finish(slot *outbox.Slot, e entry, end outbox.Letter) {
	if end.IsRevivable() {
		if err := slot.Update(end); err != nil {
			e.notify.Warn("%s stays in the outbox as it was: %v", e, err)
		}
		return
	}
	if slot.Save(end, nil) == nil {
		e.warnOfState(e.copy().Close(sent.StateOf(end)))
		return
	}
	if err := removeLetter(slot, e, sent.StateOf(end)); err != nil { // that works on a full disk
		e.notify.Warn("%s stays in the outbox; another try cannot show it twice: %v", e, err)
	}
}
