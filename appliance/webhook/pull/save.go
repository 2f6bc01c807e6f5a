package pull

import (
	"context"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
)

// changes are the deliveries to save with the next commit.
type changes struct {
	deliveries []*pending
	then       []func() // these run after the commit
	needSync   bool     // they are more than the results of a burst
	stalled    bool     // the disk is full: the changes must be saved before anything else is handed over
}

// save adds d to the next commit, and calls then after that commit. Anything that must not happen twice after a crash
// belongs in then.
func (p *Pull) save(d *pending, then func()) {
	if d.entry.Number == 0 && !d.changed {
		p.saveEarlier(d)
	}
	p.markChanged(d)
	p.unsaved.then = append(p.unsaved.then, then)
}

// saveEarlier saves the delivery that came before a new one to the same path, and went to its handler unsaved. The numbers in
// the log must have the order of arrival, because the hook may get an order later.
func (p *Pull) saveEarlier(d *pending) {
	for other := range p.unsavedNew {
		if other.position < d.position && other.orderPath == d.orderPath && other.entry.HookHash == d.entry.HookHash {
			p.markChanged(other)
		}
	}
}

func (p *Pull) markChanged(d *pending) {
	p.unsaved.needSync = true
	if !d.changed {
		d.changed = true
		p.unsaved.deliveries = append(p.unsaved.deliveries, d)
	}
}

func (p *Pull) canCommit() bool {
	hasWork := len(p.unsaved.deliveries)+len(p.unsaved.then) > 0 || p.unsaved.needSync
	return hasWork && !p.unsaved.stalled && p.failure == nil
}

// commit saves all changes in one transaction.
func (p *Pull) commit() {
	if !p.canCommit() {
		return
	}
	entries := make([]*journal.Entry, len(p.unsaved.deliveries))
	for i, d := range p.unsaved.deliveries {
		entries[i] = &d.entry
	}
	began := time.Now()
	if err := p.write(entries); err != nil {
		p.writeFailed(err)
		return
	}
	p.round.addCommit(time.Since(began))
	p.pauses.journal.reset()
	saved := p.unsaved
	p.unsaved = changes{}
	for _, d := range saved.deliveries {
		d.changed = false
		p.keepRequest(d)
		delete(p.unsavedNew, d)
		delete(p.unsavedDigests, d)
		if !d.entry.Waits() && !d.isRunning() {
			p.removePending(d)
		}
	}
	for _, then := range saved.then {
		then()
	}
}

// write saves entries, with a sync if the changes need one.
func (p *Pull) write(entries []*journal.Entry) error {
	if p.unsaved.needSync {
		p.unsyncedSince = time.Time{}
		return p.Journal.Save(p.Now(), entries...)
	}
	p.syncSoon()
	return p.Journal.SaveUnsynced(p.Now(), entries...)
}

// canSaveResults reports whether the disk has the space for the results of more tries.
func (p *Pull) canSaveResults() bool {
	if p.unsaved.stalled {
		return false
	}
	err := p.Journal.Reserve()
	if err != nil {
		p.writeFailed(err)
	}
	return err == nil
}

// writeFailed waits for space if the disk is full. Until then, deliveries stay where they are,
// because their results could not be saved.
func (p *Pull) writeFailed(err error) {
	if p.Once || !durable.IsFull(err) {
		p.fail(err)
		return
	}
	if p.status.Trouble != err.Error() {
		p.Log.Error("the journal cannot be written; deliveries wait until there is space", "cause", err)
	}
	p.updateStatus(func(s *Status) { s.Trouble = err.Error() })
	p.unsaved.stalled = true
	p.after(p.pauses.journal.next(), func() {
		p.unsaved.stalled = false
		p.commit() // the commit comes before anything is handed over
	})
}

const (
	maxAcknowledged = 500       // ids in one call
	maxAckCalls     = 4         // calls at the same time
	maxAnswerBytes  = 16 << 20  // limits the responses that wait for a call
	maxCallBytes    = 256 << 10 // limits the responses in one call, unless it has only one
	headerBytes     = 32        // what a header takes in memory besides its text
)

// acknowledgements holds the acknowledgements that have not been sent to the relay yet.
type acknowledgements struct {
	ids     []string // the deliveries without a response
	answers []answered
	bytes   int // the size of the responses
	calls   int
}

type answered struct {
	id     string
	answer webhook.Response
}

// size estimates the bytes that a response takes in memory and in a call. Its 1 KiB minimum also keeps the responses in
// one call below maxAcknowledged.
func (a answered) size() int {
	size := 1<<10 + len(a.answer.Body)
	for _, h := range a.answer.Headers {
		size += len(h[0]) + len(h[1]) + headerBytes
	}
	return size
}

// takeAnswers removes the responses for one call.
func (a *acknowledgements) takeAnswers() (ids []string, answers map[string]webhook.Response) {
	answers, bytes := map[string]webhook.Response{}, 0
	for _, next := range a.answers {
		if len(ids) > 0 && bytes+next.size() > maxCallBytes {
			break
		}
		ids, answers[next.id], bytes = append(ids, next.id), next.answer, bytes+next.size()
	}
	a.answers, a.bytes = slices.Delete(a.answers, 0, len(ids)), a.bytes-bytes
	return ids, answers
}

func (a *acknowledgements) waiting() bool { return len(a.ids)+len(a.answers) > 0 }

// acknowledge has the relay remove a delivery. answer is for its sender, and may be nil.
func (p *Pull) acknowledge(id string, answer *webhook.Response) {
	if answer == nil || p.acks.bytes >= maxAnswerBytes {
		p.acks.ids = append(p.acks.ids, id)
		return
	}
	a := answered{id, *answer}
	p.acks.answers, p.acks.bytes = append(p.acks.answers, a), p.acks.bytes+a.size()
}

// sendAcknowledgements starts the calls, unless a round is active. Responses go first, since their senders wait.
func (p *Pull) sendAcknowledgements(ctx context.Context) {
	if p.round.isOn() {
		return
	}
	for p.acks.calls < maxAckCalls && p.acks.waiting() {
		if len(p.acks.answers) > 0 {
			ids, answers := p.acks.takeAnswers()
			p.sendAcknowledgement(ctx, ids, answers)
			continue
		}
		n := min(len(p.acks.ids), maxAcknowledged)
		ids := p.acks.ids[:n:n]
		p.acks.ids = p.acks.ids[n:]
		p.sendAcknowledgement(ctx, ids, nil)
	}
}

// sendAcknowledgement also works after ctx has ended, since the journal has the deliveries. If the relay misses it, pull
// tries again without the responses: their senders have a plain 200 by then.
func (p *Pull) sendAcknowledgement(ctx context.Context, ids []string, answers map[string]webhook.Response) {
	p.acks.calls++
	p.work(func() func() {
		calling, cancel := p.finishing(ctx)
		defer cancel()
		err := p.Relay.acknowledge(calling, ids, answers)
		return func() {
			p.acks.calls--
			if err == nil || ctx.Err() != nil {
				return
			}
			p.Log.Warn("the relay has missed an acknowledgement", "deliveries", len(ids), "cause", err)
			p.pause(p.pauses.relay.next(), func() { p.acks.ids = append(p.acks.ids, ids...) })
		}
	})
}
