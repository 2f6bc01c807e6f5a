package sending

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	// outboxInterval is how often Follow checks the outbox. It is also a queue's initial backoff.
	outboxInterval = 2 * time.Second
	// A queue's backoff doubles up to maxRetryPause. A relay's Retry-After can extend it, up to maxAskedPause.
	maxRetryPause = 5 * time.Minute
	maxAskedPause = time.Hour
)

// schedule says when a queue is tried next.
type schedule struct {
	due      time.Time // wall-clock time, so that system sleep counts
	pause    time.Duration
	running  bool
	warnedOf int // how many letters the last warning has named
	// round records relay timeouts, and is shared by the queues that became due together. It is nil unless the queue is due or
	// running.
	round *transport.Silences

	letters []string // the ids in the queue at the last update
	isDown  bool     // the last attempt could not reach its proxy
	isOpen  bool     // no letter left by the last attempt suggests that a new one would fail
}

// failed schedules the next attempt. It reports whether more letters wait than after the last one, which calls for a new warning.
func (s *schedule) failed(d delay, now time.Time) (isNews bool) {
	s.round = nil
	s.pause = min(max(2*s.pause, outboxInterval), maxRetryPause)
	s.due = now.Round(0).Add(max(s.pause, min(d.asked, maxAskedPause)))
	isNews = len(d.left) > s.warnedOf
	s.warnedOf = len(d.left)
	s.isDown = slices.ContainsFunc(d.left, entry.waitsForProxy)
	s.isOpen = !d.left.delaysAll()
	return isNews
}

// update resets the backoff when the queue gains a letter, unless the last attempt suggests that it would fail too.
// A letter that has had no attempt of its own gets one at once, as from a send.
func (s *schedule) update(q queue) {
	if s.running {
		return
	}
	known := s.letters
	s.letters = nil
	for i, e := range q {
		s.letters = append(s.letters, e.ID)
		if slices.Contains(known, e.ID) {
			continue
		}
		if isUntried(e.Letter) {
			q[:i].makeWayFor(e)
		}
		if isUntried(e.Letter) || s.isOpen {
			s.due, s.pause = time.Time{}, 0
		}
	}
}

// isDue reports whether the queue is idle and its backoff has ended. A due time too far ahead means that the clock was set
// back, and counts as due.
func (s *schedule) isDue(now time.Time) bool {
	left := s.due.Sub(now)
	return !s.running && (left <= 0 || left > maxAskedPause)
}

// Follow retries waiting letters until ctx ends, including letters that other commands add. It warns once about each, and
// combines all that wait for a proxy into one warning.
func (p Retrier) Follow(ctx context.Context) {
	type result struct {
		name string
		plan *schedule
		delay
	}
	p.follows, p.outage, p.asides = true, &outage{notify: p.notify}, new(wallet.KnownAsides)
	letters := watchedLetters{retrier: p}
	defer letters.removeLocks()
	var running sync.WaitGroup
	defer running.Wait()
	results := make(chan result, maxQueues)
	busy := 0
	plans := map[string]*schedule{}
	var told []string
	for {
		queues, warnings := p.pruneAndQueueEntries(letters.current())
		p.notify.GiveEach(notice.Undelivered, slices.DeleteFunc(slices.Clone(warnings), func(warning string) bool { return slices.Contains(told, warning) }))
		told = warnings
		plans = plansFor(queues, plans)
		// The most overdue queue goes first, so that slow queues cannot starve the others.
		slices.SortStableFunc(queues, func(a, b queue) int { return plans[a[0].queueName()].due.Compare(plans[b[0].queueName()].due) })
		round := new(transport.Silences)
		for _, q := range queues {
			name := q[0].queueName()
			plan, isUrged := plans[name], p.Backlogs.isUrged(name)
			if isUrged {
				plan.due = time.Time{}
			}
			if !plan.isDue(time.Now()) {
				continue
			}
			plan.round = cmp.Or(plan.round, round)
			if busy < maxQueues {
				plan.running = true
				busy++
				turn := p
				turn.Silences, turn.isUrged = plan.round, isUrged
				p.Backlogs.begin(name)
				running.Go(func() { results <- result{name, plan, delayOf(turn.tryQueue(ctx, q))} })
			}
		}
		if busy == 0 {
			p.outage.warn()
		}
		if !isAnyDown(plans) {
			p.outage.end()
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(outboxInterval):
			p.outage.warn() // a slow relay need not hold the warning up
		case <-p.Backlogs.urgings():
		case r := <-results:
			r.plan.running = false
			busy--
			isNews := r.plan.failed(r.delay, time.Now())
			p.Backlogs.end(r.name, r.left, r.plan.due)
			if isNews && ctx.Err() == nil {
				p.outage.report(r.left)
			}
		}
	}
}

// watchedLetters caches the letters of all outboxes, and reads them again only after a change.
type watchedLetters struct {
	retrier Retrier
	files   paths.Watch
	entries []entry
}

func (w *watchedLetters) current() []entry {
	var files []string
	for _, box := range w.retrier.boxes() {
		files = append(files, string(box))
	}
	for _, e := range w.entries {
		files = append(files, e.box.Files(e.ID)...)
	}
	if w.files.Changed(files...) || slices.ContainsFunc(w.entries, entry.isUnread) {
		w.entries = w.retrier.entries()
	}
	return w.entries
}

// isUnread reports whether reading the letter failed with an I/O error, which may clear without any change to the file.
func (e entry) isUnread() bool {
	_, failed := errors.AsType[*fs.PathError](e.err)
	return failed
}

// removeLocks removes the lock files that the attempts have left.
func (w *watchedLetters) removeLocks() {
	for _, e := range w.entries {
		e.box.IsBusy(e.ID)
	}
}

func isAnyDown(plans map[string]*schedule) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(plans)), func(s *schedule) bool { return s.isDown })
}

// plansFor returns a schedule for each queue: the one that it had before, or one that is due.
func plansFor(queues []queue, before map[string]*schedule) map[string]*schedule {
	plans := make(map[string]*schedule, len(queues))
	for _, q := range queues {
		name := q[0].queueName()
		if plans[name] = before[name]; plans[name] == nil {
			plans[name] = &schedule{}
		}
		plans[name].update(q)
	}
	return plans
}
