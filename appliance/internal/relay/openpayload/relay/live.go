package relay

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/storage"
)

// liveTimeout is how long a sender waits for the receipt of a recipient. The tool gives up after 20 seconds.
const liveTimeout = 15 * time.Second

// announce has a message in the cache pushed to its recipient, at whichever relay that is connected.
func (s *Service) announce(box, id string) {
	text := []byte(box + " " + id)
	s.PushCached(text)
	s.Cached(text)
}

// PushCached pushes a message that has arrived in a cache to the sessions at this relay. It does not block.
func (s *Service) PushCached(text []byte) {
	box, id, _ := strings.Cut(string(text), " ")
	cache := s.Parcels.Shelf(box, openpayload.Cache)
	var received atomic.Bool
	s.Live.Push(box, live.Envelope{
		Open: func(ctx context.Context) (io.Reader, error) {
			m, state, err := cache.Message(ctx, id)
			if err != nil || state != parcel.Active {
				return nil, cmp.Or(err, storage.ErrGone)
			}
			return s.Parcels.Open(ctx, m.Body), nil
		},
		Received: func() { received.Store(true) },
		Done: func() {
			if received.Load() && !s.LiveCopy {
				_, _ = cache.Acknowledge(context.Background(), []string{id}) // if this fails, the copy stays
			}
		},
	})
}

// deliverLive delivers an envelope to a recipient that is connected and has no cache. A repeat that arrives meanwhile
// gets the same result.
func (s *Service) deliverLive(ctx context.Context, a parcel.Arrival) (parcel.Receipt, error) {
	receipt, err, _ := s.pushing.Do(string(a.Upload.Digest()), func() (any, error) {
		ctx := context.WithoutCancel(ctx)
		if r, err := s.Parcels.Add(ctx, a); !errors.Is(err, a.Refusal) { // a repeat, or a conflict
			return r, err
		}
		a.Refusal = s.push(ctx, a)
		return s.Parcels.Add(ctx, a)
	})
	return receipt.(parcel.Receipt), err
}

// push returns nil once a client has received an envelope.
func (s *Service) push(ctx context.Context, a parcel.Arrival) error {
	body, err := a.Upload.Flush()
	if err != nil {
		return err
	}
	waiting, stop := context.WithTimeout(ctx, liveTimeout)
	defer stop()
	var received atomic.Bool
	e := live.Envelope{
		Open:     func(ctx context.Context) (io.Reader, error) { return s.Parcels.Open(ctx, body), waiting.Err() },
		Received: func() { received.Store(true) },
		Done:     stop,
	}
	if s.Live.Push(a.Box, e) {
		<-waiting.Done()
	}
	if !received.Load() {
		return openpayload.DeliveryFailed.Errorf("the recipient has no cache, and its live connection has not confirmed the envelope")
	}
	return nil
}
