//go:build slow

package server

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// With the default memory budget the relay refuses some of the deliveries at first. Their senders try
// again when Retry-After says so.
func TestManyLargeDeliveriesAllArrive(t *testing.T) {
	const senders = 200
	c := testConfig(t)
	c.Webhook.Caps.Bytes, c.Webhook.Caps.HookBytes = 1<<30, 1<<30
	r := startWebhooks(t, c)
	defer r.stop()
	body := strings.Repeat("x", 1<<20)
	start := time.Now()
	var g sync.WaitGroup
	for range senders {
		g.Go(func() {
			for time.Since(start) < patience {
				answer, err := http.Post(r.url+"/hooks/"+hookID, "text/plain", strings.NewReader(body))
				if err != nil {
					continue // the relay refused the delivery before it had read the body
				}
				answer.Body.Close()
				if answer.StatusCode == http.StatusOK {
					return
				}
				after, err := strconv.Atoi(answer.Header.Get("Retry-After"))
				if answer.StatusCode != http.StatusServiceUnavailable || err != nil {
					t.Errorf("%s, Retry-After %q; want 200, or 503 and a time", answer.Status, answer.Header.Get("Retry-After"))
					return
				}
				time.Sleep(time.Duration(after) * time.Second)
			}
		})
	}
	g.Wait()
	t.Logf("%d deliveries in %v", senders, time.Since(start))
	var status struct{ Depth int }
	r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &status)
	if status.Depth < senders {
		t.Errorf("%d deliveries arrived within %v, want %d", status.Depth, patience, senders)
	}
}

// The limits are those that docs/webhooks.md recommends for large bodies. JSON escapes each quote, so
// this body needs twice its size.
func TestALargeBodyIsReceivedIfTheLimitsAllowIt(t *testing.T) {
	c := testConfig(t)
	c.Webhook.MaxBody, c.Webhook.Caps.Bytes, c.MemoryBudget = 25<<20, 400<<20, 256<<20
	c.Webhook.Caps.HookBytes = c.Webhook.Caps.Bytes / 4
	r := startWebhooks(t, c)
	defer r.stop()
	body := strings.Repeat(`"`, 25<<20)
	if got := r.send(body); got.StatusCode != http.StatusOK {
		t.Fatalf("a body at the limit: %s, want 200", got.Status)
	}
	if got := r.receive(); string(got.Body) != body {
		t.Errorf("received another body, of %d bytes; want the %d bytes that were sent", len(got.Body), len(body))
	}
	if got := r.send(body + `"`); got.StatusCode != http.StatusRequestEntityTooLarge {
		t.Errorf("one byte above the limit: %s, want 413", got.Status)
	}
}

func configOn(t testing.TB, server *redistest.Server) config.Config {
	t.Helper()
	c := testConfig(t)
	c.Engine, c.RedisURL = "redis", server.URL
	return c
}

func TestRelaysOnOneRedisAddUpWhatTheyTurnAway(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	a := startWebhooks(t, refusingConfig(configOn(t, server)))
	defer a.stop()
	b := a.start(refusingConfig(configOn(t, server)))
	for _, r := range []webhookRelay{a, b, b, a, b} {
		r.sendTooMuch()
	}
	b.stop()
	a.wantTurnedAway(map[int]int{413: 5})
}

func TestARelayOnAnEmptiedRedisAsksForTheHooks(t *testing.T) {
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	r := startWebhooks(t, configOn(t, server))
	defer r.stop()
	if r.toRegister(hookDigest(), 0) {
		t.Error("a relay with the hook asks for it")
	}
	server.Do(t, "FLUSHALL")
	if !r.toRegister(hookDigest(), 60) {
		t.Error("a relay without the hook does not ask for it")
	}
}
