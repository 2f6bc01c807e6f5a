package inboxcmd

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/letter"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
)

// conversationQuery asks for the last turns of a conversation, and for all that are unread.
type conversationQuery struct {
	With   did.ID `json:"with"`
	Count  int    `json:"count"`
	Open   string `json:"open"`   // the id of the open message, or ""
	BackTo string `json:"backTo"` // the id of a message that the turns must reach, or ""
}

// conversation is the result of a step for a conversationQuery.
type conversation struct {
	Turns        []turn   `json:"turns"`        // newest first
	UnreadBefore []string `json:"unreadBefore"` // the ids of the unread messages that are older than the open one and not marked so, oldest first
	HasAllUnread bool     `json:"hasAllUnread"`
	IsComplete   bool     `json:"isComplete"`
	HasEarlier   bool     `json:"hasEarlier"`
	Doubtful     int      `json:"doubtful"` // the messages that may belong to it, and are left out
	Problem      string   `json:"problem"`
}

// turn has one of its two fields.
type turn struct {
	Received *row        `json:"received,omitempty"`
	Own      *ownMessage `json:"own,omitempty"`
}

// conversation looks at the unread messages first, so that they get their numbers without waiting for all earlier mail.
func (x *index) conversation(q conversationQuery) (conversation, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.begin(); err != nil {
		return conversation{}, err
	}
	exchange := x.mailbox.ExchangeWith(x.book, q.With)
	oldestUnread, hasAllUnread := x.oldestUnread(exchange)
	result := conversation{Turns: []turn{}, UnreadBefore: []string{}, HasAllUnread: hasAllUnread, IsComplete: hasAllUnread}
	oldest := max(oldestUnread, slices.Index(x.items, x.byID[q.BackTo]))
	var items []*item
	for i, it := range x.items {
		belongs, ok := x.belongs(it, exchange)
		result.IsComplete = result.IsComplete && ok
		if it.gist != nil && exchange.Doubts(it.letter()) {
			result.Doubtful++
		}
		if !belongs {
			continue
		}
		items = append(items, it)
		if len(items) > q.Count && i > oldest { // the last item only tells that there are earlier turns
			break
		}
	}
	slices.Reverse(items)
	letters := make([]letter.Letter, len(items))
	open := x.byID[q.Open]
	for i, it := range items {
		letters[i] = it.letter()
		letters[i].New = it.unread || it.ID == q.BackTo
		if it.unread && !it.isMarked && open != nil && newestFirst(open, it) < 0 {
			result.UnreadBefore = append(result.UnreadBefore, it.ID)
		}
	}
	turns, hasEarlier, err := exchange.Turns(letters, q.Count)
	if err != nil {
		result.Problem = displayname.Line(err.Error())
	}
	result.HasEarlier = hasEarlier
	for _, t := range turns {
		if t.Own != nil {
			result.Turns = append(result.Turns, turn{Own: new(ownMessageOf(*t.Own))})
		} else {
			it := items[t.Received]
			result.Turns = append(result.Turns, turn{Received: new(it.row.at(*it))})
		}
	}
	return result, nil
}

// oldestUnread returns the position of the oldest unread item of a conversation, or -1. ok is false if that is left for
// another step.
func (x *index) oldestUnread(exchange receiving.Exchange) (oldest int, ok bool) {
	oldest = -1
	for i, it := range x.items {
		if !it.unread {
			continue
		}
		switch belongs, ok := x.belongs(it, exchange); {
		case !ok:
			return -1, false
		case belongs:
			oldest = i
		}
	}
	return oldest, true
}

// belongs reports whether an item is part of a conversation. ok is false if that is left for another step. It opens no
// envelope whose header names somebody else, unless it is unread: that may be the partner at a new address.
func (x *index) belongs(it *item, exchange receiving.Exchange) (belongs, ok bool) {
	if !it.unread && it.gist == nil && it.named == nil && x.hasTime() {
		it.named = new(did.ID(strings.Clone(string(x.mailbox.NamedSender(it.Entry)))))
	}
	switch {
	case it.named != nil && !exchange.MayInclude(*it.named):
		return false, true
	case !x.load(it):
		return false, false
	case it.lookup != nil:
		return false, !exchange.Doubts(it.letter())
	}
	return exchange.Includes(it.letter()), true
}

// letter returns what a receiving.Exchange needs to know of an item.
func (it *item) letter() letter.Letter {
	return letter.Letter{Arrived: it.Arrived, Proved: it.from != "", From: it.from, Claimed: it.claimed, ID: it.id, Thread: it.thread}
}

// turnText is the text of a turn, for a row that has only its start.
type turnText struct {
	ID    string `json:"id"`
	Text  string `json:"text"`
	IsCut bool   `json:"isCut"`
}

// texts takes texts from the summaries, so that it decrypts no photo. It leaves out a message that has just moved or gone.
func (s *server) texts(ids []string) ([]turnText, error) {
	found, err := s.index.find(ids...)
	texts := []turnText{}
	for _, it := range found {
		if l, _ := s.mailbox.Outline(it.Entry); l.Error == "" {
			text := textOf(l)
			start := shortened(text, maxTurn)
			texts = append(texts, turnText{it.ID, letter.ForBrowser(start), start != text})
		}
	}
	return texts, err
}
