package server

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

const day = 24 * time.Hour

// watchedRelay is a relay with a listed owner, a home computer, an alert URL and a heartbeat URL. The test moves its
// clock, and makes the rounds of its watcher.
type watchedRelay struct {
	t      *testing.T
	config config.Config // the settings for the next start
	folder string
	clock  *clock.Fake
	push   *pushServer
	owner  *identity.Identity
	home   webhookRelay

	// These are set by start.
	*Appliance
	wallet *client.Client
	stop   func()
}

// newWatchedRelay returns a relay that has yet to be started.
func newWatchedRelay(t *testing.T) *watchedRelay {
	t.Helper()
	folder, err := os.MkdirTemp("", "relay") // with the name of a row, t.TempDir is too long for a socket
	r := &watchedRelay{t: t, config: testConfig(t), folder: folder, clock: clock.NewFake(time.Now()), push: newPushServer(t), stop: func() {}}
	r.must(err)
	t.Cleanup(func() { os.RemoveAll(folder) })
	c, at := &r.config, netip.MustParseAddrPort(unusedAddress(t))
	c.BindAddress, c.Port, c.PublicURL = at.Addr().String(), at.Port(), "http://"+at.String()
	c.DataFolder, c.ControlSocket = filepath.Join(folder, "data"), filepath.Join(folder, "control")
	c.StateFolder, c.Mailboxes.File = c.DataFolder, filepath.Join(folder, "owners")
	c.AlertURL, c.HeartbeatURL = r.push.URL+alertTopic, r.push.URL+heartbeatTopic
	c.Page = "127.0.0.1:0"
	c.RateLimit, c.NotifyInterval = false, time.Millisecond // both go by the real time
	r.owner = r.newIdentity()
	r.must(owners.Allow(c.Mailboxes.File, string(r.owner.DID()), r.push.URL+ownerTopic))
	r.home = webhookRelay{t: t, key: newKey(t), url: c.PublicURL, client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	c.Webhook.Setups = []seal.Setup{r.home.key.Setup()}
	return r
}

func (r *watchedRelay) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// start starts the relay, or restarts it, and changes it before it serves.
func (r *watchedRelay) start(changes ...func(*Appliance)) {
	r.t.Helper()
	r.stop()
	a, err := newWithClock(r.t.Context(), r.config, slog.New(slog.DiscardHandler), r.clock)
	r.must(err)
	a.alerts.run, a.problems.Booted = func(context.Context) {}, time.Time{}
	a.nodeTestPause = 10 * time.Millisecond
	if !a.expectsGatekeeper() {
		a.resolvers.gatekeeper.Resolver = noGatekeeper{}
	}
	for _, change := range changes {
		change(a)
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	served := make(chan error, 1)
	go func() { served <- a.Serve(ctx) }()
	r.Appliance, r.stop = a, func() {
		r.stop = func() {}
		cancel()
		if err := errors.Join(<-served, a.Close()); err != nil {
			r.t.Errorf("stopping the relay: %v", err)
		}
	}
	r.t.Cleanup(func() { r.stop() })
	r.wallet, err = client.New(r.home.url)
	r.must(err)
	r.wallet.Audience = r.config.Endpoint()
}

// noGatekeeper stands for the default address of the Gatekeeper, where this machine may run anything.
type noGatekeeper struct{}

func (noGatekeeper) Resolve(context.Context, did.ID) (did.Document, error) {
	return did.Document{}, fmt.Errorf("%w: connection refused", resolve.ErrUnreachable)
}

// watch lets the time d pass with all the rounds that the watcher asks for, and returns its posts.
func (r *watchedRelay) watch(d time.Duration) (posts []string) {
	r.t.Helper()
	for end := r.clock.Now().Add(d); r.clock.Now().Before(end); {
		r.must(r.losses.WarnOwners(r.t.Context()))
		now := r.clock.Now()
		r.clock.Advance(r.alerts.watcher.Round(r.t.Context(), now).Sub(now))
	}
	return r.push.take(alertTopic)
}

// status returns the figures as holdmail status gets them.
func (r *watchedRelay) status() status.Snapshot {
	r.t.Helper()
	s, err := control.Status(r.t.Context(), r.config.ControlSocket)
	r.must(err)
	return s
}

// doctor returns what holdmail doctor finds wrong.
func (r *watchedRelay) doctor() []doctor.Finding {
	r.t.Helper()
	s := r.status()
	return slices.DeleteFunc(append(relaydoctor.Check(s), relaydoctor.Address(r.t.Context(), s)...), func(f doctor.Finding) bool { return !f.Wrong() })
}

// dismiss does what holdmail doctor --dismiss does.
func (r *watchedRelay) dismiss() {
	r.t.Helper()
	_, err := control.Dismiss(r.t.Context(), r.config.ControlSocket, doctor.Dismiss(r.doctor()))
	r.must(err)
}

// backUp reports a whole backup with the onion key, as holdmail backup does.
func (r *watchedRelay) backUp() {
	r.t.Helper()
	now := r.clock.Now()
	r.must(backupstate.Record(r.config.DataFolder, status.Backup{Time: now, Bytes: 1}, r.config.OnionName))
	r.must(control.BackupEnded(r.t.Context(), r.config.ControlSocket, status.BackupResult{Kind: status.WholeBackup, Succeeded: now}))
}

func (r *watchedRelay) newIdentity() *identity.Identity {
	r.t.Helper()
	id, err := identity.New()
	r.must(err)
	return id
}

// deposit sends an envelope with a ciphertext of size bytes, and reports whether the relay had room for it.
func (r *watchedRelay) deposit(to did.ID, size int) (stored bool) {
	r.t.Helper()
	_, err := r.wallet.Deposit(r.t.Context(), identity.SampleEnvelope(size, string(to)+"#key"))
	if refused, ok := errors.AsType[*client.Error](err); ok && slices.Contains([]int{http.StatusTooManyRequests, http.StatusServiceUnavailable}, refused.Status) {
		return false
	}
	r.must(err)
	return true
}

// mailOwner sends the listed owner a message.
func (r *watchedRelay) mailOwner() {
	r.t.Helper()
	if !r.deposit(r.owner.DID(), 100) {
		r.t.Fatal("the relay has no room for a message to its owner")
	}
}

// fill deposits envelopes of each size until one is refused.
func (r *watchedRelay) fill(to did.ID, sizes ...int) {
	r.t.Helper()
	for _, size := range sizes {
		for n := 0; r.deposit(to, size); n++ {
			if n == 1000 {
				r.t.Fatalf("the relay has taken %d envelopes of %d bytes, want a refusal", n, size)
			}
		}
	}
}

// read fetches and removes the mail of the listed owner.
func (r *watchedRelay) read() {
	r.t.Helper()
	mail, err := r.wallet.Fetch(r.t.Context(), r.owner)
	r.must(err)
	var ids []string
	for _, m := range mail {
		ids = append(ids, m.ID)
	}
	_, err = r.wallet.Remove(r.t.Context(), r.owner, ids)
	r.must(err)
}

// pull fetches and acknowledges all webhook deliveries, and returns their number.
func (r *watchedRelay) pull() (n int) {
	r.t.Helper()
	for batch := r.home.lease(""); len(batch) > 0; batch = r.home.lease("") {
		n += r.home.acknowledge(batch...)
	}
	return n
}

// fetchAs asks for the mail of a DID with the signature of another, which makes the relay look the DID up.
func (r *watchedRelay) fetchAs(id string) {
	r.t.Helper()
	proof, err := r.wallet.Prove(r.t.Context(), r.owner)
	r.must(err)
	proof.DID = id
	r.home.callFromHome("GET", "/api/v1/challenge", "", http.StatusOK, &proof) // one that is valid for any DID
	if _, err := r.wallet.FetchWith(r.t.Context(), proof); err == nil {
		r.t.Fatalf("the fetch for %s has succeeded, want an error", id)
	}
}

// copyTo sets a policy that keeps the mail of an owner here, and a copy at the relay with the given URL.
func (r *watchedRelay) copyTo(url string, owner *identity.Identity) {
	r.t.Helper()
	other, _ := services.NameOf(url)
	found, err := r.wallet.Services(r.t.Context(), string(other))
	r.must(err)
	there, err := found.Target(policy.Store)
	r.must(err)
	p, err := policy.Parse(fmt.Appendf(nil, `{"scope":{"type":"DID","did":%[1]q},"operator_did":%[1]q,"revision":1,"ruleset":[
		{"id":"all","priority":0,"action":{"type":"DeliveryPlan/v1","entry_step":"copy","steps":[{"id":"copy","type":"Store",
			"targets":[{"service_did":%[2]q,"service_id":"#cache","priority":1,"weight":1},%[3]s],
			"placement":{"desired_replicas":2,"required_replicas":1,"selection":"Priority"}}]}}]}`, owner.DID(), policy.Here, marshal(r.t, there)))
	r.must(err)
	r.must(r.wallet.SetPolicy(r.t.Context(), owner, "", client.PolicyRecord{Policy: p, Revision: 1}))
}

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
	return fmt.Sprintf("127.%d.%d.%d:%s", 1+mathrand.N(254), mathrand.N(256), 1+mathrand.N(254), redistest.FreePort(t))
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
