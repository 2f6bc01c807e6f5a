package pagecmd

import (
	"context"
	"errors"
	"iter"
	"math"
	"net/http"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// batchRows is how many events are read at once when more than one screen must be looked at.
const batchRows = 200

// choice says which events the list has.
type choice struct {
	hook   string // is a name, or "" for all
	failed bool
	search *search // is nil without words to search for
}

func (s *server) choiceOf(r *http.Request) choice {
	return choice{s.nameOf(r.FormValue("hook")), r.FormValue("failed") != "", s.searches.of(r.FormValue("search"))}
}

// errUnfinished means that a search has used up the budget of one call.
var errUnfinished = errors.New("the search goes on")

// chosen yields the events of a choice below a number, the newest first. It opens requests of about budget bytes, and ends
// after an error.
func (s *server) chosen(ctx context.Context, c choice, q query, budget int64) iter.Seq2[journal.Entry, error] {
	q.hook, q.failed = c.hook, c.failed
	return func(yield func(journal.Entry, error) bool) {
		for {
			q.before = c.search.skipMisses(q.before)
			batch, err := s.log.list(ctx, q)
			if err != nil {
				yield(journal.Entry{}, err)
				return
			}
			for _, e := range batch {
				isMatch, err := s.matches(ctx, c.search, e, &budget)
				if err == nil && !isMatch {
					continue
				}
				if !yield(e, err) || err != nil {
					return
				}
			}
			if len(batch) < q.limit {
				return
			}
			q.before, q.limit = batch[len(batch)-1].Number, batchRows
		}
	}
}

// screen returns the rows of one screen below a number, and one more if there are older events.
func (s *server) screen(ctx context.Context, c choice, before uint64) (found []journal.Entry, isSearching bool, err error) {
	for e, err := range s.chosen(ctx, c, query{before: before, limit: screenRows + 1}, searchBudget) {
		switch {
		case errors.Is(err, errUnfinished):
			return found, true, nil
		case err != nil:
			return nil, false, err
		}
		found = append(found, e)
		if len(found) > screenRows {
			break
		}
	}
	return found, false, nil
}

// sendNewer sends the parameter before of the screen that precedes a screen, or 0 if that is the first. A pull of any
// release lists only from the newest event downwards.
func (s *server) sendNewer(w http.ResponseWriter, r *http.Request) error {
	before, _ := parseNumber(r.FormValue("before")) // a wrong one stands for the first screen
	var above []uint64
	for e, err := range s.chosen(r.Context(), s.choiceOf(r), query{limit: batchRows}, math.MaxInt64) {
		if err != nil {
			return err
		}
		if before == 0 || e.Number < before {
			break
		}
		above = append(above, e.Number)
	}
	var newer uint64
	if len(above) > screenRows {
		newer = above[len(above)-screenRows-1]
	}
	s.page.SendJSON(w, newer)
	return nil
}
