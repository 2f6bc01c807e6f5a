package sending

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// Backlog describes the letters that wait for one recipient.
type Backlog struct {
	To      did.ID
	Name    string // of the contact when the newest letter was written, or ""
	Letters int
	Until   time.Time // when the oldest gets its last try
	Cause   string    // the latest that is known; it may quote a relay
}

// Backlogs follows what waits in the outbox, for a page. It is safe for concurrent use.
type Backlogs struct {
	mu      sync.Mutex // guards the rest
	letters watchedLetters
	causes  map[string]datedCause // by the name of the queue; the outbox has only the cause of a letter's own send
}

type datedCause struct {
	text string
	time time.Time
}

// NewBacklogs returns the Backlogs of the outbox that the flags name.
func NewBacklogs(f wallet.CorrespondentFlags) *Backlogs {
	p := NewRetrier(f)
	p.asides = new(wallet.KnownAsides)
	return &Backlogs{letters: watchedLetters{retrier: p}, causes: map[string]datedCause{}}
}

// note remembers why a queue still waits. A pause does not say why the last attempt has failed.
func (b *Backlogs) note(left queue) {
	if b == nil || len(left) == 0 || checkPause(left[0].Letter, time.Now()) != nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.causes[left[0].queueName()] = datedCause{left[0].cause.Error(), time.Now()}
}

const underWay = "an upload is under way"

// List returns a Backlog for each recipient, beginning with the oldest.
func (b *Backlogs) List() (list []Backlog) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.letters.current() {
		if e.OutlivesSend() && isInterrupted(e) {
			e.Letter = e.Unattended()
		}
		if e.State != outbox.Waiting {
			continue
		}
		i := slices.IndexFunc(list, func(l Backlog) bool { return l.To == e.To.Canonical() })
		if i < 0 {
			i, list = len(list), append(list, Backlog{To: e.To.Canonical(), Until: e.Until()})
		}
		list[i].Letters++
		list[i].Name = e.Name
		switch cause := b.causes[e.queueName()]; {
		case list[i].Cause == underWay, e.Upload != nil && e.box.IsSending(e.Letter):
			list[i].Cause = underWay
		case cause.time.After(e.Since):
			list[i].Cause = cause.text
		default:
			list[i].Cause = cmp.Or(e.Reason, "its upload has not finished yet")
		}
	}
	return list
}
