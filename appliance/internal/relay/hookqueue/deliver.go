package hookqueue

import (
	"cmp"
	"context"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/storage"
)

// Deliver seals a request and stores it. If the home computer is polling, it gets the
// delivery at once. Once Deliver returns nil, the delivery survives a crash. After an error,
// which may be ErrClock or any that Store.Add returns, it is not stored.
//
// The caller must call Wait on the PendingAnswer, which is nil if no answer can be expected.
// Besides plaintext, Deliver needs memory for a copy of it and footprint.SealOverhead.
func (s *Service) Deliver(ctx context.Context, hook storage.Hook, plaintext []byte) (*PendingAnswer, error) {
	wait, _, err := s.registry.AnswerWait(ctx, hook)
	if err != nil {
		return nil, err
	}
	id, received, err := s.store.Reserve()
	if err != nil {
		return nil, err
	}
	if received, err = s.home.date(ctx, received); err != nil {
		return nil, err
	}
	sealed, err := s.sealer.Seal(id, received, plaintext)
	if err != nil {
		return nil, err
	}
	// This must come before Add: from then on, the delivery may be leased and answered.
	answer := s.expectAnswer(id, wait)
	err = s.store.Add(ctx, storage.Delivery{ID: id, Hook: hook, Received: received, Sealed: sealed})
	if err != nil {
		answer.cancel()
		return nil, err
	}
	s.announce()
	return answer, nil
}

// PendingAnswer is the home computer's answer to a delivery, which may still come. A nil
// PendingAnswer never comes.
type PendingAnswer struct {
	service  *Service
	id       string // of the delivery
	deadline time.Time
	chosen   bool                   // whether the deadline is the hook's own
	answer   chan *webhook.Response // has space for one; nil means that no answer will come

	leased bool // whether the home computer has the delivery; guarded by Service.mu
}

// expectAnswer returns a PendingAnswer for a delivery. It returns nil if the home computer is
// not connected, or if too many senders wait already. wait is the AnswerWait of the hook.
func (s *Service) expectAnswer(id string, wait time.Duration) *PendingAnswer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isEnded || !s.isConnected() || len(s.pending) >= s.maxLive {
		return nil
	}
	a := &PendingAnswer{service: s, id: id, chosen: wait > 0, answer: make(chan *webhook.Response, 1)}
	a.deadline = time.Now().Add(cmp.Or(wait, MaxAnswerWait))
	s.pending[id] = a
	return a
}

// Hurry makes Wait return by a time, unless the hook has an AnswerWait of its own. Call it before Wait.
func (a *PendingAnswer) Hurry(by time.Time) {
	if a != nil && !a.chosen && by.Before(a.deadline) {
		a.deadline = by
	}
}

// Wait waits for the answer. It returns nil after the AnswerWait of the hook, counted from
// Deliver, and when ctx or the Service ends. Call it only once.
func (a *PendingAnswer) Wait(ctx context.Context) *webhook.Response {
	if a == nil {
		return nil
	}
	defer a.cancel()
	timeout := time.NewTimer(time.Until(a.deadline))
	defer timeout.Stop()
	select {
	case answer := <-a.answer:
		return answer
	case <-timeout.C:
	case <-ctx.Done():
	case <-a.service.ended:
	}
	return nil
}

// cancel makes space for another sender that waits.
func (a *PendingAnswer) cancel() {
	if a == nil {
		return
	}
	a.service.mu.Lock()
	defer a.service.mu.Unlock()
	delete(a.service.pending, a.id)
}

// answer ends the wait for the answer to a delivery. nil means that no answer will come.
// Only the first call for a delivery counts. The caller holds the lock.
func (s *Service) answer(id string, response *webhook.Response) {
	if a, ok := s.pending[id]; ok {
		delete(s.pending, id)
		a.answer <- response
	}
}
