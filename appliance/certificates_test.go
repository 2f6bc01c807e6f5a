package appliance

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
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

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/ingress/connlimit"
)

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
