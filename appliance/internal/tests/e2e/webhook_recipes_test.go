//go:build slow

package e2e

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// sees returns once the program has worked on exactly these events, and the sender of each got a 200.
func (e *events) sees(t testing.TB, h *homeComputer, want ...string) {
	t.Helper()
	eventually(t, 3*time.Minute, func() (bool, string) {
		h.alive(t)
		return len(e.all()) >= len(want), "too few events:\n" + h.log.String()
	})
	got := e.all()
	slices.Sort(got) // an event that waits for its next try does not stop those behind it
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the program worked on %q, want %q", got, want)
	}
}

// Home Assistant is another machine, with a private IPv4 address and a global IPv6 address, for which Avahi answers. It
// answers 200 before the automation is there, and after.
func TestRecipeForHomeAssistant(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	for machine, host := range map[string]string{n.relay: "1", n.clients: "2"} {
		address(t, machine, "192.168.7."+host+"/24")
		address(t, machine, "2001:db8::"+host+"/64")
	}
	announce(t, n.clients, "homeassistant")
	r, program := readRecipe(t, "Home Assistant"), startAutomations(t, n.listen(t, ":80"))
	h := pairedHome(t, nil)
	h.relay.Run, h.relay.client = []string{"ip", "netns", "exec", n.relay, tested}, network{clients: n.relay}.client("127.0.0.1")
	h.command = func() *exec.Cmd {
		return h.holdmail("ip", "netns", "exec", n.relay, tested, "pull", "--relay", h.relay.URL)
	}
	h.relay.start(t)
	path := r.makeHook(t, h)
	h.spawn(t)
	eventually(t, time.Minute, func() (bool, string) { return h.relay.knows(t, path), h.log.String() })
	h.deliver(t, path, `{"message":"while it starts"}`, "Content-Type", "application/json")
	program.register(t, r.block(t, "trigger: webhook"))
	program.sees(t, h, `{"message":"while it starts"}`)
	h.deliver(t, path, `{"message":"at once"}`, "Content-Type", "application/json")
	program.sees(t, h, `{"message":"while it starts"}`, `{"message":"at once"}`)
}

// announce makes a machine answer for a name in .local.
func announce(t testing.TB, machine, name string) {
	t.Helper()
	settings := filepath.Join(t.TempDir(), "avahi.conf")
	if err := os.WriteFile(settings, []byte("[server]\nenable-dbus=no\nhost-name="+name+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := `mount -t tmpfs none /run && exec "$0" --file "$1" --no-drop-root --no-chroot --no-rlimits`
	daemon := program(t, "avahi-daemon")
	avahi := &process{command: func() *exec.Cmd {
		return exec.Command("ip", "netns", "exec", machine, "sh", "-c", script, daemon, settings)
	}}
	avahi.spawn(t)
	eventually(t, time.Minute, func() (bool, string) {
		avahi.alive(t)
		return strings.Contains(avahi.log.String(), "Server startup complete"), avahi.log.String()
	})
}

// knows reports whether a hook is registered.
func (r *relay) knows(t testing.TB, path string) bool {
	t.Helper()
	res, err := r.client.Head(r.URL + path)
	return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK
}

// n8n answers 200 while it changes its database, and 404 until the workflow is published.
func TestRecipeForN8n(t *testing.T) {
	t.Parallel()
	program := startN8n(t)
	h, path := followRecipe(t, readRecipe(t, "n8n"), "http://127.0.0.1:5678", program.URL)
	h.deliver(t, path+"/webhook/orders", "while it starts")
	program.set(true, "")
	h.deliver(t, path+"/webhook/orders", "before the workflow is published")
	program.set(true, "orders")
	program.sees(t, h, "while it starts", "before the workflow is published")
	if got := h.ask(t, "POST", path+"/rest/login", "x"); got.Status != 404 {
		t.Errorf("n8n's own API: answered %d, want 404", got.Status)
	}
}

// pull checks GitHub's signature, and the program pulls a Git repository.
func TestRecipeForAProgram(t *testing.T) {
	t.Parallel()
	r := readRecipe(t, "A program that runs once per event")
	site, program := filepath.Join(t.TempDir(), "site"), filepath.Join(t.TempDir(), "on-push")
	source := strings.ReplaceAll(r.block(t, "#!/bin/sh"), "/home/ann/site", site)
	if err := writeProgram(program, []byte(source)); err != nil {
		t.Fatal(err)
	}
	origin := t.TempDir()
	git := "git -c user.name=Ann -c user.email=ann@example.org -C " + origin
	shell(t, git+" init --quiet; "+git+" commit --quiet --allow-empty --message one; git clone --quiet "+origin+" "+site)
	shell(t, "echo hello >"+origin+"/page; "+git+" add page; "+git+" commit --quiet --message two")

	h, path := followRecipe(t, r, "/home/ann/bin/on-push", program, "holdmail hook", "echo the secret at GitHub | holdmail hook")
	const body = `{"ref":"refs/heads/main"}`
	mac := hmac.New(sha256.New, []byte("the secret at GitHub"))
	mac.Write([]byte(body))
	signature := "sha256=" + hex.EncodeToString(mac.Sum(nil))
	h.deliver(t, path, body, "X-Hub-Signature-256", "sha256=forged", "X-GitHub-Delivery", "1", "X-GitHub-Event", "push")
	h.deliver(t, path, body, "X-Hub-Signature-256", signature, "X-GitHub-Delivery", "2", "X-GitHub-Event", "ping")
	h.drained(t)
	if _, err := os.Stat(site + "/page"); err == nil {
		t.Fatal("the program ran for a forged signature, or for the ping")
	}
	h.deliver(t, path, body, "X-Hub-Signature-256", signature, "X-GitHub-Delivery", "3", "X-GitHub-Event", "push")
	eventually(t, 3*time.Minute, func() (bool, string) {
		h.alive(t)
		_, err := os.Stat(site + "/page")
		return err == nil, "the repository was not pulled:\n" + h.log.String()
	})
}

func shell(t testing.TB, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
