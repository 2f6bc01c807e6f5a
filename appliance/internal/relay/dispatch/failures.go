package dispatch

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	// failureRetention is how long the failures of a target are remembered after the last one.
	failureRetention = 7 * 24 * time.Hour
	// maxFailureRecords is for how many pairs of mailbox and target that is done, of listed owners and of others each. The rest
	// counts together.
	maxFailureRecords = 4096
	maxNameBytes      = 200
	logPause          = 10 * time.Second
)

// failureRecord is what has gone wrong with one target for one mailbox. The notes of the envelopes cannot say that, because
// they end with their jobs.
type failureRecord struct {
	Target string    `json:"target"`
	Reason string    `json:"reason"` // why the last try failed
	At     time.Time `json:"at"`
	Failed int64     `json:"failed,omitzero"` // the target never got this many copies
	InARow int64     `json:"inARow,omitzero"` // this many have failed since it last took one
	Worked bool      `json:"worked,omitzero"` // it has taken one since the last failure

	// Omitted is the number of messages for which steps were left out. A mailbox has a record of its own for it, with
	// reasonOmitted.
	Omitted int64 `json:"omitted,omitzero"`

	hasWorked bool // it has taken a copy since the record was saved
}

// Then returns t after the later events in u. A further try that fails like the last changes nothing within an hour, which
// spares the disk.
func (t failureRecord) Then(u failureRecord) failureRecord {
	if u.hasWorked {
		t.InARow, t.Worked, t.hasWorked = 0, true, true
	}
	same := u.Reason == t.Reason && u.Failed+u.Omitted == 0 && !t.Worked && u.At.Sub(t.At).Abs() < time.Hour
	if u.Reason != "" && !same {
		t.Target, t.Reason, t.At, t.Worked = u.Target, u.Reason, u.At, u.Worked
		t.Failed, t.InARow, t.Omitted = t.Failed+u.Failed, t.InARow+u.InARow, t.Omitted+u.Omitted
	}
	return t
}

// Stored implements tally.Events. A target that has never failed needs no record.
func (t failureRecord) Stored() failureRecord {
	if t.Reason == "" {
		return failureRecord{}
	}
	t.hasWorked = false
	return t
}

// failureLog records what goes wrong with targets. It is safe for concurrent use.
type failureLog struct {
	*tally.Tally[failureRecord]
	listed func(mailbox string) bool // it may be nil
	log    *slog.Logger

	mu       sync.Mutex // guards the rest
	unlogged failureRecord
	logged   time.Time
}

func newFailureLog(o Options) *failureLog {
	m := tally.Memo[failureRecord]{Rows: o.Rows, Prefix: table.Local + "trouble/"}
	for rank := range m.Limits {
		m.Limits[rank] = tally.Limit{Max: maxFailureRecords, Keep: failureRetention}
	}
	others := func(events failureRecord) tally.Record[failureRecord] {
		events.Target = status.OtherTargets
		return tally.Record[failureRecord]{Key: "others", Rank: tally.Total, Value: events}
	}
	return &failureLog{Tally: tally.New(m, others), listed: o.Listed, log: o.Log}
}

// name returns what people call a service.
func (s service) name() string {
	switch {
	case s == archiveHere:
		return "the archive here" // read --archive looks for this name
	case s.here():
		return "the mailbox here"
	}
	return cut(services.Describe(policy.Target{ServiceDID: s.DID, ServiceID: s.ID}), maxNameBytes)
}

// cut returns a copy of at most n bytes of a text, as valid UTF-8.
func cut(text string, n int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), n)], ""))
}

func failureKey(mailbox, target string) string { return shortHash(mailbox) + "/" + shortHash(target) }

// worked records that a target has taken a copy.
func (t *failureLog) worked(mailbox string, to service) {
	t.add(mailbox, to.name(), failureRecord{hasWorked: true})
}

// delayed records that a copy must wait for a target.
func (t *failureLog) delayed(mailbox string, to service, reason string) {
	t.add(mailbox, to.name(), failureRecord{Reason: reason})
}

// failed records that a target does not get a copy.
func (t *failureLog) failed(mailbox string, to service, reason string) {
	t.add(mailbox, to.name(), failureRecord{Reason: reason, Failed: 1, InARow: 1})
}

func (t *failureLog) add(mailbox, target string, event failureRecord) {
	event.Target, event.Reason, event.At = target, cut(event.Reason, maxReasonBytes), time.Now().UTC()
	record := tally.Record[failureRecord]{Key: failureKey(mailbox, target), Value: event}
	if t.isListed(mailbox) {
		record.Rank = tally.Listed
	}
	t.Add(record)
	if event.Failed > 0 {
		t.logSoon(event)
	}
}

func (t *failureLog) isListed(mailbox string) bool { return t.listed != nil && t.listed(mailbox) }

// logSoon logs a copy that has failed. Those that follow within logPause share an entry.
func (t *failureLog) logSoon(event failureRecord) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.unlogged.Failed == 0 {
		time.AfterFunc(time.Until(t.logged.Add(logPause)), t.logFailed)
	}
	t.unlogged = t.unlogged.Then(event)
}

func (t *failureLog) logFailed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	lost := t.unlogged
	t.unlogged, t.logged = failureRecord{}, time.Now()
	if lost.Failed > 0 {
		t.log.Warn("copies that delivery policies ask for have failed: see holdmail status", "copies", lost.Failed, "last", status.WithoutDIDs(lost.Reason))
	}
}

// all returns the records of a mailbox by their keys; "" means all mailboxes.
func (t *failureLog) all(ctx context.Context, mailbox string) (map[string]tally.Record[failureRecord], error) {
	prefix := ""
	if mailbox != "" {
		prefix = shortHash(mailbox) + "/"
	}
	all, err := t.All(ctx, prefix)
	maps.DeleteFunc(all, func(_ string, r tally.Record[failureRecord]) bool { return r.Value.Reason == "" })
	return all, err
}

// Skipped implements mailbox.Followup.
func (s *Service) Skipped(mailbox string, note []byte) {
	if note == nil {
		s.failures.failed(mailbox, archiveHere, reasonNoRoom)
		return
	}
	j, _ := parseJob(note) // a damaged note has no targets
	for _, i := range j.due(0) {
		s.failures.failed(mailbox, j.Plan.Targets[i].service, reasonNoRoom)
	}
}

// Stranded implements mailbox.Followup.
func (s *Service) Stranded(note []byte) (deadLetter []byte) {
	j, _ := parseJob(note) // Begin has made it
	return j.deadLetter("there was no room in the outbox")
}

// StepsLeftOut counts a message that is stored, and whose decision has StepsLeftOut. It does not block.
func (s *Service) StepsLeftOut(mailbox string) {
	s.failures.add(mailbox, "", failureRecord{Reason: reasonOmitted, Omitted: 1})
}

// closeTime is how long a relay that stops waits for a shared store to save the failures of targets.
const closeTime = time.Second

// shortHash returns a part of a key that does not show a text.
func shortHash(text string) string { return storage.NameOf(text).String()[:32] }

// keepRecords saves the failures of targets soon after they happen, and removes old records, until ctx ends.
func (s *Service) keepRecords(ctx context.Context) {
	var g sync.WaitGroup
	g.Go(func() { s.sweepSentRecords(ctx) })
	s.failures.Run(ctx, s.delays.unit)
	g.Wait()
	s.failures.logFailed()
	ctx = context.WithoutCancel(ctx)
	if s.Peers != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, closeTime)
		defer cancel()
	}
	if err := s.failures.Close(ctx); err != nil {
		s.Log.Warn("the latest counts of failed copies could not be saved", "cause", err)
	}
}

func (s *Service) sweepSentRecords(ctx context.Context) {
	for times.Sleep(ctx, time.Minute); ctx.Err() == nil; times.Sleep(ctx, time.Hour) {
		if err := s.sentRecords.Sweep(ctx); err != nil { // the store logs its own failures
			s.Log.Debug("old delivery records could not be removed yet", "cause", err)
		}
	}
}
