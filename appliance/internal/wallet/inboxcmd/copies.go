package inboxcmd

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// ownMessage is the owner's copy of a message.
type ownMessage struct {
	ID      string    `json:"id"`
	To      did.ID    `json:"to"`
	Written time.Time `json:"written"`
	State   string    `json:"state"`
	Letter  string    `json:"letter"` // its id in the outbox while it can be cancelled, or ""
	Remark  string    `json:"remark"` // explains each state but "sent"
	Text    string    `json:"text"`
	Notes   []string  `json:"notes"`
	Upload  *progress `json:"upload,omitempty"` // while the outbox has the message in parts
}

// progress says how many bytes of a message a relay has.
type progress struct {
	Done  int64 `json:"done"`
	Bytes int64 `json:"bytes"`
}

func ownMessageOf(c opening.Copy) ownMessage {
	m := ownMessage{ID: c.Entry, To: c.To, Written: c.Created, State: c.State, Remark: c.Remark, Notes: []string{}}
	if sent.State(c.State).IsOpen() {
		m.Letter = c.Letter
	}
	if c.Text != nil {
		m.Text = opening.ForBrowser(*c.Text)
	}
	if c.UploadBytes > 0 {
		m.Upload = &progress{c.Uploaded, c.UploadBytes}
	}
	if c.Cut {
		m.Notes = append(m.Notes, "The copy has only the beginning of the text.")
	}
	if c.Error != "" {
		m.Notes = append(m.Notes, "The copy does not open: "+displayname.Line(c.Error))
	}
	for _, a := range c.Attachments {
		m.Notes = append(m.Notes, "File: "+line(a.Name, maxFileName))
	}
	if c.Remark != "" && c.Reason != "" && m.Letter == "" { // the line of a backlog has a later cause
		m.Notes = append(m.Notes, "Reason: "+displayname.Line(c.Reason))
	}
	return m
}

// copies is the part of the index for the owner's messages to contacts and to proved senders. Only a search needs them.
type copies struct {
	version int // of the index when they were listed
	byID    map[string]*item
	merged  []*item // with the received items, newest first
	err     error
}

// findStrangers adds the proved strangers to x.strangers. The saved words have only their digests, so it
// opens one message of each. It reports false if some are left for another step.
func (x *index) findStrangers() bool {
	isKnown := func(digest string) bool { return digest == "" || x.names[digest] != "" || x.strangers[digest] != "" }
	for _, it := range x.items {
		if w, ok := x.words.byID[it.ID]; ok && isKnown(w.partner) {
			continue
		}
		if !x.load(it) {
			return false
		}
		if digest := digestOf(it.from); !isKnown(digest) {
			x.strangers[digest], x.copies.version = it.from, 0
		}
	}
	return true
}

// currentCopies lists the copies, unless nothing has changed.
func (x *index) currentCopies() copies {
	if x.copies.version == x.version {
		return x.copies
	}
	recipients := slices.Collect(maps.Values(x.strangers))
	for _, c := range x.book.List {
		recipients = append(append(recipients, c.DID), x.book.FormerOf(c)...)
	}
	entries, err := x.mailbox.Copies(recipients...)
	next := copies{version: x.version, byID: map[string]*item{}, merged: slices.Clone(x.items), err: err}
	for _, e := range entries {
		it := x.copies.byID[e.Name]
		if it == nil {
			it = &item{ID: e.Name, Arrived: e.Written}
		}
		it.own = &e
		next.byID[e.Name], next.merged = it, append(next.merged, it)
	}
	slices.SortFunc(next.merged, newestFirst)
	x.copies = next
	return next
}

// outlineOfCopy returns what a row and a search need of a copy. The contact is its recipient.
func (x *index) outlineOfCopy(e sent.Entry) (opening.Message, words) {
	c := x.mailbox.OpenCopy(e)
	l := opening.Message{Proved: true, Contact: recipientName(nameOf(x.book, e.To), e.To), Text: cmp.Or(c.Text, new("")), Attachments: c.Attachments}
	w := wordsOf(l, e.To)
	w.isLasting = c.Error == "" && e.Letter == "" // a send may still remove a pending copy
	return l, w
}

// ownMessage opens the copy that a row stands for.
func (x *index) ownMessage(id string) (ownMessage, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.begin(); err != nil {
		return ownMessage{}, err
	}
	it := x.currentCopies().byID[id]
	if it == nil {
		return ownMessage{}, errGone
	}
	return ownMessageOf(x.mailbox.OpenCopy(*it.own)), nil
}
