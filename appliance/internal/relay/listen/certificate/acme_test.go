package certificate

import (
	"context"
	"crypto"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	domain   = "mail.example"
	lifetime = 90 * 24 * time.Hour
)

// machine runs an ACME. Its clock may be wrong.
type machine struct {
	folder string
	offset atomic.Int64 // of its clock from the true time, in nanoseconds
	down   atomic.Bool  // whether all orders fail
	orders atomic.Int32 // number of orders so far
}

// start starts an ACME in a synctest bubble. The clock of the ACME server is correct.
func (m *machine) start(t testing.TB) (a *ACME, stop func()) {
	t.Helper()
	a = OpenACME(ACMEOptions{Domains: []string{domain}, Folder: m.folder, Log: slog.New(slog.DiscardHandler)})
	a.wallClock = func() time.Time { return time.Now().Add(time.Duration(m.offset.Load())) }
	a.order = func(context.Context, string, string) ([]byte, error) {
		m.orders.Add(1)
		if m.down.Load() {
			return nil, errors.New("connection refused")
		}
		return newPair(t, domain, time.Now(), lifetime), nil
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { a.Run(ctx); close(done) }()
	synctest.Wait()
	return a, func() { cancel(); <-done }
}

// advance moves the time of the synctest bubble forward.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestACertificateIsOrderedStoredAndRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{folder: filepath.Join(t.TempDir(), "acme")}
		a, stop := m.start(t)
		first := serial(t, a.Certificate, domain)
		stop()
		if m.orders.Load() != 1 {
			t.Fatalf("%d orders, want 1", m.orders.Load())
		}
		m.down.Store(true)
		a, stop = m.start(t)
		defer stop()
		if got := serial(t, a.Certificate, domain); got != first || m.orders.Load() != 1 {
			t.Errorf("after a restart: certificate %s after %d orders, want the stored %s", got, m.orders.Load(), first)
		}
		advance(lifetime*2/3 - time.Minute)
		if got := serial(t, a.Certificate, domain); got != first || m.orders.Load() != 1 {
			t.Errorf("a minute before the renewal: certificate %s after %d orders", got, m.orders.Load())
		}
		advance(24 * time.Hour)
		if got := serial(t, a.Certificate, domain); got != first || m.orders.Load() < 2 {
			t.Errorf("with the server down: certificate %s after %d orders, want the old one and more orders", got, m.orders.Load())
		}
		m.down.Store(false)
		advance(maxRetryDelay)
		if got := serial(t, a.Certificate, domain); got == first {
			t.Error("the certificate was not renewed when the server was available again")
		}
	})
}

func TestACertificateIsServedAndLaterRenewedIfTheClockIsWrong(t *testing.T) {
	for _, tt := range []struct {
		name   string
		offset time.Duration
		down   bool // orders fail, because the certificate of the ACME server seems invalid too
	}{
		{"1970", -30 * 365 * 24 * time.Hour, true},
		{"the time of the power failure", -100 * 24 * time.Hour, true},
		{"far ahead", 30 * 365 * 24 * time.Hour, true},
		{"far ahead, but orders succeed", 30 * 365 * 24 * time.Hour, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &machine{folder: filepath.Join(t.TempDir(), "acme")}
				a, stop := m.start(t)
				first := serial(t, a.Certificate, domain)
				stop()
				advance(lifetime) // the power was off
				m.offset.Store(int64(tt.offset))
				m.down.Store(tt.down)
				a, stop = m.start(t)
				defer stop()
				if got := serial(t, a.Certificate, domain); tt.down && got != first {
					t.Errorf("certificate %s, want the stored %s", got, first)
				}
				advance(6 * time.Hour)
				if m.orders.Load() > 13 { // at most five in an hour while the wait doubles, then one
					t.Errorf("%d orders in six hours with a wrong clock", m.orders.Load())
				}
				m.offset.Store(0)
				m.down.Store(false)
				advance(maxRetryDelay)
				if got := serial(t, a.Certificate, domain); got == first {
					t.Error("the certificate was not renewed when the clock was right again")
				}
				orders := m.orders.Load()
				advance(lifetime / 2)
				if m.orders.Load() != orders {
					t.Errorf("%d more orders while the certificate is valid", m.orders.Load()-orders)
				}
			})
		})
	}
}

func TestTheServerNameSelectsTheCertificate(t *testing.T) {
	dir := folder(t.TempDir())
	texts := map[string][]byte{}
	for _, d := range []string{domain, "other.example"} {
		texts[d] = newPair(t, d, time.Now(), lifetime)
		if err := dir.storePair(d, texts[d]); err != nil {
			t.Fatal(err)
		}
	}
	a := OpenACME(ACMEOptions{Domains: []string{domain, "other.example"}, Folder: string(dir), Log: slog.New(slog.DiscardHandler)})
	for name, want := range map[string]string{
		domain: domain, "MAIL.example.": domain, "other.example": "other.example",
		"": domain, "unknown.example": domain,
	} {
		if got := serial(t, a.Certificate, name); got != serialOf(t, texts[want]) {
			t.Errorf("%q: certificate %s, want that of %s", name, got, want)
		}
	}
	if _, err := a.Certificate(&tls.ClientHelloInfo{ServerName: domain, SupportedProtos: a.Protocols()}); !errors.Is(err, ErrNone) {
		t.Errorf("a challenge without an order: %v, want ErrNone", err)
	}
}

func TestAnUnusableStoredCertificateIsIgnored(t *testing.T) {
	dir := folder(t.TempDir())
	for name, text := range map[string][]byte{
		"empty": nil, "incomplete": newPair(t, domain, time.Now(), lifetime)[:300], "of another domain": newPair(t, "other.example", time.Now(), lifetime),
	} {
		if err := dir.storePair(domain, text); err != nil {
			t.Fatal(err)
		}
		a := OpenACME(ACMEOptions{Domains: []string{domain}, Folder: string(dir), Log: slog.New(slog.DiscardHandler)})
		if got := serial(t, a.Certificate, domain); got != ErrNone.Error() {
			t.Errorf("%s: certificate %s, want none", name, got)
		}
	}
}

func TestTheFolderIsPrivateAndKeepsTheAccount(t *testing.T) {
	dir := folder(filepath.Join(t.TempDir(), "data", "acme"))
	first, err := dir.account()
	if err != nil {
		t.Fatal(err)
	}
	again, err := dir.account()
	if err != nil || !again.Public().(interface{ Equal(x crypto.PublicKey) bool }).Equal(first.Public()) {
		t.Errorf("the second call returns another account (%v)", err)
	}
	for file, want := range map[string]os.FileMode{"": 0o700, "account.key": 0o600} {
		stat, err := os.Stat(dir.file(file))
		if err != nil || stat.Mode().Perm() != want {
			t.Errorf("%q has mode %v (%v), want %v", file, stat.Mode().Perm(), err, want)
		}
	}
	left, err := os.ReadDir(string(dir))
	if err != nil || len(left) != 1 {
		t.Errorf("the folder contains %v (%v), want only the account", left, err)
	}
}

func TestAnOrderThatHangsDoesNotDelayAnotherDomain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := OpenACME(ACMEOptions{Domains: []string{domain, "gone.example"}, Folder: t.TempDir(), Log: slog.New(slog.DiscardHandler)})
		a.order = func(ctx context.Context, name, _ string) ([]byte, error) {
			if name != domain {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return newPair(t, domain, time.Now(), lifetime), nil
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { a.Run(ctx); close(done) }()
		defer func() { cancel(); <-done }()
		advance(time.Second)
		first := serial(t, a.Certificate, domain)
		a.ReplaceNow()
		advance(time.Second)
		if serial(t, a.Certificate, domain) == first {
			t.Error("the certificate was not replaced while the order of the other domain hung")
		}
	})
}
