//go:build slow

package e2e

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// commandFeatures returns the commands of the operator and of a home computer.
func commandFeatures() []feature {
	return []feature{
		{"doctor", callsOnion, doctorOfHousehold},
		{"status, health and selftest", callsNobody, checksOfOwnRelay},
		{"health and selftest at the onion address", callsOnion, checksAtOnion},
		{"pair, hook and pull", callsOnion, webhookAtOnion},
	}
}

func doctorOfHousehold(t *testing.T, h *household) {
	r := h.start(t, "HOLDMAIL_NODE_URL="+outsideNode, "ARCHON_GATEKEEPER_URL="+outsideNode)
	h.awaitOnion(t)
	doctor := func(want ...string) {
		stdout, stderr, _ := outcomeOf(t, r.command("doctor", "relay")) // its exit code also depends on this machine
		for _, line := range want {
			if found := regexp.MustCompile("(?m)^"+line).FindAllString(stdout, -1); len(found) != 1 {
				t.Errorf("doctor prints %d lines like %q, want 1:\n%s%s", len(found), line, stdout, stderr)
			}
		}
	}
	h.duringOutage(t, func() { doctor("WRONG .*" + h.onion) })
	doctor("ok .*answers at http://"+h.onion, ".*IP address")
}

func checksOfOwnRelay(t *testing.T, h *household) {
	r := h.start(t, "HOLDMAIL_NODE_URL="+outsideNode)
	check := func() {
		mustRun(t, r.command("health"))
		for command, want := range map[string]string{"status": h.onion, "selftest": "PASS"} {
			if stdout, stderr, _ := outcomeOf(t, r.command(command)); !strings.Contains(stdout, want) {
				t.Errorf("%s prints %s%s, want %q", command, stdout, stderr, want)
			}
		}
	}
	h.duringOutage(t, check)
	check()
}

func checksAtOnion(t *testing.T, h *household) {
	ann := h.newTraveller(t)
	h.runs(t, ann, "health", h.onion)
	if got := h.runs(t, ann, "selftest", h.onion); !strings.Contains(got, "PASS") {
		t.Errorf("selftest prints %q, want PASS", got)
	}
}

// newDesk starts the relay, and returns a home computer that is paired with it by its onion name.
func (h *household) newDesk(t testing.TB) *penPal {
	t.Helper()
	desk := h.newUser(t, "XDG_STATE_HOME=")
	h.start(t, "CONCH_RELAY_SETUP="+setupCode(t, desk.must(t, "pair")))
	h.awaitOnion(t)
	desk.must(t, "pair", "--relay", h.onion)
	return desk
}

func webhookAtOnion(t *testing.T, h *household) {
	desk := h.newDesk(t)
	program := filepath.Join(desk.home, "program")
	if err := writeProgram(program, []byte("#!/bin/sh\ncat >\"$0.got\"\n")); err != nil {
		t.Fatal(err)
	}
	hook, err := url.Parse(strings.TrimSpace(desk.must(t, "hook", "new", "door")))
	if err != nil || hook.Host != h.onion {
		t.Fatalf("the hook is %v, %v; want one at the onion address", hook, err)
	}
	desk.must(t, "pull", "--once", "--exec", program) // registers the hook
	if a := h.relay.post(t, hook.Path, "text/plain", "ring"); a.Status >= http.StatusMultipleChoices {
		t.Fatalf("the webhook gets %d %s", a.Status, a.Body)
	}
	h.runs(t, desk, "pull", "--once", "--exec", program)
	if got, err := os.ReadFile(program + ".got"); string(got) != "ring" {
		t.Errorf("the program gets %q, %v; want the webhook", got, err)
	}
	if stdout, _, _ := outcomeOf(t, desk.command("doctor", "home", "--exec", program)); !strings.Contains(stdout, "the relay answers and seals") {
		t.Errorf("doctor does not reach the relay:\n%s", stdout)
	}
	state, err := os.MkdirTemp("", "state") // the name of this test is too long for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(state)
	pull := &process{command: func() *exec.Cmd { return desk.command("pull", "--exec", program, "--state", state) }}
	pull.spawn(t)
	eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(pull.log.String(), "pulling deliveries"), pull.log.String()
	})
	if out := desk.must(t, "hook", "test", "door", "--state", state); !strings.Contains(out, "accepted") {
		t.Errorf("hook test prints %q, want an accepted event", out)
	}
	pull.stop(t)
}
