package inboxcmd

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// A stranger's message can cause a warning, and a relay can choose a part of its text.
const (
	maxNotices      = 100
	maxNoticeLength = 10_000 // characters; a command in it may have several DIDs
)

// pageNotice is a warning, or news that is no warning.
type pageNotice struct {
	ID        int       `json:"id"`
	Text      string    `json:"text"`
	IsWarning bool      `json:"isWarning"`
	Time      time.Time `json:"time"`            // when it last occurred
	Token     string    `json:"token,omitempty"` // of the draft whose failure it reports
}

// keptNotice is a pageNotice with the Cause and Holds of its notice.Notice.
type keptNotice struct {
	pageNotice
	cause       string
	holds       func() bool
	isDismissed bool // it is kept so that the same cause does not bring it back
}

// notices keeps one notice for each cause, also across reloads of the page, until the cause ends or the owner dismisses it.
// It is safe for concurrent use.
type notices struct {
	mu     sync.Mutex // guards the rest; never held during a call of holds
	kept   []keptNotice
	lastID int
}

// take is the notice.Func of the page. It keeps warnings and news, and prints all but tasks. The page has its own rows for
// the outbox and for progress.
func (n *notices) take(next notice.Notice) error {
	if next.Task != nil {
		return nil
	}
	if next.Kind == notice.Warning || next.Kind == notice.News {
		shown := pageNotice{Text: displayname.Text(next.Text), IsWarning: next.Kind == notice.Warning}
		n.keep(keptNotice{pageNotice: shown, cause: next.Cause, holds: next.Holds})
	}
	return notice.Print(next)
}

// keep keeps a notice, or renews the one with the same cause. It never drops an older one.
func (n *notices) keep(next keptNotice) {
	n.mu.Lock()
	defer n.mu.Unlock()
	next.Text = shortened(next.Text, maxNoticeLength)
	next.cause = cmp.Or(next.cause, next.Text)
	if len(n.kept) >= maxNotices && n.indexOf(next.cause) < 0 {
		const further = "further warnings are only in the terminal, until you dismiss some"
		next = keptNotice{Text: further, IsWarning: true, cause: further}
	}
	next.Time = time.Now()
	if i := n.indexOf(next.cause); i >= 0 {
		k := &n.kept[i]
		k.Time, k.Token, k.IsWarning = next.Time, next.Token, k.IsWarning || next.IsWarning
		if next.holds == nil { // the newest event
			k.Text = next.Text
		}
		return
	}
	n.lastID++
	next.ID = n.lastID
	n.kept = append(n.kept, next)
}

func (n *notices) indexOf(cause string) int {
	return slices.IndexFunc(n.kept, func(k keptNotice) bool { return k.cause == cause })
}

func (n *notices) dismiss(id int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.IndexFunc(n.kept, func(k keptNotice) bool { return k.ID == id })
	switch {
	case i < 0:
	case n.kept[i].holds != nil && len(n.kept) < maxNotices:
		n.kept[i].isDismissed = true
	default:
		n.kept = slices.Delete(n.kept, i, i+1)
	}
}

// end removes the notice of a cause.
func (n *notices) end(cause string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kept = slices.DeleteFunc(n.kept, func(k keptNotice) bool { return k.cause == cause })
}

// all returns the notices to show, and forgets those whose cause has ended.
func (n *notices) all() []pageNotice {
	n.mu.Lock()
	kept := slices.Clone(n.kept)
	n.mu.Unlock()
	shown := []pageNotice{}
	for _, k := range kept {
		switch {
		case k.holds != nil && !k.holds():
			n.end(k.cause)
		case !k.isDismissed:
			shown = append(shown, k.pageNotice)
		}
	}
	return shown
}
