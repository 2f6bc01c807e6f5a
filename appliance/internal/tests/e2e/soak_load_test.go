//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// load starts all clients. They end with ctx.
func (s *soak) load(ctx context.Context, t *testing.T, clients *sync.WaitGroup) {
	for i := range 3 {
		clients.Go(func() { s.send(ctx, t, 10*s.rounds+i) })
	}
	for i := range 2 {
		clients.Go(func() { s.collect(ctx, t, i) })
	}
	clients.Go(func() { s.travel(ctx, t) })
	clients.Go(func() { s.ring(ctx, t) })
	clients.Go(func() { s.exchangeParcels(ctx, t) })
	clients.Go(func() { s.backUp(ctx, t) })
}

// answered reports whether a call was answered with success. The relay may be down, full or busy, and then the
// client waits a moment. Any other answer fails the test.
func (s *soak) answered(ctx context.Context, t testing.TB, err error) bool {
	if no := (*refusal)(nil); errors.As(err, &no) && no.Status != http.StatusTooManyRequests && no.Status != http.StatusServiceUnavailable {
		t.Errorf("%v after the start: %v", time.Since(s.started), err)
	}
	if err != nil {
		times.Sleep(ctx, 100*time.Millisecond)
	}
	return err == nil
}

// size returns the size of an envelope. Most are small, and one in a hundred is large.
func size(rnd *rand.Rand) int {
	switch n := rnd.IntN(100); {
	case n == 0:
		return 500_000 + rnd.IntN(500_000)
	case n < 10:
		return 4_000 + rnd.IntN(100_000)
	}
	return 800 + rnd.IntN(2_000)
}

// send deposits envelopes. One in four has two recipients.
func (s *soak) send(ctx context.Context, t testing.TB, sender int) {
	rnd := rand.New(rand.NewPCG(s.seed, uint64(sender)))
	for n := 0; ctx.Err() == nil; n++ {
		first := rnd.IntN(len(s.wallets))
		to := []wallet{s.wallets[first]}
		if rnd.IntN(4) == 0 {
			to = append(to, s.wallets[(first+1)%len(s.wallets)])
		}
		body := envelope(size(rnd), fmt.Sprintf("envelope %d of sender %d", n, sender), to...)
		s.ledger.posting(body, sender, n, to...)
		began := time.Now()
		ids, err := s.relay.deposit(body)
		s.deposited(began, err)
		if no := (*refusal)(nil); errors.As(err, &no) {
			s.ledger.refused(body, to...)
		}
		if s.answered(ctx, t, err) {
			if err := s.ledger.posted(body, ids, to...); err != nil {
				t.Error(err)
			}
			times.Sleep(ctx, 30*time.Millisecond)
		}
	}
}

// collect waits for mail and removes it. Each side serves every second wallet.
func (s *soak) collect(ctx context.Context, t testing.TB, side int) {
	for i := side; ctx.Err() == nil; i += 2 {
		w, starts := s.wallets[i%len(s.wallets)], atomic.LoadInt32(&s.relay.starts)
		answered := func(err error) bool {
			if no, ok := errors.AsType[*refusal](err); ok && no.Status == http.StatusUnauthorized && atomic.LoadInt32(&s.relay.starts) != starts {
				return false // a crash between a challenge and its use ends the challenge
			}
			return s.answered(ctx, t, err)
		}
		ms, err := s.waitForMail(w)
		if !answered(err) || len(ms) == 0 {
			continue
		}
		s.ledger.seen(t, w, ms)
		ids := make([]string, len(ms))
		for i, m := range ms {
			ids[i] = m.ID
		}
		s.ledger.removing(w, ms, false)
		removed, err := s.relay.remove(w, ids...)
		if !answered(err) {
			continue
		}
		if removed != len(ms) {
			t.Errorf("removed %d of %d messages that were just fetched", removed, len(ms))
		}
		s.ledger.removing(w, ms, true)
	}
}

// waitForMail fetches the mail of w. If there is none, the relay waits for a second.
func (s *soak) waitForMail(w wallet) ([]message, error) {
	challenge, err := s.relay.challenge()
	if err != nil {
		return nil, err
	}
	var got struct{ Messages []message }
	err = s.relay.ask(http.MethodPost, "/api/v1/messages/fetch", "application/json", w.proofWith(challenge, extra{"wait": 1}), &got)
	return got.Messages, err
}

// travel deposits envelopes that the relay sends on.
func (s *soak) travel(ctx context.Context, t testing.TB) {
	for n := 0; ctx.Err() == nil; n++ {
		body := envelope(1_000, fmt.Sprintf("envelope %d of round %d", n, s.rounds), s.traveller)
		if _, err := s.relay.deposit(body); s.answered(ctx, t, err) {
			s.mu.Lock()
			s.travels[keyOf(s.traveller, body)] = false
			s.mu.Unlock()
			times.Sleep(ctx, 300*time.Millisecond)
		}
	}
}

// ring sends webhooks. Each is repeated until it is answered, as usual senders do.
func (s *soak) ring(ctx context.Context, t testing.TB) {
	for n := 0; ctx.Err() == nil; n++ {
		number := strconv.Itoa(1_000_000*s.rounds + n)
		for ctx.Err() == nil {
			if err := s.ringOnce(number); s.answered(ctx, t, err) {
				s.mu.Lock()
				s.webhooks = append(s.webhooks, number)
				s.mu.Unlock()
				break
			}
		}
		times.Sleep(ctx, 200*time.Millisecond)
	}
}

func (s *soak) ringOnce(number string) error {
	req, err := http.NewRequest(http.MethodPost, s.relay.URL+s.hook, strings.NewReader("ring "+number))
	if err != nil {
		return err
	}
	req.Header.Set("Test-Number", number)
	a, err := s.relay.do(req)
	if err == nil && a.Status/100 != 2 {
		err = &refusal{a.Status, string(a.Body), a.Header.Get("Retry-After")}
	}
	return err
}

// exchangeParcels sends and acknowledges OpenPayload messages and sets of chunks. The relay remembers each for a day,
// so a long run sends them more slowly than a short one, or they would fill the disk.
func (s *soak) exchangeParcels(ctx context.Context, t testing.TB) {
	rnd := rand.New(rand.NewPCG(s.seed, uint64(10*s.rounds+9)))
	for ctx.Err() == nil {
		for _, call := range []func(*relay, *rand.Rand) error{s.parcels.send, s.parcels.collect} {
			err := call(s.relay, rnd)
			no, refused := errors.AsType[*refusal](err)
			// A wrong clock or a start makes a proof stale, and OpenPayload has its own status for a full disk.
			if !refused || no.Status != http.StatusInsufficientStorage && !strings.Contains(no.Message, "stale_proof") {
				s.answered(ctx, t, err)
			}
		}
		times.Sleep(ctx, min(50*time.Millisecond+time.Since(s.started)/1000, time.Second))
	}
}

// backUp makes one backup after the other. A backup fails if the relay ends meanwhile.
func (s *soak) backUp(ctx context.Context, t *testing.T) {
	folder := t.TempDir()
	for ctx.Err() == nil {
		if _, err := s.relay.command("backup", folder).CombinedOutput(); err == nil {
			s.mu.Lock()
			s.backups++
			s.mu.Unlock()
		}
		times.Sleep(ctx, 3*time.Second)
	}
}
