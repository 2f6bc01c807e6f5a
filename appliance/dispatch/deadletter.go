package dispatch

import (
	"context"
	"iter"
	"time"
)

// DeadLetter is an envelope that is in the mailbox here because no other relay in the recipient's policy
// has taken it.
type DeadLetter struct {
	Mailbox  string
	Tag      string // "" for none
	Reason   string
	Received time.Time     // when it was put into the mailbox
	Left     time.Duration // until it expires
}

// DeadLetters yields the dead letters that their owners have not removed, the oldest of each outbox first.
// An error is the last thing it yields.
func (s *Service) DeadLetters(ctx context.Context) iter.Seq2[DeadLetter, error] {
	return func(yield func(DeadLetter, error) bool) {
		for _, o := range s.outboxes() {
			for j, err := range jobs(ctx, o.Notes, "", "") {
				if j.Plan == nil && !yield(DeadLetter{j.Mailbox, j.Tag, j.Failure, j.Received, j.Left}, err) || err != nil {
					return
				}
			}
		}
	}
}
