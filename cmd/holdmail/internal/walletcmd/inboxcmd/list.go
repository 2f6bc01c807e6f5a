package inboxcmd

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
)

// listQuery asks for the newest messages that have all words of a search, which may be empty.
type listQuery struct {
	Search string `json:"search"`
	Count  int    `json:"count"`
	Open   string `json:"open"` // the id of the open message, or ""
}

// list is the result of a step for a listQuery.
type list struct {
	Rows     []row     `json:"rows"`
	Matches  int       `json:"matches"`
	Left     int       `json:"left"` // the messages that further steps must open
	Total    int       `json:"total"`
	Unread   int       `json:"unread"`
	Open     *row      `json:"open"`
	OpenGone bool      `json:"openGone"`
	Contacts []address `json:"contacts"`
	Version  int       `json:"version"`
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
	result := list{Rows: []row{}, Total: len(x.items), Contacts: []address{}}
	if it := x.byID[q.Open]; it == nil {
		result.OpenGone = q.Open != ""
	} else if x.load(it) {
		result.Open = new(it.row.at(*it))
	}
	match := x.matcher(q.Search)
	for _, it := range x.items {
		if it.unread {
			result.Unread++
		}
		matches, ok := match(it)
		if matches {
			result.Matches++
		}
		isWanted := matches && result.Matches <= q.Count
		if !ok || (isWanted && !x.load(it)) {
			result.Left++
		} else if isWanted {
			result.Rows = append(result.Rows, it.row.at(*it))
		}
	}
	for _, c := range x.book.List {
		result.Contacts = append(result.Contacts, address{c.Name, c.DID})
	}
	result.Version = x.version
	return result, nil
}

// matcher returns a function that reports whether an item has all words of a search. ok is false if that is left for
// another step.
func (x *index) matcher(search string) func(*item) (matches, ok bool) {
	terms := strings.Fields(contacts.Fold(search))
	if len(terms) == 0 {
		return func(*item) (bool, bool) { return true, true }
	}
	hasTerms := func(words string) bool {
		return !slices.ContainsFunc(terms, func(term string) bool { return !strings.Contains(words, term) })
	}
	results := x.resultsOf(search)
	return func(it *item) (bool, bool) {
		if it.isCurrent() && it.words != "" {
			return hasTerms(it.words), true
		}
		if matches, ok := results[it.ID]; ok {
			return matches, true
		}
		words, ok := x.open(it)
		matches := hasTerms(words)
		if ok && it.words == "" {
			results[it.ID] = matches
		}
		return matches, ok
	}
}

func (x *index) resultsOf(search string) map[string]bool {
	if x.searches[search] == nil {
		if x.searches == nil || len(x.searches) == maxSearches {
			x.searches = map[string]map[string]bool{}
		}
		x.searches[search] = map[string]bool{}
	}
	return x.searches[search]
}
