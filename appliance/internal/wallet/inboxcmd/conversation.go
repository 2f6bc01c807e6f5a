package inboxcmd

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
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
	partner := receiving.PartnerWith(x.book, q.With)
	oldestUnread, before, hasAllUnread := x.unreadOf(partner, x.byID[q.Open])
	result := conversation{Turns: []turn{}, UnreadBefore: before, HasAllUnread: hasAllUnread, IsComplete: hasAllUnread}
	oldest := max(oldestUnread, slices.Index(x.items, x.byID[q.BackTo]))
	copies, err := x.mailbox.Copies(partner.DIDs...)
	if err != nil {
		result.Problem = displayname.Line("your own messages are left out: " + err.Error())
	}
	next := 0 // the position of the item whose turn is still to come
	received := func(yield func(receiving.Turn) bool) {
		for ; next < len(x.items); next++ {
			it := x.items[next]
			belongs, ok := x.belongs(it, partner)
			result.IsComplete = result.IsComplete && ok
			if it.gist != nil && partner.IsClaimedBy(it.message()) {
				result.Doubtful++
			}
			if belongs && !yield(receiving.Turn{Entry: it.Entry, Message: it.message()}) {
				return
			}
		}
	}
	for t := range x.mailbox.Turns(received, copies) {
		switch {
		case len(result.Turns) >= q.Count && next > oldest:
			result.HasEarlier = true
			return result, nil
		case t.Own != nil:
			result.Turns = append(result.Turns, turn{Own: new(ownMessageOf(t.Own()))})
		default:
			result.Turns = append(result.Turns, turn{Received: new(x.items[next].row.at(*x.items[next]))})
		}
	}
	return result, nil
}

// unreadOf returns the position of the oldest unread item of a conversation, or -1, and its UnreadBefore. open may be nil.
// ok is false if that is left for another step.
func (x *index) unreadOf(partner receiving.Partner, open *item) (oldest int, before []string, ok bool) {
	oldest, before = -1, []string{}
	for i, it := range x.items {
		if !it.unread {
			continue
		}
		switch belongs, ok := x.belongs(it, partner); {
		case !ok:
			return -1, []string{}, false
		case belongs:
			oldest = i
			if !it.isMarked && open != nil && newestFirst(open, it) < 0 {
				before = append(before, it.ID)
			}
		}
	}
	slices.Reverse(before)
	return oldest, before, true
}

// belongs reports whether an item is part of a conversation. ok is false if that is left for another step. It opens no
// envelope whose header names somebody else, unless it is unread: that may be the partner at a new address.
func (x *index) belongs(it *item, partner receiving.Partner) (belongs, ok bool) {
	if !it.unread && it.gist == nil && it.named == nil && x.hasTime() {
		it.named = new(did.ID(strings.Clone(string(x.mailbox.NamedSender(it.Entry)))))
	}
	switch {
	case it.named != nil && !partner.MayBe(*it.named):
		return false, true
	case !x.load(it):
		return false, false
	case it.lookup != nil:
		return false, !partner.IsClaimedBy(it.message())
	}
	return partner.Wrote(it.message()), true
}

// message returns what the choice and the order of a conversation need of an item.
func (it *item) message() opening.Message {
	return opening.Message{Proved: it.from != "", From: it.from, Claimed: it.claimed, ID: it.id, Thread: it.thread}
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
			texts = append(texts, turnText{it.ID, opening.ForBrowser(start), start != text})
		}
	}
	return texts, err
}
