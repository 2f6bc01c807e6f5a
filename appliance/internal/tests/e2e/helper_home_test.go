package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// homeComputer is a home computer that is paired with a relay. Its process is
// "holdmail pull", which hands deliveries to a receiver.
type homeComputer struct {
	process
	Dir      string // its home folder
	Public   string // the public URL of the relay
	relay    *relay
	receiver *receiver
}

// pairedHome is newHomeComputer without a receiver. The flags are those of
// "holdmail pair".
func pairedHome(t testing.TB, flags []string, env ...string) *homeComputer {
	t.Helper()
	h := &homeComputer{log: &output{}, Dir: t.TempDir(), relay: newRelay(t, env...)}
	h.Public = h.relay.URL
	h.command = func() *exec.Cmd {
		return h.holdmail(tested, "pull", "--relay", h.relay.URL, "--to", h.receiver.URL+"/{hook}")
	}
	code := setupCode(t, h.run(t, append([]string{"pair"}, flags...)...))
	h.relay.Env = append(h.relay.Env, "CONCH_RELAY_SETUP="+code)
	return h
}

// holdmail returns a command of the home computer.
func (h *homeComputer) holdmail(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "HOME="+h.Dir, "XDG_CONFIG_HOME="+filepath.Join(h.Dir, "config"), "XDG_STATE_HOME="+filepath.Join(h.Dir, "state"))
	return cmd
}

// run runs a command of the home computer and returns its output.
func (h *homeComputer) run(t testing.TB, args ...string) string {
	t.Helper()
	var out, log bytes.Buffer
	cmd := h.holdmail(binary, args...)
	cmd.Stdout, cmd.Stderr = &out, &log
	if err := cmd.Run(); err != nil {
		t.Fatalf("holdmail %s: %v\n%s%s", strings.Join(args, " "), err, &out, &log)
	}
	return out.String()
}

// setupCode returns the setup code in the output of "holdmail pair".
func setupCode(t testing.TB, printed string) string {
	t.Helper()
	words := strings.Fields(printed)
	i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, "hm1.") || strings.HasPrefix(w, "hm2.") })
	if i < 0 {
		t.Fatalf("no setup code in %q", printed)
	}
	return words[i]
}

// start starts pulling and returns once the relay knows the hooks.
func (h *homeComputer) start(t testing.TB, hooks ...string) {
	t.Helper()
	h.spawn(t)
	for _, hook := range hooks {
		h.registered(t, hook)
	}
}

// stop waits until pull has begun, since an earlier signal would kill it, and stops
// it.
func (h *homeComputer) stop(t testing.TB) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		h.alive(t)
		return strings.Contains(h.log.String(), "relay="+h.relay.URL), "pull has not begun"
	})
	h.process.stop(t)
}

// registered returns once the relay knows the hook at path. It announces a body
// above every limit: the relay answers 413 for a known hook, and 404 for others.
func (h *homeComputer) registered(t testing.TB, path string) {
	t.Helper()
	head := fmt.Sprintf("POST %s HTTP/1.1\r\nHost: relay\r\nConnection: close\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", path, int64(1)<<40)
	eventually(t, time.Minute, func() (bool, string) {
		h.alive(t)
		return slices.Contains(converse(t, h.relay, head, ""), http.StatusRequestEntityTooLarge), h.log.String()
	})
}

// deliver sends a webhook with headers (name, value, ...) and returns the answer.
// It is a GET if body is empty.
func (h *homeComputer) deliver(t testing.TB, path, body string, headers ...string) answer {
	t.Helper()
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	req, err := http.NewRequestWithContext(t.Context(), method, h.relay.URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	a, err := h.relay.do(req)
	if err != nil {
		t.Fatalf("%v\n%s", err, h.relay.log)
	}
	return a
}

// depth returns how many deliveries wait at the relay.
func (h *homeComputer) depth(t testing.TB) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, h.relay.URL+"/relay/v1/status", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+h.token(t))
	a, err := h.relay.do(req)
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("status: %d %s, %v\n%s", a.Status, a.Body, err, h.relay.log)
	}
	var status struct{ Depth *int }
	if err := json.Unmarshal(a.Body, &status); err != nil || status.Depth == nil {
		t.Fatalf("status: %s, %v", a.Body, err)
	}
	return *status.Depth
}

// drained returns once no delivery waits at the relay.
func (h *homeComputer) drained(t testing.TB) {
	t.Helper()
	countDown(t, 3*time.Minute, func() (int, string) { // longer than a lease
		depth := h.depth(t)
		return depth, fmt.Sprintf("%d deliveries wait\n%s", depth, h.log)
	})
}

// key is the path of the key file.
func (h *homeComputer) key() string { return filepath.Join(h.Dir, "config", "holdmail", "relay.json") }

// token returns the token that gives access to the relay's queue, from the key
// file.
func (h *homeComputer) token(t testing.TB) string {
	t.Helper()
	content, err := os.ReadFile(h.key())
	if err != nil {
		t.Fatal(err)
	}
	var key struct{ Token string }
	if err := json.Unmarshal(content, &key); err != nil || key.Token == "" {
		t.Fatalf("no token in the key's file: %v", err)
	}
	return key.Token
}

// addHook creates a hook with flags of "holdmail hook new", and returns the path of its URL.
func (h *homeComputer) addHook(t testing.TB, name string, flags ...string) string {
	t.Helper()
	printed := h.run(t, append([]string{"hook", "new", name}, flags...)...)
	id := regexp.MustCompile(`[A-Za-z0-9_-]{22,}`).FindString(printed)
	if id == "" {
		t.Fatalf("no address in %q", printed)
	}
	return "/hooks/" + id
}

// writeHook adds a hook with a given id to the file of hooks, and returns the path
// of its URL.
func (h *homeComputer) writeHook(t testing.TB, name, id string) string {
	t.Helper()
	file, err := os.OpenFile(filepath.Join(h.Dir, "config", "holdmail", "hooks"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := fmt.Fprintf(file, "%s %s\n", name, id); err != nil {
		t.Fatal(err)
	}
	return "/hooks/" + id
}
