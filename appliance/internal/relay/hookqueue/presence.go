package hookqueue

import (
	"maps"
	"time"
)

const (
	// pollGrace is how long the home computer counts as connected after a poll that it will follow with another.
	// It is longer than a round trip, and below the three seconds after which some senders give up.
	pollGrace = 2 * time.Second
	// pollMemory is how long a poll at another relay counts, unless that relay says that it goes on or has ended.
	pollMemory = 2*lookInterval + 2*time.Second
)

// polls says whether the home computer polls at a relay.
type polls struct {
	Relay string `json:"relay"`
	Open  bool   `json:"open"`
	Again bool   `json:"again,omitempty"` // the last poll has ended, and another is expected
}

// notePolls notes the polls of another relay, or the end of the last poll here. The caller holds the lock.
func (s *Service) notePolls(p polls) {
	now := time.Now()
	maps.DeleteFunc(s.polled, func(relay string, until time.Time) bool { return relay == p.Relay || until.Before(now) })
	switch {
	case p.Open:
		s.polled[p.Relay] = now.Add(pollMemory)
	case p.Again:
		s.polled[p.Relay] = now.Add(pollGrace)
	}
	s.endHopelessWaits()
}

// isConnected reports whether the home computer polls at any relay, or is between two polls. The caller holds the lock.
func (s *Service) isConnected() bool { return len(s.pollers) > 0 || s.connectedFor() > 0 }

// connectedFor returns how long the home computer counts as connected without a poll here. The caller holds the lock.
func (s *Service) connectedFor() (longest time.Duration) {
	for _, until := range s.polled {
		longest = max(longest, time.Until(until))
	}
	return longest
}

// endHopelessWaits ends the waits for answers to deliveries that the home computer does not have, as soon as it no
// longer counts as connected. The caller holds the lock.
func (s *Service) endHopelessWaits() {
	if len(s.pollers) > 0 || s.isEnded {
		return
	}
	if left := s.connectedFor(); left > 0 {
		s.checkConnectionAfter(left)
		return
	}
	for id, answer := range s.pending {
		if !answer.leased {
			s.answer(id, nil)
		}
	}
}

// checkConnectionAfter has endHopelessWaits called after d, instead of at an earlier call's time. The caller holds the lock.
func (s *Service) checkConnectionAfter(d time.Duration) {
	if s.disconnect != nil {
		s.disconnect.Reset(d)
		return
	}
	s.disconnect = time.AfterFunc(d, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.endHopelessWaits()
	})
}
