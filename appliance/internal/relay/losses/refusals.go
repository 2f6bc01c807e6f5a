package losses

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/storage"
)

// judgePause is the shortest time between two looks at the mailboxes that have refused mail.
const judgePause = time.Second

// unjudged has the refusals for listed owners that have yet to be judged: anybody can cause one with an envelope that is too large.
type unjudged struct {
	came    chan struct{} // has an element after add
	judging sync.Mutex    // held from take until the result is counted

	mu      sync.Mutex // guards byOwner
	byOwner map[did.ID]count
}

func (u *unjudged) add(owner did.ID, c count) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byOwner == nil {
		u.byOwner = map[did.ID]count{}
	}
	u.byOwner[owner] = u.byOwner[owner].plus(c)
	select {
	case u.came <- struct{}{}:
	default:
	}
}

func (u *unjudged) take() map[did.ID]count {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := u.byOwner
	u.byOwner = nil
	return all
}

// watchRefusals judges refusals before the owner can make room, until ctx ends.
func (r *Record) watchRefusals(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.refusals.came:
			r.judgeRefusals(ctx)
		}
		times.Sleep(ctx, judgePause)
	}
}

// judgeRefusals counts the refusals as losses if the mailbox or the store is full, and rings for the owners who can make room.
// After an error the refusals wait for the next call.
func (r *Record) judgeRefusals(ctx context.Context) {
	r.refusals.judging.Lock()
	defer r.refusals.judging.Unlock()
	storeIsFull := sync.OnceValue(func() bool {
		err := r.Mail.Ready(ctx)
		return errors.Is(err, storage.ErrFull) || errors.Is(err, storage.ErrDiskFull) || errors.Is(err, storage.ErrMemoryFull)
	})
	for owner, refused := range r.refusals.take() {
		full, err := r.isFull(ctx, owner, counts{Refused: refused})
		if err != nil {
			r.refusals.add(owner, refused)
			continue
		}
		// The mailbox may hold only parts of a large file, for which nothing has rung.
		if r.hasMail(ctx, owner) {
			r.Ring([]string{string(owner)})
		}
		if full || storeIsFull() {
			c := counts{NoRoom: refused}
			r.tally.Add(ofListed(c), event{Key: keyOf(string(owner)), Rank: tally.Listed, Value: c})
		}
	}
}

// hasMail reports whether a message is known to be in the mailbox of an owner.
func (r *Record) hasMail(ctx context.Context, owner did.ID) bool {
	for _, err := range r.Mail.List(ctx, string(owner), "") {
		return err == nil
	}
	return false
}
