package history

import (
	"context"
	"errors"
	"sync"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// maxBehind is how many results a follower may be behind.
const maxBehind = 1000

// ErrBehind means that results came faster than a follower took them.
var ErrBehind = errors.New("deliveries came too fast to follow; holdmail hook log shows all")

// followers get each result. A slow one never delays a delivery.
type followers struct {
	mu  sync.Mutex // guards all
	all map[chan journal.Entry]bool
}

// Tried passes a delivery with a new result to the followers of the log.
func (l *Log) Tried(e journal.Entry) {
	l.followers.mu.Lock()
	defer l.followers.mu.Unlock()
	for f := range l.followers.all {
		select {
		case f <- e:
		default:
			l.followers.remove(f)
		}
	}
}

// remove unsubscribes a follower and closes its channel. The caller holds f.mu.
func (f *followers) remove(results chan journal.Entry) {
	if f.all[results] {
		delete(f.all, results)
		close(results)
	}
}

// Follow yields the results of deliveries from now on, until ctx ends.
func (l *Log) Follow(ctx context.Context, s Selection) entries {
	results := make(chan journal.Entry, maxBehind)
	l.followers.add(results)
	context.AfterFunc(ctx, func() {
		l.followers.mu.Lock()
		defer l.followers.mu.Unlock()
		l.followers.remove(results)
	})
	return func(yield func(journal.Entry, error) bool) {
		for e := range results {
			if s.has(e) && !yield(l.marked(e)) {
				return
			}
		}
		if ctx.Err() == nil {
			yield(journal.Entry{}, ErrBehind)
		}
	}
}

func (f *followers) add(results chan journal.Entry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all == nil {
		f.all = map[chan journal.Entry]bool{}
	}
	f.all[results] = true
}
