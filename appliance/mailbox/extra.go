package mailbox

import (
	"context"
	"errors"
	"slices"

	"github.com/holdmail/holdmail/storage"
)

// IsFull reports whether an error of a store means that it has no room.
func IsFull(err error) bool {
	return errors.Is(err, storage.ErrFull) || errors.Is(err, storage.ErrDiskFull) || errors.Is(err, storage.ErrMemoryFull)
}

// split returns the copies that a deposit needs, and each one that it can do without.
func (c copies) split() (needed copies, extra []copies) {
	archive := copies{mailbox: c.mailbox, names: []string{ArchiveOf(c.mailbox)}, ttl: c.ttl, short: c.short}
	outbox := copies{mailbox: c.mailbox, names: []string{OutboxOf(c.mailbox)}, ttl: c.ttl, short: c.short, job: c.job, relays: c.relays}
	switch {
	case c.inMailbox():
		needed = c.asDeadLetter(c.dead)
		if c.job != nil {
			extra = append(extra, outbox)
		}
	case c.job != nil && c.routed:
		needed = outbox
	default:
		return c, nil
	}
	if slices.Contains(c.names, archive.names[0]) {
		extra = append(extra, archive)
	}
	for i := range extra {
		extra[i].extra = extra[i].names
	}
	return needed, extra
}

// extraNames returns the names of the copies that a deposit can do without.
func (c copies) extraNames() (names []string) {
	if len(c.names) == 1 {
		return nil
	}
	_, extra := c.split()
	for _, one := range extra {
		names = append(names, one.names...)
	}
	return names
}

// storeApart does what store does for the mailboxes that have no id yet, but stores the copies that they need before
// the extra ones. It skips and reports those that it cannot store. charged is the number of bytes that the deposit
// has been charged already.
func (s *Service) storeApart(ctx context.Context, packed []byte, all []copies, ids []string, charged int64) ([]string, error) {
	var here, away []int // indexes of all
	needed, extra, commits := make([]copies, len(all)), make([][]copies, len(all)), int64(1)
	for i, c := range all {
		if ids[i] != "" {
			continue
		}
		needed[i], extra[i] = c.split()
		commits += int64(len(extra[i]))
		if c.isSentAway() {
			away = append(away, i)
		} else {
			here = append(here, i)
		}
	}
	if err := s.charge(ctx, max(charged, commits*cost(packed, 1))); err != nil {
		return ids, err
	}
	keep := func(indexes ...int) error {
		var some []copies
		for _, i := range indexes {
			some = append(some, needed[i])
		}
		stored, err := s.keep(ctx, s.batchOf(ctx, packed, some), some)
		for n, i := range indexes {
			ids[i] = stored[n]
		}
		return err
	}
	defer s.storeExtra(context.WithoutCancel(ctx), packed, extra, ids)
	if here != nil {
		if err := keep(here...); err != nil {
			return ids, err
		}
	}
	for _, i := range away {
		err := keep(i)
		job := all[i].job
		if IsFull(err) {
			needed[i] = all[i].asDeadLetter(s.Followup.Stranded(job))
			if err = keep(i); err == nil {
				s.Followup.Skipped(all[i].mailbox, job)
			}
		}
		if err != nil {
			return ids, err
		}
	}
	return ids, nil
}

// storeExtra stores the extra copies for the mailboxes that have an id.
func (s *Service) storeExtra(ctx context.Context, packed []byte, extra [][]copies, ids []string) {
	for i, id := range ids {
		if id == "" {
			continue
		}
		for one := range slices.Chunk(extra[i], 1) {
			// The deposit can do without this copy, so its sender does not get the error.
			_, _ = storage.FollowThrough(ctx, func(ctx context.Context) ([]string, error) {
				ids, err := s.keep(ctx, s.batchOf(ctx, packed, one), one)
				if err != nil {
					s.Followup.Skipped(one[0].mailbox, one[0].job)
				}
				return ids, err
			})
		}
	}
}
