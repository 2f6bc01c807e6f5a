package fetch

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
)

const (
	maxAcknowledged = 500       // ids in one call
	maxAckCalls     = 4         // calls at the same time
	maxAnswerBytes  = 16 << 20  // limits the responses that wait for a call
	maxCallBytes    = 256 << 10 // limits the responses in one call, unless it has only one
	maxAheadBytes   = 8 << 10   // limits a response that is sent twice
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

// Acknowledge has the relay remove a delivery. answer is for its sender, and may be nil.
func (f *Fetcher) Acknowledge(id string, answer *webhook.Response) {
	if answer == nil || f.acks.bytes >= maxAnswerBytes {
		f.acks.ids = append(f.acks.ids, id)
		return
	}
	a := answered{id, *answer}
	f.acks.answers, f.acks.bytes = append(f.acks.answers, a), f.acks.bytes+a.size()
}

// AnswerAhead sends a lone sender its response. The relay keeps the delivery, so this need not wait for the journal's sync.
// The acknowledgement carries it again, because it may overtake this call. Under load, shared calls and syncs save more.
func (f *Fetcher) AnswerAhead(ctx context.Context, answers map[string]webhook.Response) {
	isLone := len(answers) == 1 && f.sinceSeveral > 1 && f.acks.calls < maxAckCalls
	for id, answer := range answers {
		if isLone && (answered{id, answer}).size() <= maxAheadBytes {
			f.sendAcknowledgement(ctx, nil, answers)
		}
	}
}

// SendAcknowledgements starts the calls, unless a round is active. Responses go first, since their senders wait.
func (f *Fetcher) SendAcknowledgements(ctx context.Context) {
	f.endRound()
	if f.round.isOn() {
		return
	}
	for f.acks.calls < maxAckCalls && f.acks.waiting() {
		if len(f.acks.answers) > 0 {
			ids, answers := f.acks.takeAnswers()
			f.sendAcknowledgement(ctx, ids, answers)
			continue
		}
		n := min(len(f.acks.ids), maxAcknowledged)
		ids := f.acks.ids[:n:n]
		f.acks.ids = f.acks.ids[n:]
		f.sendAcknowledgement(ctx, ids, nil)
	}
}

// sendAcknowledgement also works after ctx has ended, since the journal has the deliveries. If the relay misses it, the
// Fetcher tries again without the responses: their senders have a plain 200 by then. With Once, that is left to the next run.
// A call of AnswerAhead is made only once.
func (f *Fetcher) sendAcknowledgement(ctx context.Context, ids []string, answers map[string]webhook.Response) {
	f.acks.calls++
	f.Loop.Work(func() func() {
		calling, cancel := loop.Finishing(ctx, f.StopTimeout)
		defer cancel()
		err := f.Source.Acknowledge(calling, ids, answers)
		return func() {
			f.acks.calls--
			if err == nil || ctx.Err() != nil || len(ids) == 0 {
				return
			}
			f.Log.Warn("the relay has missed an acknowledgement", "deliveries", len(ids), "cause", err)
			if f.Once {
				f.err = err
				return
			}
			f.Loop.Pause(f.pauseAfterFailure(), func() { f.acks.ids = append(f.acks.ids, ids...) })
		}
	})
}
