//go:build slow

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const floodWave = time.Second

// TestFloodOfRequestsLeavesMemoryBounded sends waves of each kind of request that
// costs a relay memory, over some hundred connections. The relay stays below its
// memory limit, keeps answering a client that behaves well, and its totals are
// right in the end.
func TestFloodOfRequestsLeavesMemoryBounded(t *testing.T) {
	for _, budgets := range sized([]string{"on"}, []string{"on", "off"}) {
		t.Run("budgets "+budgets, func(t *testing.T) {
			f := newFlood(t, budgets)
			reader := f.watch(t)
			for _, wave := range f.waves(t) {
				f.run(t, wave)
			}
			reader.report(t)
			f.relay.stop(t)
			checkRecount(t, f.relay)
		})
	}
}

// flood is a relay that many sources attack. A proxy that the relay trusts plays
// them.
type flood struct {
	relay            *relay
	sources          atomic.Int64
	served, refused  atomic.Int64 // answers: 200, and 429 or 503
	rejected, broken atomic.Int64 // answers of another kind, and connections without one
}

func newFlood(t testing.TB, budgets string) *flood {
	t.Helper()
	r := newRelay(t, "HOLDMAIL_RATE_LIMIT="+budgets, "HOLDMAIL_TRUSTED_PROXIES=127.0.0.0/8", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=67108864",
		"ARCHON_DIDCOMM_MAX_CHALLENGES=30000") // a limit that only all sources together can reach
	r.Run = []string{binary} // without the race detector, which needs memory too
	r.start(t)
	return &flood{relay: r}
}

// wave is one kind of attack. Each of its connections sends a request, completely
// or in part, and then makes room for the next.
type wave struct {
	name    string
	conns   int
	request func(from string) []byte // the whole request
	hold    int                      // bytes at the end that are never sent
}

func (f *flood) waves(t testing.TB) []wave {
	largest := envelope(floodUpload, "flood", newWallet(t))
	form3 := []byte(strings.Replace(string(largest[:floodUpload-1]), `{"protected"`, `{ "protected"`, 1))
	many := make([]wallet, 1000)
	for i := range many {
		many[i] = newWallet(t)
	}
	toMany := envelope(200<<10, "many", many...)
	post := func(kind string, body []byte, more ...string) func(string) []byte {
		return func(from string) []byte { return forwarded("POST", "/api/v1/messages", from, kind, body, more...) }
	}
	get := func(from string) []byte { return forwarded("GET", "/api/v1/challenge", from, "", nil) }
	bomb := gzipped(bytes.Repeat([]byte(" "), 1<<30/8))
	fits := gzipped(largest)
	deep := []byte(strings.Repeat(`{"a":[`, floodUpload/8))
	wide := []byte(`{"a":[` + strings.Repeat(`{},`, floodUpload/4) + `{}]}`)
	escaped := []byte(`{"message":"` + strings.Repeat(`\u0061`, floodUpload/8) + `"}`)
	header := []byte(`{"ciphertext":"A","recipients":[{"header":{"kid":"did:x:y"}}],"protected":"` + strings.Repeat("e30A", floodUpload/4-100) + `"}`)
	claims := []byte(`{"did":"did:x:y","challenge":"c","signature":"s","ids":[` + strings.Repeat(`"123456789012345678901234567890123456",`, 40_000) + `""]}`)
	return []wave{
		{"envelopes of the largest size", 500, post(packedType, largest), 0},
		{"envelopes without their end", 120, post(packedType, largest), 1000},
		{"spaced envelopes", 200, post("application/json", form3), 0},
		{"bodies that stand still", 500, post(packedType, largest), floodUpload - 2000},
		{"headers that stand still", 500, get, 2},
		{"challenges", 100, get, 0},
		{"many recipients", 50, post(packedType, toMany), 0},
		{"gzip bombs", 200, post(packedType, bomb, "Content-Encoding: gzip"), 0},
		{"gzip that fits", 200, post(packedType, fits, "Content-Encoding: gzip"), 0},
		{"deep JSON", 100, post("application/json", deep), 0},
		{"wide JSON", 100, post("application/json", wide), 0},
		{"escapes", 100, post("application/json", escaped), 0},
		{"huge protected headers", 100, post(packedType, header), 0},
		{"claims of many ids", 100, func(from string) []byte {
			return forwarded("POST", "/api/v1/messages/remove", from, "", claims)
		}, 0},
	}
}

// run sends one wave and checks the relay's memory meanwhile.
func (f *flood) run(t *testing.T, w wave) {
	t.Helper()
	for _, n := range []*atomic.Int64{&f.served, &f.refused, &f.rejected, &f.broken} {
		n.Store(0)
	}
	until := time.Now().Add(floodWave)
	peak := peakDuring(t, f.relay, func() {
		var g sync.WaitGroup
		for range w.conns {
			g.Go(func() {
				for time.Now().Before(until) {
					f.send(w, until)
				}
			})
		}
		g.Wait()
	})
	t.Logf("%-30s peak %5.1f MiB, served %d, refused %d, rejected %d, no answer %d", w.name, mebibytes(peak),
		f.served.Load(), f.refused.Load(), f.rejected.Load(), f.broken.Load())
	if peak > floodMemory {
		t.Errorf("%s: anonymous memory rose to %.1f MiB", w.name, mebibytes(peak))
	}
	select {
	case <-f.relay.exited:
		t.Fatalf("holdmail ended: %v\n%s", f.relay.cmd.ProcessState, f.relay.log)
	default:
	}
}

// send opens a connection from a new source and sends one request of a wave.
func (f *flood) send(w wave, until time.Time) {
	conn, err := net.Dial("tcp", strings.TrimPrefix(f.relay.URL, "http://"))
	if err != nil {
		f.broken.Add(1)
		return
	}
	defer conn.Close()
	if conn.SetDeadline(until) != nil {
		return
	}
	n := f.sources.Add(1)
	whole := w.request(fmt.Sprintf("198.%d.%d.%d", 18+n>>16&1, n>>8&255, n&255))
	go func() { _, _ = conn.Write(whole[:len(whole)-w.hold]) }() // until conn is closed, since a refusal may come first
	status := make([]byte, len("HTTP/1.1 200"))
	_, err = io.ReadFull(conn, status)
	code, _ := strconv.Atoi(string(status[len("HTTP/1.1 "):]))
	switch {
	case err != nil:
		f.broken.Add(1)
	case code == http.StatusOK:
		f.served.Add(1)
	case code == http.StatusTooManyRequests, code == http.StatusServiceUnavailable:
		f.refused.Add(1)
	default:
		f.rejected.Add(1)
	}
}

// reader is a client that behaves well: it polls twice a second.
type reader struct {
	took    []time.Duration
	refused int
	failed  []error
	stop    func()
}

// watch starts a reader that asks for /health, a challenge and its mail until
// report is called.
func (f *flood) watch(t testing.TB) *reader {
	owner, packed := newWallet(t), ""
	packed = string(envelope(1<<10, "honest", owner))
	mustDeposit(t, f.relay, []byte(packed))
	r, done, stopped := &reader{}, make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(500 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			begun := time.Now()
			err := f.relay.fetchHonestly(owner, packed)
			r.took = append(r.took, time.Since(begun))
			if no := (*refusal)(nil); errors.As(err, &no) {
				r.refused++
			} else if err != nil {
				r.failed = append(r.failed, err)
			}
		}
	}()
	r.stop = sync.OnceFunc(func() { close(done); <-stopped })
	t.Cleanup(r.stop)
	return r
}

// fetchHonestly asks for /health and fetches the mail of owner, which must be the
// one envelope packed.
func (r *relay) fetchHonestly(owner wallet, packed string) error {
	a, err := r.callFrom(honest, http.MethodGet, "/health", nil)
	switch {
	case err == nil && a.Status == http.StatusServiceUnavailable && !strings.Contains(string(a.Body), "ready"):
		return &refusal{Status: a.Status, Message: string(a.Body)} // there was no memory to ask for the state
	case err != nil || a.Status != http.StatusOK:
		return fmt.Errorf("/health: %d %s, %v", a.Status, a.Body, err)
	}
	a, err = r.callFrom(honest, http.MethodGet, "/api/v1/challenge", nil)
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return &refusal{Status: a.Status, Message: string(a.Body)}
	}
	challenge, err := textOf(a.Body, "challenge")
	if err != nil {
		return err
	}
	a, err = r.callFrom(honest, http.MethodPost, "/api/v1/messages/fetch", owner.proof(challenge))
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return &refusal{Status: a.Status, Message: string(a.Body)}
	}
	if !strings.Contains(string(a.Body), strconv.Quote(packed)) {
		return fmt.Errorf("the mail is %.200s", a.Body)
	}
	return nil
}

// report ends the reader. Every call must have been answered, and at most a quarter
// of them refused.
func (r *reader) report(t testing.TB) {
	t.Helper()
	r.stop()
	slices.Sort(r.took)
	t.Logf("the reader: %d loops of health, challenge and fetch, p50 %v, p99 %v, %d refused, %d failed", len(r.took),
		r.took[len(r.took)/2], r.took[len(r.took)*99/100], r.refused, len(r.failed))
	if len(r.failed) > 0 {
		t.Errorf("the reader had no answer: %v", errors.Join(r.failed...))
	}
	if r.refused > len(r.took)/4 {
		t.Errorf("the reader was refused %d times out of %d", r.refused, len(r.took))
	}
}

// The first fetch must still wait when the last one arrives, which a slow board does not achieve.
func TestThousandWaitingFetchesNeedLittleMemory(t *testing.T) {
	const waiters, most = 1000, 40 << 20
	r := waitersRelay(t, "bolt", waiters)
	_, _, idle := r.fillWithWaiters(t, waiters)
	cost := r.anonymous(t) - idle
	t.Logf("they cost %.1f MiB", mebibytes(cost))
	if cost > most {
		t.Errorf("%d waiters cost %.1f MiB, want %.0f at most", waiters, mebibytes(cost), mebibytes(most))
	}
}
