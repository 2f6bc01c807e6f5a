package appliance

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The paths at a pushServer, which are secrets.
const (
	alertTopic     = "/alerts-k7Qw2"
	heartbeatTopic = "/beat-p3Zx9"
	ownerTopic     = "/owner-m5Rt8"
)

// pushServer keeps the bodies of requests by their path, as ntfy does.
type pushServer struct {
	*httptest.Server
	refusesOwner atomic.Bool

	mu     sync.Mutex // guards topics
	topics map[string][]string
}

func newPushServer(t testing.TB) *pushServer {
	s := &pushServer{topics: map[string][]string{}}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *pushServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == ownerTopic && s.refusesOwner.Load() {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	text, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.topics[r.URL.Path] = append(s.topics[r.URL.Path], string(text))
}

// take returns what a topic has got since the last call.
func (s *pushServer) take(topic string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer delete(s.topics, topic)
	return s.topics[topic]
}

// unusedAddress returns a free port at a random loopback address. No other test takes it while its server is down.
func unusedAddress(t testing.TB) string {
	t.Helper()
	l := listenAt(t, fmt.Sprintf("127.%d.%d.%d:0", 1+mathrand.N(254), mathrand.N(256), 1+mathrand.N(254)))
	defer l.Close()
	return l.Addr().String()
}

func listenAt(t testing.TB, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// serveAt answers requests at an address until stop is called, or the test ends.
func serveAt(t testing.TB, address string, h http.HandlerFunc) (stop func()) {
	t.Helper()
	s := &httptest.Server{Listener: listenAt(t, address), Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return s.Close
}

// fakeTor is a SOCKS5 proxy that leads every name to one address.
type fakeTor struct {
	address, service string
	unpublished      atomic.Bool // the onion service cannot be found
	stop             func()
}

func (tor *fakeTor) start(t testing.TB) {
	t.Helper()
	l := listenAt(t, tor.address)
	var g sync.WaitGroup
	g.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			g.Go(func() { tor.answer(conn) })
		}
	})
	tor.stop = func() { l.Close(); g.Wait() }
	t.Cleanup(tor.stop)
}

func (tor *fakeTor) answer(conn net.Conn) {
	defer conn.Close()
	// skip reads a head whose last byte is a length, that many bytes, and a tail.
	skip := func(head, tail int) bool {
		b := make([]byte, head)
		_, errHead := io.ReadFull(conn, b)
		_, errRest := io.CopyN(io.Discard, conn, int64(int(b[head-1])+tail))
		return errHead == nil && errRest == nil
	}
	if !skip(2, 0) {
		return
	}
	io.WriteString(conn, "\x05\x00")
	if !skip(5, 2) {
		return
	}
	const bound = "\x00\x01\x00\x00\x00\x00\x00\x00"
	if tor.unpublished.Load() {
		io.WriteString(conn, "\x05\x04"+bound)
		return
	}
	service, err := net.Dial("tcp", tor.service)
	if err != nil {
		return
	}
	io.WriteString(conn, "\x05\x00"+bound)
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { io.Copy(service, conn); service.Close() })
	io.Copy(conn, service)
}

// issued is a certificate with its key.
type issued struct {
	*x509.Certificate
	key ed25519.PrivateKey
}

// issue returns a certificate for an IP address, or else of an authority with that name. The zero value issues a root.
func (by issued) issue(name string, until time.Time) issued {
	public, key, _ := ed25519.GenerateKey(nil) // never fails
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: until, BasicConstraintsValid: true, IsCA: true}
	if ip := net.ParseIP(name); ip != nil {
		c.IPAddresses, c.IsCA = []net.IP{ip}, false
	}
	if by.key == nil {
		by = issued{c, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, by.Certificate, public, by.key)
	if err == nil {
		c, err = x509.ParseCertificate(der)
	}
	if err != nil {
		panic(err)
	}
	return issued{c, key}
}

// publicAuthority returns an intermediate authority whose root this process trusts in place of the machine's roots, which
// can be arranged only once. The first call needs GODEBUG=x509usefallbackroots=1.
var publicAuthority = sync.OnceValue(func() issued {
	until := time.Now().Add(1000 * day)
	root, roots := issued{}.issue("Test Root", until), x509.NewCertPool()
	roots.AddCert(root.Certificate)
	x509.SetFallbackRoots(roots)
	return root.issue("Test Intermediate", until)
})

// serveHTTPS answers requests with a certificate of publicAuthority, and returns its URL.
func serveHTTPS(t testing.TB, h http.HandlerFunc) string {
	s, leaf := httptest.NewUnstartedServer(h), publicAuthority().issue("127.0.0.1", time.Now().Add(day))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Raw, publicAuthority().Raw}, PrivateKey: leaf.key}}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

// installCertificate gives the relay a certificate for the next 90 days of its clock, followed by chain.
func (r *watchedRelay) installCertificate(chain ...issued) {
	r.t.Helper()
	c := &r.config
	c.PublicURL = fmt.Sprintf("https://%s:%d", c.BindAddress, c.Port)
	c.HTTPS.CertFile, c.HTTPS.KeyFile = filepath.Join(r.folder, "cert.pem"), filepath.Join(r.folder, "key.pem")
	leaf := publicAuthority().issue(c.BindAddress, r.clock.Now().Add(90*day))
	var text []byte
	for _, one := range append([]issued{leaf}, chain...) {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: one.Raw})...)
	}
	key, err := x509.MarshalPKCS8PrivateKey(leaf.key)
	r.must(err)
	r.must(os.WriteFile(c.HTTPS.CertFile, text, 0o600))
	r.must(os.WriteFile(c.HTTPS.KeyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}
