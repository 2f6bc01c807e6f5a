package notify_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/notify"
)

// phone records the calls that it gets, and answers with a status.
type phone struct {
	mu     sync.Mutex
	start  time.Time
	status int
	header http.Header
	calls  []time.Duration // since start
	texts  []string
}

func (p *phone) RoundTrip(r *http.Request) (*http.Response, error) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls = append(p.calls, time.Since(p.start))
	p.texts = append(p.texts, r.Method+" "+r.URL.String()+" "+string(text))
	if p.status == 0 {
		return nil, errors.New("off")
	}
	return &http.Response{StatusCode: p.status, Header: p.header, Body: http.NoBody}, nil
}

// notifier returns a running Notifier that calls p for the mailbox ann.
func notifier(t *testing.T, p *phone) *notify.Notifier {
	return notifierFor(t, p, map[string]string{"ann": "https://phone/ann", "bob": "https://phone/bob"}, 0)
}

func notifierFor(t *testing.T, p *phone, urls map[string]string, maxSharedPause time.Duration) *notify.Notifier {
	p.start = time.Now()
	n := notify.New(notify.Options{
		URL:            func(mailbox string) string { return urls[mailbox] },
		MaxSharedPause: maxSharedPause,
		Client:         &http.Client{Transport: p},
		Interval:       time.Minute,
		Log:            slog.New(slog.DiscardHandler),
	})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { n.Run(ctx); close(done) }()
	t.Cleanup(func() { stop(); <-done })
	return n
}

func TestOneCallInAnInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &phone{status: 200}
		n := notifier(t, p)
		for range 100 { // for 100 seconds
			n.MailArrived([]string{"ann", "eve"})
			time.Sleep(time.Second)
		}
		time.Sleep(time.Hour)
		n.MailArrived([]string{"ann"})
		synctest.Wait()
		if want := []time.Duration{0, time.Minute, 3 * time.Minute, time.Hour + 100*time.Second}; !slices.Equal(p.calls, want) {
			t.Errorf("calls after %v, want %v", p.calls, want)
		}
		if p.texts[0] != "POST https://phone/ann You have mail." {
			t.Errorf("the call is %q", p.texts[0])
		}
	})
}

func TestACallThatFailsIsRepeatedTwice(t *testing.T) {
	for _, status := range []int{0, 302, 404, 500} {
		synctest.Test(t, func(t *testing.T) {
			p := &phone{status: status}
			n := notifier(t, p)
			n.MailArrived([]string{"ann"})
			time.Sleep(time.Hour)
			synctest.Wait()
			if want := []time.Duration{0, time.Minute, 2 * time.Minute}; !slices.Equal(p.calls, want) {
				t.Errorf("status %d: calls after %v, want %v", status, p.calls, want)
			}
			n.MailArrived([]string{"ann"})
			synctest.Wait()
			if len(p.calls) != 4 {
				t.Errorf("status %d: new mail made %d calls, want one more", status, len(p.calls)-3)
			}
		})
	}
}

func TestMailArrivedDoesNotBlock(t *testing.T) {
	n := notify.New(notify.Options{URL: func(string) string { return "https://phone/" }, Interval: time.Minute}) // Run was not called
	for i := range 5000 {
		n.MailArrived([]string{strings.Repeat("x", i)})
	}
	if n.Text("https://phone/", "code") {
		t.Error("the queue has no bound")
	}
}

// failing fails every call with the same error.
type failing struct{ err error }

func (f failing) RoundTrip(*http.Request) (*http.Response, error) { return nil, f.err }

func TestTheLogDoesNotNameTheHost(t *testing.T) {
	for _, err := range []error{
		&net.DNSError{Err: "no such host", Name: "phone"},
		&tls.CertificateVerificationError{Err: x509.HostnameError{Certificate: &x509.Certificate{}, Host: "phone"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			n := notify.New(notify.Options{
				URL:    func(string) string { return "https://phone/ann" },
				Client: &http.Client{Transport: failing{err}},
				Log:    slog.New(slog.NewTextHandler(&log, nil)),
			})
			ctx, stop := context.WithCancel(t.Context())
			go n.Run(ctx)
			n.Text("https://phone/ann", "hello")
			synctest.Wait()
			stop()
			synctest.Wait()
			if !strings.Contains(log.String(), "dropped") || strings.Contains(log.String(), "phone") {
				t.Errorf("the log is %q", &log)
			}
		})
	}
}
