//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// cluster is three relays on one Redis server. Its own URL is that of a load balancer, which sends each request
// to the next relay.
type cluster struct {
	*relay
	relays []*relay
}

// balancer returns the load balancer with the configuration of docs/scaling.md.
func balancer(t testing.TB, name, port, dir string) (command *exec.Cmd, configuration string) {
	t.Helper()
	site, upstream, _ := strings.Cut(examples(t, "scaling.md", "Several relays"), "upstream relays")
	if name == "Caddy" {
		return caddy(t, port, dir, site)
	}
	return nginx(t, port, dir, "upstream relays"+upstream, strings.ReplaceAll(examples(t, "proxy.md", "nginx"), "http://127.0.0.1:4236", "http://relays"))
}

// startCluster starts relays with the settings env, and Caddy or nginx in front of them.
func startCluster(t *testing.T, proxy string, env ...string) cluster {
	t.Helper()
	port, dir := porttest.Reserved(t), t.TempDir()
	command, text := balancer(t, proxy, port, dir)
	c := cluster{relays: startSharing(t, 3, append(env, "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1,::1")...)}
	for i, r := range c.relays {
		address := fmt.Sprintf("10.0.0.%d:4236", i+1)
		if !strings.Contains(text, address) {
			t.Fatalf("docs/scaling.md does not name the relay %s", address)
		}
		text = strings.ReplaceAll(text, address, strings.TrimPrefix(r.URL, "http://"))
	}
	if err := os.WriteFile(filepath.Join(dir, "proxy.conf"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c.relay = frontOf(t, command, port)
	return c
}

// frontOf starts a proxy in front of relays, and returns it like a relay.
func frontOf(t *testing.T, command *exec.Cmd, port string) *relay {
	t.Helper()
	p := process{command: func() *exec.Cmd { return command }}
	p.spawn(t)
	front := &relay{
		URL: "http://127.0.0.1:" + port, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}},
		cmd: p.cmd, log: p.log, exited: p.exited,
	}
	front.await(t, http.StatusOK)
	return front
}

// serve makes a home computer pull through the load balancer, and returns once the relays know the hook at path.
func (c cluster) serve(t testing.TB, h *homeComputer, path string) {
	t.Helper()
	h.relay, h.Public = c.relay, sharedName(t)
	h.spawn(t)
	h.relay = c.relays[0] // the load balancer would answer itself
	h.registered(t, path)
	h.relay = c.relay
}

// journal returns what all relays have logged.
func (c cluster) journal() string {
	var all strings.Builder
	for _, r := range c.relays {
		all.WriteString(r.log.String() + "\n")
	}
	return all.String()
}
