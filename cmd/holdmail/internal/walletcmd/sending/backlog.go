package sending

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/lazy"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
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
	causes  map[string]datedCause // by entry.recipient; the outbox has only the cause of a letter's own send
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

// delayWarning matches the results of delay.String and outageText.
var delayWarning = lazy.Regexp(`(?s)^(?:the message \w+ of .+?|\d+ messages) to (.+?) waits? in the outbox(?:, the oldest)? until \S+ at \S+ \S+: (.*)`)

// Takes reports whether a warning says only that letters wait, and remembers its cause for List.
func (b *Backlogs) Takes(warning string) bool {
	match := delayWarning().FindStringSubmatch(warning)
	if match == nil {
		return false
	}
	recipient, cause := match[1], match[2]
	b.mu.Lock()
	defer b.mu.Unlock()
	if !strings.Contains(cause, "; the next try is after") { // the error of checkPause does not say why the try has failed
		b.causes[recipient] = datedCause{cause, time.Now()}
	}
	return true
}

// List returns a Backlog for each recipient, beginning with the oldest.
func (b *Backlogs) List() (list []Backlog) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.letters.current() {
		if e.State == outbox.Started && e.Again && isInterrupted(e) {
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
		list[i].Name, list[i].Cause = e.Name, e.Reason
		if cause := b.causes[e.recipient()]; cause.time.After(e.Since) {
			list[i].Cause = cause.text
		}
	}
	return list
}
