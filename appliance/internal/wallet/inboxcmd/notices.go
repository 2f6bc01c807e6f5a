package inboxcmd

import (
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

// notices keeps each notice until the owner dismisses it, also across reloads of the page. It is safe for concurrent use.
type notices struct {
	mu     sync.Mutex // guards the rest
	kept   []pageNotice
	lastID int
}

// take is the notice.Func of the page. It keeps warnings and news, and prints all but tasks. The page has its own rows for
// the outbox and for progress.
func (n *notices) take(next notice.Notice) error {
	if next.Task != nil {
		return nil
	}
	if next.Kind == notice.Warning || next.Kind == notice.News {
		n.keep(pageNotice{Text: displayname.Text(next.Text), IsWarning: next.Kind == notice.Warning})
	}
	return notice.Print(next)
}

// keep keeps a notice, or renews the one with the same text. It never drops an older one.
func (n *notices) keep(next pageNotice) {
	n.mu.Lock()
	defer n.mu.Unlock()
	next.Text = shortened(next.Text, maxNoticeLength)
	if len(n.kept) >= maxNotices && n.indexOf(next.Text) < 0 {
		next = pageNotice{Text: "further warnings are only in the terminal, until you dismiss some", IsWarning: true}
	}
	next.Time = time.Now()
	if i := n.indexOf(next.Text); i >= 0 {
		n.kept[i].Time, n.kept[i].Token = next.Time, next.Token
		return
	}
	n.lastID++
	next.ID = n.lastID
	n.kept = append(n.kept, next)
}

func (n *notices) indexOf(text string) int {
	return slices.IndexFunc(n.kept, func(k pageNotice) bool { return k.Text == text })
}

func (n *notices) dismiss(id int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kept = slices.DeleteFunc(n.kept, func(k pageNotice) bool { return k.ID == id })
}

func (n *notices) all() []pageNotice {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]pageNotice{}, n.kept...)
}
