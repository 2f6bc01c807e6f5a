package inboxcmd

import (
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

// listQuery asks for the newest messages that have all words of a search, which may be empty.
type listQuery struct {
	Search    string `json:"search"`
	OnlyNew   bool   `json:"onlyNew"` // the open message stays, although it is read by now
	Count     int    `json:"count"`
	Open      string `json:"open"` // the id of the open message, or ""
	WithIDs   bool   `json:"withIDs"`
	IsVisible bool   `json:"isVisible"` // somebody may see the page
}

// list is the result of a step for a listQuery.
type list struct {
	Rows     []row     `json:"rows"`
	Matches  int       `json:"matches"`
	IDs      []string  `json:"ids"`  // of all matches, if the query asks for them
	Hint     string    `json:"hint"` // why the search cannot match
	Left     int       `json:"left"` // the messages that further steps must open
	Total    int       `json:"total"`
	Unread   int       `json:"unread"`
	Open     *row      `json:"open"`
	OpenGone bool      `json:"openGone"`
	Contacts []address `json:"contacts"`
	Version  int       `json:"version"`
	Problem  string    `json:"problem"`
}

type address struct {
	Name string `json:"name"`
	DID  did.ID `json:"did"`
}

func (x *index) list(q listQuery) (list, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.begin(); err != nil {
		return list{}, err
	}
	result := list{Rows: []row{}, IDs: []string{}, Total: len(x.items), Contacts: []address{}}
	if q.Open != "" {
		result.Open, result.OpenGone = x.openRow(q.Open)
	}
	items, hasAll := x.items, true
	if q.Search != "" {
		own, isComplete := x.prepareSearch()
		items, hasAll = own.merged, isComplete
		if own.err != nil {
			result.Problem = "The search leaves out your own messages: " + displayname.Line(own.err.Error())
		}
	}
	match, hint := x.matcher(q.Search)
	result.Hint = hint
	for _, it := range items {
		if it.unread {
			result.Unread++
		} else if q.OnlyNew && it.ID != q.Open {
			continue
		}
		matches, ok := match(it)
		if matches && result.Matches < q.Count && x.load(it) {
			matches, ok = match(it) // the envelope has priority over its saved words
		}
		if matches {
			result.Matches++
		}
		if matches && q.WithIDs {
			result.IDs = append(result.IDs, it.ID)
		}
		isWanted := matches && result.Matches <= q.Count
		if !ok || (isWanted && !x.load(it)) {
			result.Left++
		} else if isWanted {
			result.Rows = append(result.Rows, it.row.at(*it))
		}
	}
	if !hasAll {
		result.Left = max(result.Left, 1)
	}
	if q.Search != "" && result.Left == 0 {
		x.words.save(x.mailbox, x.pathOf)
	}
	for _, c := range x.book.List {
		result.Contacts = append(result.Contacts, address{c.Name, c.DID})
	}
	result.Version = x.version
	return result, nil
}

// openRow returns the row of a message or a copy, or nil if that is gone or left for another step.
func (x *index) openRow(id string) (_ *row, isGone bool) {
	it := x.itemOf(id)
	if it == nil || !x.load(it) {
		return nil, it == nil
	}
	return new(it.row.at(*it)), false
}

// itemOf returns the item of a message or a copy, or nil.
func (x *index) itemOf(id string) *item {
	if it := x.byID[id]; it != nil {
		return it
	}
	return x.currentCopies().byID[id]
}
