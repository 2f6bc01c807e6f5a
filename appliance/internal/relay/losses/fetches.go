package losses

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/storage"
)

const (
	// Most wallets remove their mail at once, which needs no record. Fetches are therefore looked at after fetchDelay, and at most
	// once in fetchPause.
	fetchDelay = 2 * time.Second
	fetchPause = 30 * time.Second
	// maxFetchBytes limits the memory of the fetches that wait for that, apart from those of listed owners.
	maxFetchBytes = 1 << 20
	fetchBytes    = 128 // of one, besides the name
)

// fetches has the mailboxes that were fetched lately.
type fetches struct {
	changed chan struct{} // has space for one signal, which stands for any number

	mu     sync.Mutex // guards the rest
	byName map[storage.Name]fetch
	bytes  int
}

type fetch struct {
	mailbox  string
	position uint64
	since    time.Time // of the first of these fetches
}

func (f *fetches) position(name storage.Name) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.byName[name].position
}

// positionBefore is position for a copy that has expired. It is zero if the copy was gone before the fetches.
func (f *fetches) positionBefore(e storage.ExpiredCopy) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if one := f.byName[e.Name]; one.since.Before(e.At) {
		return one.position
	}
	return 0
}

// Fetched notes that a wallet has got the mail in a mailbox up to a position. It does not block.
func (r *Record) Fetched(mailbox string, position uint64) {
	f, name := &r.fetches, storage.NameOf(mailbox)
	f.mu.Lock()
	defer f.mu.Unlock()
	old, found := f.byName[name]
	if !found {
		if f.bytes >= maxFetchBytes && !r.isListed(mailbox) {
			return
		}
		f.bytes += fetchBytes + len(mailbox)
		old.since = r.Now()
	}
	if f.byName == nil {
		f.byName = map[storage.Name]fetch{}
	}
	f.byName[name] = fetch{mailbox, max(old.position, position), old.since}
	select {
	case f.changed <- struct{}{}:
	default: // the last signal has yet to be seen
	}
}

func (r *Record) keepFetches(ctx context.Context) {
	for {
		select {
		case <-r.fetches.changed:
		case <-ctx.Done():
			return
		}
		if times.Sleep(ctx, fetchDelay) != nil {
			return
		}
		_ = r.saveFetches(ctx) // they stay in memory, and the store logs its own troubles
		if times.Sleep(ctx, fetchPause) != nil {
			return
		}
	}
}

// saveFetches moves the fetches to the tally if some of their mail is still there, and forgets the others.
func (r *Record) saveFetches(ctx context.Context) error {
	f := &r.fetches
	f.mu.Lock()
	all := maps.Clone(f.byName)
	f.mu.Unlock()
	if len(all) == 0 {
		return nil
	}
	// The tally has no times of fetches, so what has expired before them is counted first. The next update reports a failure.
	_ = r.update(ctx)
	for name, one := range all {
		for first, err := range r.Mail.List(ctx, one.mailbox, "") {
			if err != nil {
				return err
			}
			if first.Position <= one.position {
				e := event{Key: mailboxKey(name), Rank: tally.Known, Value: counts{Fetched: one.position}}
				if r.isListed(one.mailbox) {
					e.Rank = tally.Listed
				}
				r.tally.Add(e)
			}
			break
		}
	}
	if err := r.update(ctx); err != nil { // what has expired since its fetch is not in the lists above
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, one := range all {
		if now, found := f.byName[name]; found && now.position == one.position {
			delete(f.byName, name)
			f.bytes -= fetchBytes + len(one.mailbox)
		}
	}
	if len(f.byName) == 0 {
		f.byName = nil // a map does not shrink
	}
	return nil
}
