package pull

import (
	"log/slog"
	"math/rand/v2"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
)

// saver writes the changes of the plan to the journal, and waits for space on a full disk.
type saver struct {
	plan     *plan.Plan
	journal  *journal.Journal
	loop     *loop.Loop
	reporter *reporter
	time     func() plan.Time
	fail     func(error)
	once     bool
	backoff  retry.Backoff

	waiting  []func() // these run after the next commit
	failures int      // how often the disk was full since the last commit
	stalled  bool     // the pause after that has not ended
}

// then has release call f after the next commit.
func (s *saver) then(f func()) { s.waiting = append(s.waiting, f) }

// commit saves all changes in one transaction, and reports whether it has. It may call beforeSync, as SaveOverlapping says.
func (s *saver) commit(beforeSync func()) bool {
	if s.stalled || !s.plan.HasUnsaved() && len(s.waiting) == 0 {
		return false
	}
	var err error
	entries, sync := s.plan.Unsaved()
	if sync {
		err = s.journal.SaveOverlapping(s.time().Wall, beforeSync, entries...)
	} else {
		err = s.journal.SaveUnsynced(s.time().Wall, entries...)
	}
	if err != nil {
		s.writeFailed(err)
		return false
	}
	s.failures = 0
	s.plan.Saved(s.time(), entries)
	return true
}

// release runs what has waited for the last commit.
func (s *saver) release() {
	for _, f := range s.waiting {
		f()
	}
	s.waiting = nil
}

// hasSpace reports whether the disk has the space for the results of more tries. Changes that a full disk has refused must
// be saved first.
func (s *saver) hasSpace() bool {
	if s.stalled || s.failures > 0 && s.plan.HasUnsaved() {
		return false
	}
	err := s.journal.Reserve()
	if err != nil {
		s.writeFailed(err)
	}
	return err == nil
}

// writeFailed waits for space if the disk is full. Until then, deliveries stay where they are,
// because their results could not be saved.
func (s *saver) writeFailed(err error) {
	if s.once || !durable.IsFull(err) {
		s.fail(err)
		return
	}
	s.reporter.trouble(slog.LevelError, "the journal cannot be written; deliveries wait until there is space", err.Error())
	s.stalled = true
	s.failures++
	s.loop.After(s.backoff.After(s.failures, rand.Int64N), func() { s.stalled = false })
}
