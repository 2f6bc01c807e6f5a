package server

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// BenchmarkDeliver compares webhook deliveries with deposits of the same size, from 64 senders at the
// same time.
func BenchmarkDeliver(b *testing.B) {
	const senders = 64
	body := strings.Repeat("x", 2000)
	for _, bb := range []struct{ name, path, body string }{
		{"delivery", "/hooks/" + hookID, body},
		{"deposit", "/api/v1/messages", envelope(b, body)},
	} {
		b.Run(bb.name, func(b *testing.B) {
			c := testConfig(b)
			c.RateLimit = false
			c.Webhook.Caps.Deliveries, c.Webhook.Caps.HookDeliveries, c.Webhook.Caps.Bytes, c.Webhook.Caps.HookBytes = 1<<20, 1<<20, 1<<32, 1<<32
			c.Caps.RecipientBytes, c.Caps.RecipientMessages, c.Caps.TotalBytes = 1<<32, 1<<20, 1<<32
			r := startWebhooks(b, c)
			defer r.stop()
			client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: senders}}
			work := make(chan struct{})
			var g sync.WaitGroup
			for range senders {
				g.Go(func() {
					for range work {
						answer, err := client.Post(r.url+bb.path, "text/plain", strings.NewReader(bb.body))
						if err != nil {
							b.Error(err)
							continue
						}
						answer.Body.Close()
						if answer.StatusCode != http.StatusOK {
							b.Error(answer.Status)
						}
					}
				})
			}
			for b.Loop() {
				work <- struct{}{}
			}
			close(work)
			g.Wait()
		})
	}
}

// BenchmarkHandOver measures the time from the start of a delivery until the home computer, which
// polls, has it. The bolt engine writes to the disk in that time.
func BenchmarkHandOver(b *testing.B) {
	for _, engine := range []string{"memory", "bolt"} {
		b.Run(engine, func(b *testing.B) {
			c := testConfig(b)
			c.Engine, c.RateLimit = engine, false
			r := startWebhooks(b, c)
			defer r.stop()
			var times []time.Duration
			for b.Loop() {
				times = append(times, r.measureHandOver())
			}
			slices.Sort(times)
			b.ReportMetric(float64(times[len(times)*99/100].Microseconds())/1000, "p99-ms")
		})
	}
}

// measureHandOver sends and acknowledges one delivery.
func (r webhookRelay) measureHandOver() time.Duration {
	r.t.Helper()
	for {
		request := r.newRequest("POST", "/hooks/"+hookID, "hello")
		sent := make(chan struct{})
		start := time.Now()
		go func() {
			defer close(sent)
			answer, err := r.client.Do(request)
			if err != nil {
				r.t.Error(err)
				return
			}
			answer.Body.Close()
		}()
		batch := r.lease("?wait=25")
		took := time.Since(start)
		r.acknowledge(batch...)
		<-sent
		if len(batch) == 1 && batch[0].Live { // otherwise the delivery arrived before the poll
			return took
		}
	}
}
