//go:build slow

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// buildPebble builds the module in acme/: Let's Encrypt's ACME server for tests,
// and a DNS server that answers 127.0.0.1 for every name.
var buildPebble = sync.OnceValues(func() (string, error) {
	dir := filepath.Dir(binary)
	cmd := exec.Command("go", "build", "-o", dir+"/", "github.com/letsencrypt/pebble/v2/cmd/pebble", "github.com/letsencrypt/pebble/v2/cmd/pebble-challtestsrv")
	cmd.Dir = "acme"
	out, err := cmd.CombinedOutput()
	return string(out), err
})

// acmeServer is a running Pebble.
type acmeServer struct {
	Directory string // its URL
	CA        string // file with the authority of its own HTTPS certificate
	root      string // URL of the authority of the certificates it issues
	client    *http.Client
	stop      func() // may be called more than once
	log       *output
}

// acmeOptions are settings of Pebble.
type acmeOptions struct {
	tlsPort, httpPort string        // the ports on which it checks challenges
	life              time.Duration // validity of its certificates, in whole seconds
}

func startACME(t testing.TB, o acmeOptions) *acmeServer {
	t.Helper()
	if out, err := buildPebble(); err != nil {
		t.Fatalf("building Pebble: %v\n%s", err, out)
	}
	ca := newCertificateAuthority(t)
	own := ca.issue(t)
	api, management, dns := "127.0.0.1:"+porttest.Reserved(t), "127.0.0.1:"+porttest.Reserved(t), "127.0.0.1:"+porttest.Reserved(t)
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": api, "managementListenAddress": management,
		"certificate": own.Chain, "privateKey": own.Key,
		"tlsPort": json.Number(o.tlsPort), "httpPort": json.Number(o.httpPort),
		"keyAlgorithm": "ecdsa", "retryAfter": map[string]int{"authz": 1, "order": 1},
		"profiles": map[string]any{"default": map[string]any{"description": "for tests", "validityPeriod": o.life / time.Second}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "pebble.json")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	s := &acmeServer{
		Directory: "https://" + api + "/dir",
		CA:        ca.File,
		root:      "https://" + management + "/roots/0",
		client:    &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.pool()}}},
		log:       &output{},
	}
	ctx, cancel := context.WithCancel(t.Context())
	names := s.run(ctx, t, "pebble-challtestsrv", "-dnsserver", dns, "-defaultIPv6", "", "-management", "127.0.0.1:"+porttest.Reserved(t),
		"-http01", "", "-https01", "", "-tlsalpn01", "", "-doh", "")
	server := s.run(ctx, t, "pebble", "-config", file, "-dnsserver", dns, "-strict")
	s.stop = func() { cancel(); <-names; <-server }
	t.Cleanup(s.stop)
	eventually(t, time.Minute, func() (bool, string) {
		resp, err := s.client.Get(s.Directory)
		if err != nil {
			return false, err.Error() + "\n" + s.log.String()
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK, resp.Status
	})
	return s
}

// run runs a program until ctx ends, and then closes the channel.
func (s *acmeServer) run(ctx context.Context, t testing.TB, name string, args ...string) (ended chan bool) {
	t.Helper()
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(binary), name), args...)
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1")
	cmd.Stdout, cmd.Stderr = s.log, s.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended = make(chan bool)
	go func() { cmd.Wait(); close(ended) }()
	return ended
}

// pool returns a pool that trusts the certificates that the server issues.
func (s *acmeServer) pool(t testing.TB) *x509.CertPool {
	t.Helper()
	resp, err := s.client.Get(s.root)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	pool := x509.NewCertPool()
	if err != nil || !pool.AppendCertsFromPEM(text) {
		t.Fatalf("no root certificate in %q (%v)", text, err)
	}
	return pool
}

// portOf returns the port that a relay listens on.
func portOf(t testing.TB, r *relay) string {
	t.Helper()
	_, port, err := net.SplitHostPort(r.URL[len("http://"):])
	if err != nil {
		t.Fatal(err)
	}
	return port
}
