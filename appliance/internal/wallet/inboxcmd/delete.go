package inboxcmd

import (
	"context"
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
)

// choice is what the owner wants to delete: some messages and copies, or else a whole conversation.
type choice struct {
	IDs  []string `json:"ids"`
	With did.ID   `json:"with"`
}

// tally is the result of a step for a choice. The page asks the owner about it, and deletes exactly its IDs.
type tally struct {
	IsComplete bool     `json:"isComplete"`
	IDs        []string `json:"ids"`
	Shares     []share  `json:"shares"`
	Waiting    int      `json:"waiting"` // the chosen copies that stay, because their messages wait in the outbox
}

// share counts the messages of one sender, or the owner's to one recipient.
type share struct {
	Sender   sender `json:"sender"`
	Name     string `json:"name"`
	Messages int    `json:"messages"`
}

func (x *index) count(c choice) (tally, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.begin(); err != nil {
		return tally{}, err
	}
	items, isComplete, err := x.chosen(c)
	t := tally{IsComplete: isComplete, IDs: []string{}, Shares: []share{}}
	places := map[share]int{}
	for _, it := range items {
		var s share
		switch {
		case it.own != nil && it.own.State.IsOpen():
			t.Waiting++
			continue
		case it.own != nil:
			s = share{Sender: self, Name: recipientName(nameOf(x.book, it.own.To), it.own.To)}
		case x.load(it):
			s = share{Sender: it.row.Sender, Name: it.row.Name}
		default:
			t.IsComplete = false
		}
		if _, ok := places[s]; !ok {
			places[s], t.Shares = len(t.Shares), append(t.Shares, s)
		}
		t.Shares[places[s]].Messages++
		t.IDs = append(t.IDs, it.ID)
	}
	if !t.IsComplete {
		return tally{IDs: []string{}, Shares: []share{}}, err
	}
	return t, err
}

// chosen returns the items of a choice that exist. isComplete is false if some are left for another step.
func (x *index) chosen(c choice) (items []*item, isComplete bool, err error) {
	if c.With == "" {
		for _, id := range c.IDs {
			if it := x.itemOf(id); it != nil {
				items = append(items, it)
			}
		}
		return items, true, nil
	}
	partner := receiving.PartnerWith(x.book, c.With).Exact(x.book)
	for _, it := range x.items {
		switch belongs, ok := x.belongs(it, partner); {
		case !ok:
			return nil, false, nil
		case belongs:
			items = append(items, it)
		}
	}
	copies, err := x.mailbox.Copies(partner.DIDs...)
	if err != nil {
		return nil, false, fmt.Errorf("listing your own messages: %w", err)
	}
	for _, e := range copies {
		items = append(items, &item{ID: e.Name, own: &e})
	}
	return items, true, nil
}

// delete removes the messages and the copies with these ids, except for the copy of a message that waits by now.
func (s *server) delete(ids []string) (bool, error) {
	defer s.lastFiles.Store(nil)
	return s.change("deleting", ids, func(ctx context.Context, entries []inbox.Entry) error {
		if err := s.mailbox.Delete(ctx, entries); err != nil {
			return err
		}
		return s.mailbox.DeleteCopies(ctx, ids)
	})
}
