package hookqueue

import (
	"context"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// Sealed returns the bytes of a delivery, or storage.ErrGone.
func (s *Service) Sealed(ctx context.Context, id string) ([]byte, error) {
	return s.store.Sealed(ctx, id)
}

// Acknowledge removes deliveries and returns how many of them existed, so that a repeated
// call does no harm. It returns any error of Registry.Remove.
//
// Before that, it passes the answers to the senders that wait for them, also for deliveries
// that ids does not name. Only the first answer to a delivery counts. If a delivery is
// acknowledged without an answer, its sender stops waiting.
func (s *Service) Acknowledge(ctx context.Context, ids []string, answers map[string]webhook.Response) (removed int, err error) {
	s.mu.Lock()
	s.answerAll(ids, answers)
	s.mu.Unlock()
	s.tell(news{Done: ids, Answers: answers})
	if len(ids) == 0 {
		return 0, nil
	}
	return s.registry.Remove(ctx, ids)
}

// answerAll passes answers to the senders that wait here. The caller holds the lock.
func (s *Service) answerAll(ids []string, answers map[string]webhook.Response) {
	for id, response := range answers {
		s.answer(id, &response)
	}
	for _, id := range ids {
		s.answer(id, nil)
	}
}
