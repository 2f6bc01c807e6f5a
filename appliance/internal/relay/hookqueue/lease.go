package hookqueue

import (
	"context"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Leased is a delivery on lease.
type Leased struct {
	storage.LeasedDelivery
	// Live means that the sender waits for an answer. If relays share the Store, the sender of a recent
	// delivery may be waiting at another one, so that every recent delivery is live.
	Live bool
}

// lease leases the oldest deliveries that are free, up to max.
func (s *Service) lease(ctx context.Context, max int) ([]Leased, error) {
	deliveries, err := s.registry.Lease(ctx, max, MaxBatchBytes, LeaseTime)
	if err != nil || len(deliveries) == 0 {
		return nil, err
	}
	batch, ids := make([]Leased, len(deliveries)), make([]string, len(deliveries))
	for i, d := range deliveries {
		batch[i].LeasedDelivery, ids[i] = d, d.ID
	}
	s.mu.Lock()
	s.markLeased(ids)
	for i, d := range deliveries {
		_, waits := s.pending[d.ID]
		batch[i].Live = waits || s.peers != nil && time.Since(d.Received) < MaxAnswerWait
	}
	s.mu.Unlock()
	s.tell(news{Leased: ids})
	return batch, nil
}

// markLeased notes that the home computer has deliveries, so that their senders go on waiting when there is
// no poll. The caller holds the lock.
func (s *Service) markLeased(ids []string) {
	for _, id := range ids {
		if answer, ok := s.pending[id]; ok {
			answer.leased = true
		}
	}
}

// markReleased undoes markLeased. The caller holds the lock.
func (s *Service) markReleased(ids []string) {
	if len(ids) == 0 {
		return
	}
	for _, id := range ids {
		if answer, ok := s.pending[id]; ok {
			answer.leased = false
		}
	}
	s.endHopelessWaits()
}

// releaseTimeout is how long ending leases may take.
const releaseTimeout = 5 * time.Second

// Release ends the leases of deliveries that did not reach the home computer. They do not
// count as attempts. If that fails, the leases expire.
func (s *Service) Release(batch []Leased) {
	if len(batch) == 0 {
		return
	}
	deliveries, ids := make([]storage.LeasedDelivery, len(batch)), make([]string, len(batch))
	for i, leased := range batch {
		deliveries[i], ids[i] = leased.LeasedDelivery, leased.ID
	}
	// This must come first: once the leases have ended, another poll may mark the deliveries.
	s.mu.Lock()
	s.markReleased(ids)
	s.mu.Unlock()
	s.tell(news{Released: ids})
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout) // the request's context has ended
	defer cancel()
	if s.registry.Release(ctx, deliveries) == nil {
		s.announce()
	}
}
