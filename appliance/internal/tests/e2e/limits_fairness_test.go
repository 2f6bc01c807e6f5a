//go:build slow

package e2e

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// One source floods the relay with deposits while ten others use a tenth of their
// budgets.
const (
	fairWindow   = 4 * time.Second
	fairBudget   = 40_000 // bytes that each source may deposit in a window
	fairEnvelope = 4_000  // bytes: a slow disk can keep 2.5 of them a second, which is the budget
	fairOthers   = 10
	fairWindows  = 3 // the least time to measure, from one refusal of the flood to another
)

// fairness is the result of a measurement between two refusals of the flood.
type fairness struct {
	budget  float64         // bytes that refilled
	slack   float64         // bytes that refilled during the two refused calls
	kept    int             // bytes of the flood that the relay kept
	refused int             // deposits of the flood that it refused
	others  []time.Duration // how long each deposit of the others took, shortest first
}

// p99 returns the 99th percentile of the times in others.
func (f fairness) p99() time.Duration { return f.others[len(f.others)*99/100] }

func measureFairness(t testing.TB) (f fairness) {
	t.Helper()
	r := startRelayWithBudgets(t, fmt.Sprint("ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=", fairBudget),
		fmt.Sprint("ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=", fairWindow.Seconds()))
	to := newWallet(t)
	ended := make(chan struct{})
	var (
		g  sync.WaitGroup
		mu sync.Mutex // guards f.others
	)
	for i := range fairOthers {
		g.Go(func() {
			tick := time.NewTicker(fairWindow * fairEnvelope / (fairBudget / 10))
			defer tick.Stop()
			for n := 0; ; n++ {
				select {
				case <-ended:
					return
				case <-tick.C:
				}
				began := time.Now()
				a, err := r.callFrom(fmt.Sprintf("198.51.100.%d", i+1), http.MethodPost, "/api/v1/messages", envelope(fairEnvelope, fmt.Sprint(i, "-", n), to))
				if err != nil || a.Status != http.StatusOK {
					t.Errorf("source %d, at a tenth of its budget: %d %s, %v", i, a.Status, a.Body, err)
				}
				mu.Lock()
				f.others = append(f.others, time.Since(began))
				mu.Unlock()
			}
		})
	}
	f.flood(t, r, to)
	close(ended)
	g.Wait()
	slices.Sort(f.others)
	return f
}

// flood deposits without a pause, from one source. Between two refusals it gets
// exactly what refills, however fast the machine is.
func (f *fairness) flood(t testing.TB, r *relay, to wallet) {
	t.Helper()
	packed := envelope(fairEnvelope, "flood", to)
	refilled := func(in time.Duration) float64 { return fairBudget * in.Seconds() / fairWindow.Seconds() }
	var first time.Time // when the first refusal came
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		began := time.Now()
		a, err := r.callFrom("203.0.113.1", http.MethodPost, "/api/v1/messages", packed)
		if err != nil {
			t.Errorf("the flood: %v\n%s", err, r.log)
			return
		}
		refused := a.Status == http.StatusTooManyRequests
		switch {
		case refused && first.IsZero():
			first = time.Now()
			f.slack = refilled(first.Sub(began))
		case refused:
			f.refused++
			if since := time.Since(first); since >= fairWindows*fairWindow {
				f.budget = refilled(since)
				f.slack += refilled(time.Since(began))
				return
			}
		case !first.IsZero():
			f.kept += fairEnvelope
		}
	}
	t.Error("the flood was not refused within a minute")
}

func TestAFloodGetsItsOwnBudgetAndNoMore(t *testing.T) {
	t.Parallel()
	f := measureFairness(t)
	if t.Failed() {
		return
	}
	if off := math.Abs(float64(f.kept) - f.budget); off > 0.05*f.budget+f.slack {
		t.Errorf("the relay kept %d bytes of the flood while %.0f refilled, want the same to within 5 %% and %.0f bytes", f.kept, f.budget, f.slack)
	}
	t.Logf("flood: %d bytes kept of a budget of %.0f, %d deposits refused; others: %d deposits, p50 %v, p99 %v",
		f.kept, f.budget, f.refused, len(f.others), f.others[len(f.others)/2], f.p99())
}

// Three IPv6 networks spend all that the relay allows them. An owner who makes few requests still
// gets every one of them answered. The budgets are a tenth of the defaults, and hardly refill.
func TestAnOwnerRemovesMailDuringAFlood(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	address(t, n.relay, "203.0.113.1/24")
	address(t, n.relay, "2001:db8::1/32")
	address(t, n.clients, "203.0.113.7/24")
	r := newRelay(t, "ARCHON_BIND_ADDRESS=::", "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=30",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL=300", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	r.Run = slices.Concat([]string{"ip", "netns", "exec", n.relay}, r.Run)
	port := r.URL[strings.LastIndex(r.URL, ":"):]
	r.URL, r.client = "http://203.0.113.1"+port, n.client("203.0.113.7")
	r.start(t)

	var flooders []relay // the relay as each of them sees it
	for i := range 12 {
		from := fmt.Sprintf("2001:db8:%x:%x::1", 1+i%3, i/3)
		address(t, n.clients, from+"/32")
		client := n.client(from)
		client.Transport.(*http.Transport).DisableKeepAlives = false
		flooders = append(flooders, relay{URL: "http://[2001:db8::1]" + port, client: client})
	}
	flood := func() (served int) { // one request from each
		t.Helper()
		for i := range flooders {
			a, err := flooders[i].call(http.MethodGet, "/api/v1/didcomm-endpoint", "", nil)
			if err != nil {
				t.Fatalf("the flood: %v\n%s", err, r.log)
			}
			if a.Status == http.StatusOK {
				served++
			}
		}
		return served
	}
	total := 0
	for served := flood(); served > 0; served = flood() {
		total += served
	}
	t.Logf("the flood was served %d requests of 300", total)

	w := newWallet(t)
	for i := range 10 {
		id := mustDeposit(t, r, envelope(700, fmt.Sprint(i), w))
		flood()
		if removed, err := r.remove(w, id); err != nil || removed != 1 {
			t.Errorf("removal %d: %d, %v; want 1", i, removed, err)
		}
	}
}

func BenchmarkFairness(b *testing.B) {
	for b.Loop() {
		f := measureFairness(b)
		b.ReportMetric(float64(f.kept)/f.budget, "of-budget")
		b.ReportMetric(float64(f.refused), "refused")
		b.ReportMetric(float64(f.p99().Microseconds())/1000, "others-p99-ms")
	}
}
