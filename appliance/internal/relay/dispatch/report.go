package dispatch

import (
	"bytes"
	"cmp"
	"context"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/losses/tally"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// failingFor is how long a target counts as failing after it has last lost a copy, unless it takes one.
const failingFor = 24 * time.Hour

// eachBacklog calls f with the backlogs of a mailbox; "" means all mailboxes. There may be several for one key.
func (s *Service) eachBacklog(ctx context.Context, mailbox string, f func(*backlog)) error {
	hash := maphash.String(s.seed, mailbox)
	for _, x := range s.indexes() {
		last, full := "", false
		err := x.use(ctx, true, func(x *indexed) {
			last, full = x.last, x.full
			for _, b := range x.backlogs {
				if mailbox == "" || b.key.mailbox == hash {
					f(b)
				}
			}
		})
		if err != nil {
			return err
		}
		if !full {
			continue
		}
		for j, err := range jobs(ctx, x.notes, last, mailbox) {
			if err != nil {
				return err
			}
			for b := range s.backlogsOf(j.NotedEnvelope, j.job) {
				f(b)
			}
		}
	}
	return nil
}

// notedJob is a job with its envelope.
type notedJob struct {
	storage.NotedEnvelope
	job
}

// jobs yields the jobs and dead letters behind the note with the id after, for one mailbox; "" means all mailboxes.
// An error is the last thing it yields.
func jobs(ctx context.Context, notes Notes, after, mailbox string) iter.Seq2[notedJob, error] {
	return func(yield func(notedJob, error) bool) {
		name := []byte(mailbox)
		for n, err := range notes.Notes(ctx, after) {
			if err != nil {
				yield(notedJob{}, err)
				return
			}
			if !bytes.Contains(n.Note, name) { // the search is much faster than parsing
				continue
			}
			j, err := parseJob(n.Note) // Run reports notes that cannot be read
			if err == nil && cmp.Or(mailbox, j.Mailbox) == j.Mailbox && !yield(notedJob{n, j}, nil) {
				return
			}
		}
	}
}

// Report returns how the delivery policies of all recipients fare. It contains no DID. After an error it lacks a part.
func (s *Service) Report(ctx context.Context) (r status.Routes, err error) {
	err = s.report(ctx, "", &r, func(t status.Target) { r.AddTarget(t.WithoutDIDs()) })
	return r, err
}

// ReportFor returns how the policies of one owner fare. aliases are the names of its mailboxes in other outboxes. Owners
// wait for each other, because a report may have to read all notes.
func (s *Service) ReportFor(ctx context.Context, owner string, aliases ...string) (r status.Routes, err error) {
	select {
	case s.reporting <- struct{}{}:
		defer func() { <-s.reporting }()
	case <-ctx.Done():
		return r, ctx.Err()
	}
	for _, name := range append([]string{owner}, aliases...) {
		if err := s.report(ctx, name, &r, r.AddTarget); err != nil {
			return r, err
		}
	}
	r.Staying, r.Forwarding, err = s.personasWithRules(ctx, owner)
	return r, err
}

// maxPersonas is how many personas of each kind a report names.
const maxPersonas = 100

// personasWithRules returns the personas of an owner with a rule that takes mail and does not forward it, and the personas
// with a rule that forwards.
func (s *Service) personasWithRules(ctx context.Context, owner string) (staying, forwarders []string, err error) {
	if s.Personas == nil {
		return nil, nil, nil
	}
	forwards := func(r policy.Rule) bool {
		return slices.ContainsFunc(r.Action.Steps, func(s policy.Step) bool { return s.Type == policy.Forward })
	}
	keeps := func(r policy.Rule) bool { return r.Action.Type != policy.Reject && !forwards(r) }
	for stored, err := range s.Personas.PersonasOf(ctx, owner) {
		if err != nil || len(staying) == maxPersonas {
			return staying, forwarders, err
		}
		r, _ := parseStored(stored) // the mail of a damaged one is treated like its owner's mail
		if r == nil || r.Policy == nil {
			continue
		}
		if slices.ContainsFunc(r.Policy.Rules, keeps) {
			staying = append(staying, r.Policy.Scope.Persona)
		}
		if slices.ContainsFunc(r.Policy.Rules, forwards) && len(forwarders) < maxPersonas {
			forwarders = append(forwarders, r.Policy.Scope.Persona)
		}
	}
	slices.Sort(staying)
	slices.Sort(forwarders)
	return slices.Compact(staying), slices.Compact(forwarders), nil
}

// maxReported is how many pairs of mailbox and target a report keeps apart while it reads the notes.
const maxReported = 2 * maxFailureRecords

// report adds the figures of a mailbox to r; "" means all mailboxes. It passes the targets to add.
func (s *Service) report(ctx context.Context, mailbox string, r *status.Routes, add func(status.Target)) error {
	records, readErr := s.failures.all(ctx, mailbox)
	targets := map[string]status.Target{}
	for key, record := range records {
		t := record.Value
		r.StepsLeftOut += t.Omitted
		if t.Omitted > 0 && (r.LastLeftOut == nil || t.At.After(*r.LastLeftOut)) {
			r.LastLeftOut = &t.At
		}
		if t.Reason != reasonOmitted || t.Failed > 0 {
			target := t.reported()
			target.Unlisted = mailbox == "" && target.Failing && record.Rank != tally.Listed
			if mailbox == "" && record.Rank == tally.Listed {
				target.FailedForListed = target.Failed
			}
			targets[key] = target
		}
	}
	err := s.eachBacklog(ctx, mailbox, func(b *backlog) {
		count := int64(len(b.entries))
		since := time.UnixMicro(b.mostUrgent.receivedMicros).UTC()
		unlisted := mailbox == "" && !b.listed
		if b.deadLetters {
			r.AddDeadLetters(status.DeadLetters{Reason: b.text, Count: count, Newest: time.UnixMicro(b.newestMicros).UTC(), Unlisted: unlisted})
			return
		}
		key := b.failureKey
		name := b.text
		known := records[b.failureKey].Value
		overdue := known.Reason != "" && !known.Worked && (b.mostUrgent.timedOut || time.Since(since) > s.RouteTimeout)
		if _, ok := targets[key]; !ok && len(targets) >= maxReported {
			key = ""
			name = status.OtherTargets
		}
		targets[key] = targets[key].And(status.Target{Name: name, Waiting: count, Since: &since, Failing: overdue, Unlisted: overdue && unlisted})
	})
	// The worst come first, because the report names only some.
	for _, t := range slices.SortedFunc(maps.Values(targets), status.Target.Compare) {
		add(t)
	}
	return cmp.Or(readErr, err)
}

// reported returns t as a target of a report, without the copies that wait.
func (t failureRecord) reported() status.Target {
	return status.Target{
		Name: t.Target, Failed: t.Failed, Reason: t.Reason, LastFailure: &t.At,
		Failing: t.InARow > 1 && time.Since(t.At) < failingFor,
	}
}

// DeadLetter is an envelope that is in the mailbox here because no other relay in the recipient's policy
// has taken it.
type DeadLetter struct {
	Mailbox  string
	Tag      string // "" for none
	Reason   string
	Received time.Time     // when it was put into the mailbox
	Left     time.Duration // it expires after this time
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
