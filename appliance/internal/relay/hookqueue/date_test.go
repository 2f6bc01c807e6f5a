package hookqueue_test

import (
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

func TestAClockThatIsFarBehindTheLastPollDatesNoDelivery(t *testing.T) {
	polled := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		name                string
		relay, polled, want time.Time // want is zero for ErrClock
	}{
		{"an hour behind", polled.Add(-time.Hour), polled, polled.Add(-time.Hour)},
		{"a month behind", polled.AddDate(0, -1, 0), polled, polled},
		{"in 1970", time.Unix(10, 0), polled, polled},
		{"in 1970 without a poll", time.Unix(10, 0), time.Time{}, time.Time{}},
		{"ahead", polled.AddDate(10, 0, 0), polled, polled.AddDate(10, 0, 0)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			wrong := clock.NewFake(tt.relay)
			wrong.SetSynced(false)
			store, err := bolt.OpenMemory(bolt.Options{
				HookTTL: time.Hour, Clock: wrong,
				Hooks: storage.HookCaps{Deliveries: 1, Bytes: 1 << 20, HookDeliveries: 1, HookBytes: 1 << 20}})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			start := func() testQueue {
				s, err := hookqueue.Open(t.Context(), hookqueue.Options{Store: store.Hooks(), Rows: store.Rows(), Sealer: noSealer{}, MaxPolls: 1})
				if err != nil {
					t.Fatal(err)
				}
				return testQueue{s, t}
			}
			if _, err := start().Next(t.Context(), hookqueue.Poll{Time: tt.polled}); err != nil {
				t.Fatal(err)
			}
			q := start()
			_, err = q.Deliver(t.Context(), sms, []byte("x"))
			switch got := q.next(); {
			case tt.want.IsZero():
				if !errors.Is(err, hookqueue.ErrClock) || len(got) > 0 {
					t.Errorf("Deliver: %v, and %d are stored; want ErrClock and none", err, len(got))
				}
			case len(got) != 1 || !got[0].Received.Equal(tt.want):
				t.Errorf("after %v the queue has %+v, want a delivery of %v", err, got, tt.want)
			}
		})
	}
}
