package sending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Queued describes a letter of the outbox for a page.
type Queued struct {
	ID      string
	State   sent.State // Unknown for a damaged letter
	To      did.ID
	Name    string    // of the contact when the letter was written, or ""
	Copy    sent.Copy // the zero value if there is none
	NextTry time.Time // zero if an attempt is due or under way, or if none is planned
	Until   time.Time // when it gets its last try
	Cause   string    // the latest that is known; it may quote a relay
	CanTry  bool      // TryNow takes it
}

// Backlogs follows the outbox for a page, together with Retrier.Follow. It is safe for concurrent use.
type Backlogs struct {
	urged chan struct{} // wakes Follow

	mu      sync.Mutex // guards the rest
	letters watchedLetters
	queues  map[string]queueState // by name
	copies  map[string]sent.Copy  // by id
	told    map[string]bool       // the ids of the sent letters that are no news
}

// queueState is what Follow knows of a queue.
type queueState struct {
	cause    string // the outbox has only the cause of a letter's own send
	failed   time.Time
	due      time.Time
	isUrged  bool
	isTrying bool
}

// NewBacklogs returns the Backlogs of the outbox that the flags name.
func NewBacklogs(f wallet.CorrespondentFlags) *Backlogs {
	p := NewRetrier(f)
	p.asides = new(wallet.KnownAsides)
	b := &Backlogs{urged: make(chan struct{}, 1), letters: watchedLetters{retrier: p}, queues: map[string]queueState{}}
	b.Sent()
	return b
}

// urgings returns the channel that wakes Follow. Follow may call it, isUrged, begin and end with a nil b.
func (b *Backlogs) urgings() <-chan struct{} {
	if b == nil {
		return nil
	}
	return b.urged
}

func (b *Backlogs) isUrged(name string) (isUrged bool) {
	b.change(name, func(s *queueState) { isUrged = s.isUrged })
	return isUrged
}

func (b *Backlogs) begin(name string) {
	b.change(name, func(s *queueState) { s.isUrged, s.isTrying = false, true })
}

// end remembers why a queue still waits, and until when. A pause does not say why the last attempt has failed.
func (b *Backlogs) end(name string, left queue, due time.Time) {
	b.change(name, func(s *queueState) {
		s.isTrying, s.due = false, due
		if len(left) > 0 && checkPause(left[0].Letter, time.Now()) == nil {
			s.cause, s.failed = notice.Brief(left[0].cause), time.Now()
		}
	})
}

func (b *Backlogs) change(name string, edit func(*queueState)) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.queues[name]
	edit(&s)
	b.queues[name] = s
}

// List returns the letters that wait or need their sender, oldest first. It leaves out the first attempt of a short send.
func (b *Backlogs) List() (list []Queued) {
	b.mu.Lock()
	defer b.mu.Unlock()
	copies := map[string]sent.Copy{}
	for _, e := range b.letters.current() {
		isSending := e.State == outbox.Started && !isInterrupted(e)
		isDismissed := e.State == outbox.GivenUp && e.Dismissed
		isQuick := isSending && !isLong(e.Letter)
		isOver := e.State == outbox.Sent || e.State == outbox.Held || isDismissed || e.IsForgotten() || isQuick
		if e.err == nil && isOver {
			if c, ok := b.copies[e.ID]; ok { // Sent needs it once the copy is no longer pending
				copies[e.ID] = c
			}
			continue
		}
		q := b.describe(e, isSending)
		copies[q.ID], list = q.Copy, append(list, q)
	}
	b.copies = copies
	return list
}

// Sent returns the letters that have been sent from the outbox since its last call, also by other commands.
func (b *Backlogs) Sent() (list []Queued) {
	b.mu.Lock()
	defer b.mu.Unlock()
	told := map[string]bool{}
	for _, e := range b.letters.current() {
		if e.State != outbox.Sent {
			continue
		}
		told[e.ID] = true
		if b.told != nil && !b.told[e.ID] {
			list = append(list, b.describe(e, false))
		}
	}
	b.told = told
	return list
}

func (b *Backlogs) describe(e entry, isSending bool) Queued {
	if e.err != nil {
		return Queued{ID: e.ID, State: sent.Unknown, Cause: e.err.Error()}
	}
	isViable := e.IsOpen() && !e.IsTooLate()
	q := Queued{ID: e.ID, State: sent.StateOf(e.Letter), To: e.To.Canonical(), Name: e.Name, Copy: b.copyOf(e), Until: e.Until(),
		Cause: cmp.Or(e.Unattended().Brief, e.Unattended().Reason, "its upload has not finished yet"), CanTry: isViable || e.IsRevivable()}
	switch s := b.queues[e.queueName()]; {
	case isSending, e.Upload != nil && e.box.IsSending(e.Letter):
		q.State, q.Cause = sent.Sending, "an upload is under way"
	case q.State == sent.Interrupted:
		q.Cause = "its send was interrupted, so it may not have arrived"
	case q.State.IsOpen():
		if s.failed.After(e.Since) {
			q.Cause = s.cause
		}
		q.NextTry = s.nextTry(e.Letter, time.Now())
	}
	return q
}

// nextTry returns the value of Queued.NextTry for a waiting letter.
func (s queueState) nextTry(l outbox.Letter, now time.Time) time.Time {
	next := s.due
	if checkPause(l, now) != nil && l.NextTry.After(next) {
		next = l.NextTry
	}
	if s.isUrged || s.isTrying || !next.After(now) {
		return time.Time{}
	}
	return next
}

// copyOf opens the copy of a letter, unless List has done so before.
func (b *Backlogs) copyOf(e entry) sent.Copy {
	c, ok := b.copies[e.ID]
	if ok {
		return c
	}
	if self := b.letters.retrier.sender(e.Identity); self != nil {
		c, _ = e.copy().Open(wallet.SecretsOf(self)) // a letter need not have one
	}
	return c
}

func (b *Backlogs) find(id string) (entry, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	entries := b.letters.current()
	i := slices.IndexFunc(entries, func(e entry) bool { return e.ID != "" && e.ID == id })
	if i < 0 {
		return entry{}, errors.New("the message no longer waits in the outbox")
	}
	return entries[i], nil
}

// TryNow makes Follow try a letter at once, after the older ones for its recipient. One that was given up or interrupted
// waits again.
func (b *Backlogs) TryNow(id string) error {
	e, err := b.find(id)
	if err != nil {
		return nil // it has left
	}
	if e.IsRevivable() || sent.StateOf(e.Letter) == sent.Interrupted {
		if err := withSlot(e, e.revive); err != nil {
			return err
		}
	}
	b.change(e.queueName(), func(s *queueState) { s.isUrged = true })
	select {
	case b.urged <- struct{}{}:
	default:
	}
	return nil
}

// Cancel is like Retrier.Cancel for one letter.
func (b *Backlogs) Cancel(ctx context.Context, id string) error {
	e, err := b.find(id)
	if err != nil {
		return fmt.Errorf("it is too late to cancel: %w", err)
	}
	return cancel(ctx, []entry{e}, []string{e.ID})
}

// Dismiss makes List leave out a letter that is given up, also in later commands. The letter stays in the outbox.
func (b *Backlogs) Dismiss(id string) error {
	e, err := b.find(id)
	if err != nil || e.State != outbox.GivenUp {
		return nil // its warning has gone already
	}
	return withSlot(e, func(slot *outbox.Slot, l outbox.Letter, _ []byte) error {
		l.Dismissed = true
		return slot.Update(l)
	})
}
