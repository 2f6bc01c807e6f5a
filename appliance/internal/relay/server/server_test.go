package server

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// patience is how long a test waits for something that should happen soon, on a busy machine too.
const patience = 5 * time.Minute

// testConfig returns the default settings, with a temporary data folder and a free local port.
func testConfig(t testing.TB) config.Config {
	t.Helper()
	c, _, err := config.Load(config.Flags{}, []string{"HOLDMAIL_DATA=" + filepath.Join(t.TempDir(), "data"), "ARCHON_BIND_ADDRESS=127.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	c.Port = 0
	return c
}

// memoryConfig returns testConfig with the memory engine.
func memoryConfig(t testing.TB) config.Config {
	t.Helper()
	c := testConfig(t)
	c.Engine = "memory"
	return c
}

// start starts a relay, and changes it before it serves. stop ends the relay and closes it.
func start(t testing.TB, c config.Config, changes ...func(*Appliance)) (url string, stop func()) {
	t.Helper()
	a, err := New(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range changes {
		change(a)
	}
	return serve(t, a)
}

// serve is like start, for a relay that is open.
func serve(t testing.TB, a *Appliance) (url string, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- a.Serve(ctx) }()
	return "http://" + a.Addr().String(), func() {
		t.Helper()
		cancel()
		if err := <-served; err != nil {
			t.Errorf("Serve = %v, want nil", err)
		}
		if err := a.Close(); err != nil {
			t.Errorf("Close = %v, want nil", err)
		}
		http.DefaultClient.CloseIdleConnections() // the next relay may get the same port
	}
}

func TestARelayOnEachEngineHoldsMail(t *testing.T) {
	for _, engine := range testedEngines() {
		t.Run(engine, func(t *testing.T) {
			c := testConfig(t)
			if c.Engine = engine; engine == "redis" {
				server := redistest.New(t)
				server.Start(t)
				c.RedisURL = server.URL
			}
			url, stop := start(t, c)
			defer stop()
			for _, base := range []string{url, url + "/didcomm"} {
				relay, err := client.New(base)
				if err != nil {
					t.Fatal(err)
				}
				if err := relay.Selftest(t.Context(), client.SelftestOptions{}, func(client.Step) {}); err != nil {
					t.Errorf("%s: %v", base, err)
				}
			}
		})
	}
}

func TestARunningRequestFinishesAfterAStop(t *testing.T) {
	running, finish := make(chan bool, 1), make(chan bool)
	url, stop := start(t, testConfig(t), func(a *Appliance) {
		a.shutdownTimeout = patience
		a.handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			running <- true
			<-finish
			io.WriteString(w, "the whole answer")
		})
	})
	answer := make(chan string, 1)
	go func() { answer <- body(http.Get(url)) }()
	<-running
	stopped := make(chan bool)
	go func() { stop(); close(stopped) }()
	waitUntil(t, "the relay accepts no connection", func() bool {
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	close(finish)
	if got := <-answer; got != "the whole answer" {
		t.Errorf("the running request got %q, want the whole answer", got)
	}
	<-stopped
}

func TestAStopEndsARequestThatDoesNotFinish(t *testing.T) {
	running := make(chan bool, 1)
	url, stop := start(t, testConfig(t), func(a *Appliance) {
		a.shutdownTimeout = 10 * time.Millisecond
		a.handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			running <- true
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		})
	})
	answer := make(chan string, 1)
	go func() { answer <- body(http.Get(url)) }()
	<-running
	stop()
	if got := <-answer; !strings.HasPrefix(got, "error: ") {
		t.Errorf("the request got %q, want an error", got)
	}
}

func TestAFailedStartNamesTheCauseAndLeavesNothingOpen(t *testing.T) {
	c := testConfig(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	portInUse := c
	portInUse.Port = uint16(l.Addr().(*net.TCPAddr).Port)
	if _, err := New(t.Context(), portInUse, slog.New(slog.DiscardHandler)); err == nil || !strings.HasSuffix(err.Error(), "bind: address already in use") {
		t.Errorf("New with a port in use = %v", err)
	}
	_, stop := start(t, c) // works only if the failed start closed the store
	defer stop()
	if _, err := New(t.Context(), c, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "already in use") {
		t.Errorf("New with a store in use = %v", err)
	}
}

// body returns the body of an answer, or the error as text.
func body(answer *http.Response, err error) string {
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		return fmt.Sprint("error: ", err)
	}
	return string(b)
}

// waitUntil waits until the condition holds, for events that a test can only poll for.
func waitUntil(t testing.TB, what string, condition func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-tick.C {
		if condition() {
			return
		}
	}
	t.Fatalf("still waiting after %v until %s", patience, what)
}

// addCertificate adds a self-signed certificate for 127.0.0.1 and some domains to the settings. It returns a pool that
// trusts the certificate.
func addCertificate(t testing.TB, c *config.Config, domains ...string) *x509.CertPool {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: domains,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	chain, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	c.HTTPS.CertFile, c.HTTPS.KeyFile = filepath.Join(dir, "chain"), filepath.Join(dir, "key")
	for file, block := range map[string]*pem.Block{
		c.HTTPS.CertFile: {Type: "CERTIFICATE", Bytes: chain}, c.HTTPS.KeyFile: {Type: "PRIVATE KEY", Bytes: secret},
	} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	leaf, err := x509.ParseCertificate(chain)
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AddCert(leaf)
	return trusted
}

func TestTLSVersionsAndProtocols(t *testing.T) {
	c := testConfig(t)
	trusted := addCertificate(t, &c)
	url, stop := start(t, c)
	defer stop()
	address := strings.TrimPrefix(url, "http://")
	for _, tt := range []struct {
		name    string
		version uint16
		offers  []string
		want    string // the protocol of the answer; "" if the handshake fails
	}{
		{"TLS 1.3", tls.VersionTLS13, []string{"h2", "http/1.1"}, "HTTP/2.0"},
		{"TLS 1.2", tls.VersionTLS12, []string{"h2", "http/1.1"}, "HTTP/2.0"},
		{"TLS 1.3, HTTP/1", tls.VersionTLS13, []string{"http/1.1"}, "HTTP/1.1"},
		{"TLS 1.1", tls.VersionTLS11, []string{"http/1.1"}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			transport := &http.Transport{
				TLSClientConfig:   &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS10, MaxVersion: tt.version, NextProtos: tt.offers},
				ForceAttemptHTTP2: tt.offers[0] == "h2",
			}
			defer transport.CloseIdleConnections()
			got := ""
			answer, err := (&http.Client{Transport: transport}).Get("https://" + address + "/health")
			if err == nil {
				answer.Body.Close()
				got = answer.Proto
			}
			if got != tt.want {
				t.Errorf("answer by %q (%v), want %q", got, err, tt.want)
			}
		})
	}
	if got := body(http.Get(url + "/health")); !strings.Contains(got, "HTTPS server") {
		t.Errorf("plain HTTP on a port with TLS got %q, want a text that names HTTPS", got)
	}
}

func TestAnHTTP2ConnectionHasAtMostTheAllowedNumberOfRequests(t *testing.T) {
	limit := connlimit.HTTP2Limits().MaxConcurrentStreams
	var mu sync.Mutex // guards running and peak
	running, peak := 0, 0
	full := make(chan struct{})
	reachLimit := sync.OnceFunc(func() { close(full) })
	c := testConfig(t)
	trusted := addCertificate(t, &c)
	url, stop := start(t, c, func(a *Appliance) {
		a.handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			mu.Lock()
			running++
			peak = max(peak, running)
			if running == limit {
				reachLimit()
			}
			mu.Unlock()
			<-full
			mu.Lock()
			running--
			mu.Unlock()
		})
	})
	defer stop()
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: trusted}, ForceAttemptHTTP2: true, MaxConnsPerHost: 1,
	}}
	defer client.CloseIdleConnections()
	var g sync.WaitGroup
	for range 2 * limit {
		g.Go(func() {
			if got := body(client.Get(strings.Replace(url, "http:", "https:", 1))); got != "" {
				t.Errorf("a request got %q, want an empty answer", got)
			}
		})
	}
	g.Wait()
	if peak > limit {
		t.Errorf("%d requests at the same time, want at most %d", peak, limit)
	}
}

func TestAnInvalidCertificatePreventsTheStart(t *testing.T) {
	c := testConfig(t)
	addCertificate(t, &c)
	good := c.HTTPS
	for _, h := range []config.HTTPS{
		{CertFile: good.CertFile, KeyFile: filepath.Join(t.TempDir(), "missing")},
		{CertFile: good.CertFile, KeyFile: good.CertFile},
		{Domains: []string{"mail.example"}, AcceptTerms: true, CAFile: good.KeyFile},
	} {
		c.HTTPS = h
		if a, err := New(t.Context(), c, slog.New(slog.DiscardHandler)); err == nil {
			t.Errorf("New succeeds with %+v, want an error", h)
			a.Close()
		}
	}
}
