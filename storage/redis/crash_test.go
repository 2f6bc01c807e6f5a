//go:build slow

package redis_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// With appendfsync always, a deposit that was answered with success survives every crash.
func TestNoMailIsLostWhenTheServerIsKilledUnderLoad(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	e := open(t, s, storagetest.Options(clock.System{}))
	const senders, each = 8, 40
	kept := make([][]string, senders)
	var g sync.WaitGroup
	for i := range senders {
		g.Go(func() {
			for len(kept[i]) < each {
				text := fmt.Sprint(i, " ", len(kept[i]))
				switch _, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte(text)}); {
				case err == nil:
					kept[i] = append(kept[i], text)
				case !errors.Is(err, storage.ErrUnavailable):
					t.Error(err)
					return
				}
			}
		})
	}
	done := make(chan bool)
	go func() { g.Wait(); close(done) }()
	crashes := 0
	for running := true; running; crashes++ {
		eventually(t, func() error { return e.Mail.Ready(t.Context()) })
		select {
		case <-done:
			running = false
		case <-time.After(30 * time.Millisecond): // some deposits are in progress
		}
		s.Kill(t)
		s.Start(t)
	}
	eventually(t, func() error { return e.Mail.Ready(t.Context()) }) // the first calls may notice the last crash
	_, found := mail(t, e, "ann")
	for _, text := range slices.Concat(kept...) {
		if !slices.Contains(found, text) {
			t.Errorf("%q was lost", text)
		}
	}
	t.Logf("%d deposits survived %d crashes", senders*each, crashes)
}

// A server that answers late must not answer the next call.
func TestSlowServer(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	e := open(t, s, storagetest.Options(clock.System{}))
	s.Do(t, "CLIENT", "PAUSE", 1000)
	deposit(t, e, "after a second", "ann")
	s.Do(t, "CLIENT", "PAUSE", 7000)
	if _, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{"ann"}, Body: []byte("too late")}); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("Add with a server that answers after 7 seconds: %v; want %v", err, storage.ErrUnavailable)
	}
	eventually(t, func() error { return e.Mail.Ready(t.Context()) })
	if _, envelopes := mail(t, e, "ann"); len(envelopes) == 0 || envelopes[0] != "after a second" {
		t.Errorf("the mailbox has %q", envelopes)
	}
}

// Redis deletes mail by its own clock. Mail must survive that this clock is late at the deposit and is set right
// afterwards.
func TestMailOutlivesAServerClockThatWasLate(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	const day = 24 * time.Hour
	for _, tt := range []struct {
		name   string
		ahead  time.Duration // the relay's clock, compared with the server's
		synced bool
		want   time.Duration // until Redis deletes the mail
	}{
		{"right", 0, true, 7 * day},
		{"late", 10 * day, true, 17 * day},
		{"early", -10 * day, true, 7 * day},
		{"both may be late", 0, false, 37 * day},
	} {
		t.Run(tt.name, func(t *testing.T) {
			now := clock.NewFake(time.Now().Add(tt.ahead))
			now.SetSynced(tt.synced)
			s.Do(t, "FLUSHALL")
			o := storagetest.Options(now)
			o.MessageTTL = 7 * day
			e := open(t, s, o)
			id := deposit(t, e, "mail", "ann")[0]
			for _, key := range []string{"didcomm:msg:ann:" + id, "didcomm:inbox:ann"} {
				ttl := time.Duration(s.Do(t, "TTL", key).(int64)) * time.Second
				if off := tt.want - ttl; off.Abs() > time.Hour {
					t.Errorf("Redis deletes %s after %v; want %v", key, ttl, tt.want)
				}
			}
			now.Advance(7 * day)
			if ids, _ := mail(t, e, "ann"); len(ids) != 0 {
				t.Error("the mail does not expire in time")
			}
		})
	}
}
