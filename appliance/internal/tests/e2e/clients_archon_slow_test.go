//go:build slow

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestAWalletHasItsMailBesideANodeThroughCaddy(t *testing.T) {
	n := startNode(t)
	page := examples(t, "archon.md", "holdmail beside a node, through Caddy")
	r := startRelay(t, settings(strings.ReplaceAll(page, "http://localhost:4224", n.URL))...)
	site := regexp.MustCompile(`(?ms)^node\.example\.org \{.*?^\}`).FindString(page)
	front := "http://127.0.0.1:" + porttest.Reserved(t)
	site = strings.NewReplacer(
		"node.example.org", front,
		"127.0.0.1:4236", strings.TrimPrefix(r.URL, "http://"),
		"127.0.0.1:4224", strings.TrimPrefix(n.URL, "http://"),
	).Replace(site)
	startCaddy(t, front, site)
	wantArchonWallet(t, front, "https://node.example.org/didcomm")
}

// The container is a network namespace in a network of its own, as Docker Compose makes one.
func TestAGatewayInAContainerReachesTheRelay(t *testing.T) {
	const bridge, router, container = "172.17.0.1", "172.18.0.1", "172.18.0.2"
	n := newNetwork(t)
	address(t, n.relay, bridge+"/16")
	address(t, n.relay, router+"/16")
	address(t, n.clients, container+"/16")
	mustIP(t, "-n", n.clients, "route", "add", "default", "via", router)

	page := examples(t, "archon.md", "holdmail behind a gateway")
	r := newRelay(t, append(settings(page), "ARCHON_DIDCOMM_PORT=")...)
	r.Run = slices.Concat([]string{"ip", "netns", "exec", n.relay}, r.Run)
	r.URL, r.client = relayOfGateway(t, page).String(), n.client(container)
	r.start(t)
	wantJSON(t, r.send(t, request{Method: http.MethodGet, Path: "/api/v1/didcomm-endpoint"}), `{"endpoint":"https://node.example.org/didcomm"}`)

	// The operator's commands find the relay at that address too.
	selftest := exec.Command("ip", "netns", "exec", n.relay, binary, "selftest")
	selftest.Env = append(settings(page), "HOME="+t.TempDir())
	if out := mustRun(t, selftest); !strings.Contains(out, "PASS") {
		t.Errorf("selftest prints %q, want PASS", out)
	}
}

// startCaddy runs Caddy until the end of the test. It returns once front answers.
func startCaddy(t testing.TB, front, site string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "Caddyfile")
	if err := os.WriteFile(file, []byte("{\n\tadmin off\n}\n"+site+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	log := &output{}
	cmd := exec.Command(program(t, "caddy"), "run", "--config", file, "--adapter", "caddyfile")
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	eventually(t, time.Minute, func() (bool, string) {
		resp, err := http.Get(front + "/didcomm/health")
		if err != nil {
			return false, err.Error() + "\n" + log.String()
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK, resp.Status + "\n" + log.String()
	})
}
