// Package history shows the owner of a home computer what became of its deliveries, and hands them
// over again.
//
// A Log reads the journal, which only one process can open. While holdmail pull runs, a Server gives
// other processes access to its Log over a Unix socket, and a Client has the same methods. The package
// does not decrypt requests, and does not know how they are handed over.
package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Selection filters deliveries. An empty field matches all.
type Selection struct {
	IDs    []string  `json:"ids,omitempty"`    // numbers in the log, or ids of the relay
	Hook   string    `json:"hook,omitempty"`   // name
	Failed bool      `json:"failed,omitempty"` // only those that a target refused, that were set aside, or that are failing now
	Since  time.Time `json:"since,omitzero"`   // the earliest time of receipt at the relay
	// Newest limits List to that many deliveries, newest first. Before limits it to lower numbers.
	Newest int    `json:"newest,omitempty"`
	Before uint64 `json:"before,omitempty"`
	// Samples has hashes of hooks, and makes List yield only their journal.Journal.Samples.
	Samples []string `json:"samples,omitempty"`
	// Owed makes List show a failure as a repeat if another delivery has made up for it.
	// With IDs, it makes Again leave out each of their own targets that has had the event, or gets it from another delivery.
	Owed bool `json:"owed,omitempty"`
}

// has reports whether e matches s, ignoring IDs, Newest, Samples and Owed.
func (s Selection) has(e journal.Entry) bool {
	return (s.Hook == "" || s.Hook == e.Hook) && (!s.Failed || e.Failed() || e.Failing()) && !e.Received.Before(s.Since) &&
		(s.Before == 0 || e.Number < s.Before)
}

// Request is a delivery with its request as the relay sealed it.
type Request struct {
	Entry  journal.Entry `json:"entry"`
	Sealed []byte        `json:"sealed"`
}

// Log gives access to a journal that this process has open. It is safe for concurrent use.
type Log struct {
	Journal *journal.Journal
	// Change changes deliveries, and returns once they are saved. pull.Pull has such a method.
	Change func(ctx context.Context, numbers []uint64, change func(*journal.Entry)) error
	// Reload has pull read and register its hooks. pull.Pull has such a method. It is nil if pull does not run.
	Reload func(ctx context.Context) error
	// Hooks returns the hooks as they are now, so that Again knows their orders and targets. If it is nil or fails, Again
	// chooses as for the order "strict".
	Hooks func() ([]pull.Hook, error)
	// Version is the version of the pull that runs.
	Version string

	followers followers
}

// shortList is the most deliveries that List reads twice.
const shortList = 1000

// entries yields deliveries until the first error.
type entries = iter.Seq2[journal.Entry, error]

// List yields deliveries in the order in which they came, or in the order of the ids, or as Newest says. Like Request and
// Follow, it sets journal.Target.MadeUpBy.
func (l *Log) List(_ context.Context, s Selection) entries {
	failures := s
	if s.Newest == 0 || s.Newest > shortList { // this is quicker, and omits none
		failures.Failed, failures.Samples = true, nil
	}
	return func(yield func(journal.Entry, error) bool) {
		find := sync.OnceValues(func() (madeUp, error) { return l.findMadeUp(l.list(failures)) })
		for e, err := range l.list(s) {
			if err == nil && e.Failed() {
				var m madeUp
				m, err = find()
				e = m.mark(e)
			}
			for i, t := range e.Targets {
				if s.Owed && t.MadeUpBy != 0 {
					e.Targets[i].State = journal.Repeat
				}
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

func (l *Log) list(s Selection) entries {
	return func(yield func(journal.Entry, error) bool) {
		all := l.Journal.Oldest()
		switch {
		case len(s.IDs) > 0:
			all = l.findAll(s.IDs)
		case len(s.Samples) > 0:
			all = l.Journal.Samples(s.Samples)
		case s.Newest > 0:
			all = l.Journal.Search(s.Before, s.Hook, s.Failed)
		case s.Failed:
			all = l.Journal.Troubled()
		}
		count := 0
		for e, err := range all {
			if err == nil && !s.has(e) {
				continue
			}
			count++
			if !yield(e, err) || count == s.Newest {
				return
			}
		}
	}
}

func (l *Log) findAll(ids []string) entries {
	return func(yield func(journal.Entry, error) bool) {
		for _, id := range ids {
			if e, err := l.find(id); !yield(e, err) {
				return
			}
		}
	}
}

// find returns the delivery with a number in the log, or with an id of the relay.
func (l *Log) find(id string) (journal.Entry, error) {
	if number, err := strconv.ParseUint(id, 10, 64); err == nil {
		if e, err := l.Journal.Find(number); !errors.Is(err, journal.ErrNotFound) {
			return e, err
		}
	}
	for e, err := range l.Journal.Newest() {
		if err != nil || e.ID == id {
			return e, err
		}
	}
	return journal.Entry{}, fmt.Errorf("%.70q: %w", id, journal.ErrNotFound)
}

// Request returns a delivery with its request. id is its number in the log, or its id of the relay.
func (l *Log) Request(_ context.Context, id string) (Request, error) {
	e, err := l.find(id)
	if err == nil {
		e, err = l.marked(e)
	}
	if err != nil {
		return Request{}, err
	}
	sealed, err := l.Journal.Sealed(e.Number)
	return Request{e, sealed}, err
}
