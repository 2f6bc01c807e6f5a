package inboxcmd

import (
	"slices"
	"sync"
	"time"
)

// A stranger's message can cause a warning, and a relay can choose a part of its text.
const (
	maxNotices      = 100
	maxNoticeLength = 10_000 // characters; a command in it may have several DIDs
)

// notice is a warning, or news that is no warning.
type notice struct {
	ID        int       `json:"id"`
	Text      string    `json:"text"`
	IsWarning bool      `json:"isWarning"`
	Time      time.Time `json:"time"` // when it last occurred
}

// notices keeps each notice until the owner dismisses it, also across reloads of the page. It is safe for concurrent use.
type notices struct {
	mu     sync.Mutex // guards the rest
	kept   []notice
	lastID int
}

// add keeps a notice, or renews the time of the one with the same text. It never drops an older one.
func (n *notices) add(text string, isWarning bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	text = shortened(text, maxNoticeLength)
	if len(n.kept) >= maxNotices && n.indexOf(text) < 0 {
		text, isWarning = "further warnings are only in the terminal, until you dismiss some", true
	}
	if i := n.indexOf(text); i >= 0 {
		n.kept[i].Time = time.Now()
		return
	}
	n.lastID++
	n.kept = append(n.kept, notice{n.lastID, text, isWarning, time.Now()})
}

func (n *notices) indexOf(text string) int {
	return slices.IndexFunc(n.kept, func(k notice) bool { return k.Text == text })
}

func (n *notices) dismiss(id int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kept = slices.DeleteFunc(n.kept, func(k notice) bool { return k.ID == id })
}

func (n *notices) all() []notice {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]notice{}, n.kept...)
}
