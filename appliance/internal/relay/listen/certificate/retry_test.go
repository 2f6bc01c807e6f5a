package certificate

import (
	"context"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/acme"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

const day = 24 * time.Hour

var (
	errInvalid   = errors.New("the challenge has failed")
	errUnreached = fmt.Errorf("%w: %w", errRegistering, &url.Error{Err: errors.New("no route")})
	errLimited   = &acme.Error{StatusCode: 429, Detail: "too many", Header: http.Header{"Retry-After": {"7200"}}}
)

// refuser is an ACME server at which every order fails.
type refuser struct {
	folder string
	err    error // nil makes orders hang

	mu     sync.Mutex // guards orders
	orders []time.Time
}

func (r *refuser) start(t testing.TB, setup string) (a *ACME, stop func()) {
	a = OpenACME(ACMEOptions{Domains: []string{domain}, Folder: r.folder, Setup: setup, Log: slog.New(slog.DiscardHandler)})
	a.order = func(ctx context.Context, _, _ string) ([]byte, error) {
		r.mu.Lock()
		r.orders = append(r.orders, time.Now())
		r.mu.Unlock()
		if r.err == nil {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return nil, r.err
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { a.Run(ctx); close(done) }()
	synctest.Wait()
	return a, func() { cancel(); <-done }
}

// within returns the number of orders in the last period.
func (r *refuser) within(period time.Duration) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, at := range r.orders {
		if time.Since(at) < period {
			n++
		}
	}
	return n
}

func TestFailuresBackOff(t *testing.T) {
	for err, want := range map[error]int{errInvalid: 3, errLimited: 3, errUnreached: 3 * 24} {
		synctest.Test(t, func(t *testing.T) {
			r := &refuser{folder: t.TempDir(), err: err}
			_, stop := r.start(t, "")
			defer stop()
			advance(5 * day)
			if got := r.within(3 * day); got != want {
				t.Errorf("%v: %d orders in the last three of five days, want %d", err, got, want)
			}
		})
	}
}

func TestWhatMakesAnEarlyOrder(t *testing.T) {
	for _, tt := range []struct {
		name                           string
		err                            error
		restarts, otherSetup, onDemand int // orders until then
	}{
		{"a failed challenge", errInvalid, 1, 2, 3},
		{"a rate limit", errLimited, 1, 1, 1},
		{"no network", errUnreached, 10, 11, 12},
		{"a crash in each order", nil, maxUnfinished, maxUnfinished + 1, maxUnfinished + 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &refuser{folder: t.TempDir(), err: tt.err}
			for range 10 {
				_, stop := r.start(t, "port 1")
				advance(time.Second)
				stop()
			}
			restarts := r.within(day)
			a, stop := r.start(t, "port 2")
			defer stop()
			otherSetup := r.within(day)
			a.TryNow()
			synctest.Wait()
			if onDemand := r.within(day); restarts != tt.restarts || otherSetup != tt.otherSetup || onDemand != tt.onDemand {
				t.Errorf("got %d, %d and %d orders, want %+v", restarts, otherSetup, onDemand, tt)
			}
		})
	}
}

func TestTheServersWaitOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := &refuser{folder: t.TempDir(), err: errLimited}, time.Now()
		_, stop := r.start(t, "")
		stop()
		advance(time.Hour)
		a, stop := r.start(t, "")
		defer stop()
		if f, _ := a.Failure(domain); !f.Limited || !f.Time.Equal(began) || !f.NextTry.Equal(began.Add(2*time.Hour)) || !strings.Contains(f.Cause, "too many") {
			t.Errorf("the failure is %+v", f)
		}
		advance(time.Hour)
		if r.within(day) != 2 || r.within(time.Second) != 1 {
			t.Errorf("orders at %v, want the second after two hours", r.orders)
		}
	})
}

func TestOrdersGetMoreFrequentBeforeACertificateExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &refuser{folder: t.TempDir(), err: errInvalid}
		if err := folder(r.folder).storePair(domain, newPair(t, domain, time.Now(), 6*day)); err != nil {
			t.Fatal(err)
		}
		_, stop := r.start(t, "")
		defer stop()
		advance(6 * day)
		if last, all := r.within(time.Hour), r.within(6*day); last < 2 || last > 5 || all > 30 {
			t.Errorf("%d orders, %d of them in the last hour; want at most 30, and 2 to 5", all, last)
		}
	})
}

func TestARateLimitEndsTheOrderAtOnce(t *testing.T) {
	var orders atomic.Int32
	server := porttest.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Replay-Nonce", "n")
		w.Header().Set("Location", "https://"+r.Host+"/account/1")
		switch r.URL.Path {
		case "/account":
			w.WriteHeader(http.StatusCreated)
		case "/order":
			orders.Add(1)
			w.Header().Set("Date", "Mon, 04 May 2026 15:00:00 GMT")
			w.Header().Set("Retry-After", "Mon, 04 May 2026 15:12:00 GMT")
			w.WriteHeader(http.StatusTooManyRequests)
		}
		fmt.Fprintf(w, `{"newNonce":"https://%[1]s/nonce","newAccount":"https://%[1]s/account","newOrder":"https://%[1]s/order"}`, r.Host)
	}))
	server.StartTLS()
	ca := x509.NewCertPool()
	ca.AddCert(server.Certificate())
	a := OpenACME(ACMEOptions{Domains: []string{domain}, Folder: t.TempDir(), Directory: server.URL, CA: ca, HTTP: true, Log: slog.New(slog.DiscardHandler)})
	if delay := a.renewIfDue(t.Context(), domain); delay != 12*time.Minute || orders.Load() != 1 {
		t.Errorf("%d orders, and the next in %v; want one, and 12 minutes", orders.Load(), delay)
	}
	server.Close()
	if _, err := a.order(t.Context(), domain, ""); !isUnreached(err) {
		t.Errorf("without a server: %v, want an order that did not reach it", err)
	}
}

func TestPEMFilesAreReadAsEditorsSaveThem(t *testing.T) {
	clean := string(newPair(t, domain, time.Now(), lifetime))
	wide := []byte{0xff, 0xfe}
	for _, c := range clean {
		wide = binary.LittleEndian.AppendUint16(wide, uint16(c))
	}
	certificateFirst := clean[strings.Index(clean, "-----BEGIN CERT"):] + clean
	for name, text := range map[string]string{
		"a mark": "\ufeff" + clean, "a mark before the certificate": "\ufeff" + certificateFirst, "UTF-16": string(wide),
		"CR": strings.ReplaceAll(clean, "\n", "\r"), "no final newline": strings.TrimSpace(clean),
		"indented": "  " + strings.ReplaceAll(clean, "\n", " \n  "), "joined without a newline": strings.Replace(clean, "-\n-", "--", 1),
	} {
		file := filepath.Join(t.TempDir(), "pair.pem")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, errPair := OpenFiles(file, file, slog.New(slog.DiscardHandler))
		if _, errCA := Authorities(file); errPair != nil || errCA != nil {
			t.Errorf("%s: %v, %v", name, errPair, errCA)
		}
	}
}
