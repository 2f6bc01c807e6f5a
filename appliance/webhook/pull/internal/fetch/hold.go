package fetch

import "time"

// hold records that a delivery of an ordered hook was left at the relay for lack of room. The hook's later deliveries stay
// there too, until registering the hooks ends all leases, and the relay starts again with the oldest.
type hold struct {
	id       string
	size     int64
	received time.Time
	since    time.Time
	cause    error
}

// maxHold is how long a hold lasts at most. Its delivery may have expired at the relay.
const maxHold = time.Minute

// leave notes a delivery that stays at the relay for lack of room.
func (f *Fetcher) leave(s *Delivery, a Arrival) {
	if f.holds == nil {
		f.holds = map[string]hold{}
	}
	if _, held := f.holds[s.Hook]; !held && a.InOrder {
		f.holds[s.Hook] = hold{s.ID, int64(len(s.Sealed)), s.Received(), time.Now(), a.Full}
	}
	if f.Once {
		f.err = a.Full
	}
}

// checkHold returns an error if a delivery would overtake one that was left at the relay.
func (f *Fetcher) checkHold(s *Delivery) error {
	h, held := f.holds[s.Hook]
	if held && h.id == s.ID && !f.connected { // the relay is too full for a registration
		delete(f.holds, s.Hook)
		return nil
	}
	return h.cause
}

// isHoldOver reports whether the deliveries of a hook should be fetched again from the oldest.
func (f *Fetcher) isHoldOver() bool {
	for hash, h := range f.holds {
		if time.Since(h.since) >= maxHold || f.Sink.Expects(hash, h.size, h.received) {
			return true
		}
	}
	return false
}
