package certificate

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// adviser is an ACME server with renewal information.
type adviser struct {
	folder string

	mu        sync.Mutex // guards the rest
	window    window
	wait      time.Duration
	askErr    error
	orderErr  error
	questions int
	orders    []time.Time
}

// newAdviser returns a server whose client has a fresh certificate.
func newAdviser(t testing.TB, w window) *adviser {
	s := &adviser{folder: t.TempDir(), window: w}
	if err := folder(s.folder).storePair(domain, newPair(t, domain, time.Now(), lifetime)); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *adviser) start(t testing.TB) (a *ACME, stop func()) {
	a = OpenACME(ACMEOptions{Domains: []string{domain}, Folder: s.folder, Log: slog.New(slog.DiscardHandler)})
	a.ask = func(context.Context, *x509.Certificate) (renewalInfo, time.Duration, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.questions++
		return renewalInfo{Window: s.window}, s.wait, s.askErr
	}
	a.order = func(context.Context, string, string) ([]byte, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.orders = append(s.orders, time.Now())
		return newPair(t, domain, time.Now(), lifetime), s.orderErr
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { a.Run(ctx); close(done) }()
	synctest.Wait()
	return a, func() { cancel(); <-done }
}

func (s *adviser) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *adviser) wantOrders(t testing.TB, when string, want int) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.orders) != want {
		t.Fatalf("%s: orders at %v, want %d", when, s.orders, want)
	}
}

// days returns a window that is counted from now.
func days(start, end time.Duration) window {
	return window{time.Now().Add(start * day), time.Now().Add(end * day)}
}

func TestRenewalFollowsTheWindowButIsNeverLater(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		start, end, from, to time.Duration // days
		err                  error
	}{
		{"past", -2, -1, 55, 55, nil},
		{"early", 56, 58, 56, 58, nil},
		{"around the usual time", 59, 80, 59, 60, nil},
		{"late", 80, 85, 60, 60, nil},
		{"not offered", -2, -1, 60, 60, errNotOffered},
		{"an error", -2, -1, 60, 60, errTemporary},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := newAdviser(t, days(tt.start, tt.end)), time.Now()
			s.askErr = tt.err
			advance(55 * day)
			_, stop := s.start(t)
			advance((tt.to - 55) * day)
			stop()
			if len(s.orders) == 0 || s.orders[0].Sub(began) < tt.from*day {
				t.Errorf("%s: orders at %v, want the first on day %d to %d", tt.name, s.orders, tt.from, tt.to)
			}
		})
	}
}

func TestTheServerIsAskedAsOftenAsItSaysWithinBounds(t *testing.T) {
	for _, tt := range []struct {
		wait time.Duration
		err  error
		want int // in two days, with the one at the start
	}{
		{time.Hour, nil, 49}, {0, nil, 9}, {time.Second, nil, 2881}, {365 * day, nil, 3},
		{0, errNotOffered, 3}, {time.Second, errInvalid, 9}, {0, errTemporary, 16}, {12 * time.Hour, errTemporary, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newAdviser(t, days(50, 52))
			s.wait, s.askErr = tt.wait, tt.err
			_, stop := s.start(t)
			advance(2 * day)
			stop()
			if files, err := os.ReadDir(s.folder); s.questions != tt.want || len(files) != 1 {
				t.Errorf("%+v: %d questions, and the files %v (%v); want only the certificate", tt, s.questions, files, err)
			}
		})
	}
}

func TestAServerThatAlwaysSaysNowCausesNoLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAdviser(t, days(-2, -1))
		for range 7 * 24 {
			a, stop := s.start(t)
			a.TryNow()
			advance(time.Hour)
			stop()
		}
		s.wantOrders(t, "in a week of restarts", 5)
	})
}

func TestAnEarlyOrderObeysTheRateLimitAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAdviser(t, days(-2, -1))
		s.orderErr = errLimited
		_, stop := s.start(t)
		stop()
		s.askErr, s.orderErr = errTemporary, nil
		a, stop := s.start(t)
		defer stop()
		a.ReplaceNow()
		advance(2*time.Hour - time.Second)
		s.wantOrders(t, "during the limit", 1)
		advance(day)
		s.wantOrders(t, "after the limit", 2)
	})
}

func TestOnlyForceOrTheServerReplacesAFreshCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newAdviser(t, days(50, 52))
		a, stop := s.start(t)
		defer stop()
		advance(time.Second)
		a.TryNow()
		synctest.Wait()
		if r := a.Renewal(domain); !r.Asked.Equal(time.Now()) || r.Due {
			t.Errorf("after TryNow: %+v, want a question and no order", r)
		}
		s.wantOrders(t, "after TryNow", 0)
		a.ReplaceNow()
		advance(time.Hour)
		s.wantOrders(t, "after ReplaceNow", 1)
		s.change(func() { s.window = days(-2, -1) })
		a.TryNow()
		synctest.Wait()
		s.wantOrders(t, "after a revocation", 2)
	})
}

func TestRenewalInformationIsChecked(t *testing.T) {
	// The example of RFC 9773, section 4.1.
	const id = "aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE"
	leaf := &x509.Certificate{SerialNumber: big.NewInt(0x87654321), AuthorityKeyId: []byte("\x69\x88\x5b\x6b\x87\x46\x40\x41\xe1\xb3\x7b\x84\x7b\xa0\xae\x2c\xde\x01\xc8\xd4")}
	const valid = `{"suggestedWindow":{"start":"2021-01-03T00:00:00Z","end":"2021-01-07T00:00:00Z"}}`
	for _, tt := range []struct {
		status     int
		body, want string
	}{
		{200, valid, "<nil>"},
		{200, strings.Replace(valid, "07T", "03T", 1), "not valid"},
		{200, `{"suggestedWindow":{"end":"2021-01-07T00:00:00Z"}}`, "not valid"},
		{200, "<html>", "reading"},
		{200, strings.Repeat(" ", maxAnswerSize) + valid, "reading"},
		{404, valid, "status 404"},
		{503, valid, errTemporary.Error()},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("GET /dir", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"renewalInfo":"http://%s/info/"}`, r.Host)
		})
		mux.HandleFunc("GET /plain", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
		mux.HandleFunc("GET /info/"+id, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(tt.status)
			fmt.Fprint(w, tt.body)
		})
		server := httptest.NewServer(mux)
		o := orderer{Directory: server.URL + "/dir", transport: newTransport(nil)}
		if _, wait, err := o.renewalInfo(t.Context(), leaf); wait != time.Hour || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%d %.80q: %v and %v, want an hour and %q", tt.status, tt.body, wait, err, tt.want)
		}
		o.Directory = server.URL + "/plain"
		if _, _, err := o.renewalInfo(t.Context(), leaf); !errors.Is(err, errNotOffered) {
			t.Errorf("a directory without it: %v, want %v", err, errNotOffered)
		}
		server.Close()
	}
}
