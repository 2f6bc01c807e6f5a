package pull

import (
	"context"
	"slices"

	"github.com/holdmail/holdmail/appliance/webhook"
)

const (
	maxAcknowledged = 500       // ids in one call
	maxAckCalls     = 4         // at the same time
	maxAnswerBytes  = 16 << 20  // of the answers that wait for a call
	maxCallBytes    = 256 << 10 // of the answers in one call, unless it has only one
)

// acknowledgements are what the relay is to be told.
type acknowledgements struct {
	ids     []string // of deliveries without an answer
	answers []answered
	bytes   int // of answers
	calls   int
}

type answered struct {
	id     string
	answer webhook.Response
}

// size is about what an answer takes in memory and in a call. It also keeps their number below maxAcknowledged.
func (a answered) size() int {
	size := 1<<10 + len(a.answer.Body)
	for _, h := range a.answer.Headers {
		size += len(h[0]) + len(h[1]) + 32
	}
	return size
}

// takeAnswers removes the answers for one call.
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

// sendAcknowledgements starts the calls. Answers go first, since their senders wait.
func (p *Pull) sendAcknowledgements(ctx context.Context) {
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

// sendAcknowledgement also works after ctx has ended, since the journal has the deliveries. If
// the relay misses it, pull tries again without the answers: their senders have a plain 200 by
// then.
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
