//go:build slow

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestAWalletHasItsMailBesideANodeThroughCaddy(t *testing.T) {
	n := startNode(t)
	page := examples(t, "archon.md", "holdmail beside a node, through Caddy")
	r := startRelay(t, settings(strings.ReplaceAll(page, "http://localhost:4224", n.URL))...)
	site := regexp.MustCompile(`(?ms)^node\.example\.org \{.*?^\}`).FindString(page)
	front := "http://127.0.0.1:" + freePort(t)
	site = strings.NewReplacer(
		"node.example.org", front,
		"127.0.0.1:4236", strings.TrimPrefix(r.URL, "http://"),
		"127.0.0.1:4224", strings.TrimPrefix(n.URL, "http://"),
	).Replace(site)
	startCaddy(t, front, site)
	wantArchonWallet(t, front, "https://node.example.org/didcomm")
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
