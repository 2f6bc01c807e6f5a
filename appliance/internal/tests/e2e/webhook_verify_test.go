//go:build slow

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// verifiedHome is a home computer whose program is verifiers.mjs.
type verifiedHome struct {
	*homeComputer
	program string // URL
	clock   *boardClock
}

func newVerifiedHome(t testing.TB) verifiedHome {
	t.Helper()
	installClients(t)
	port, node := porttest.Reserved(t), program(t, "node")
	verifiers := &process{command: func() *exec.Cmd {
		cmd := exec.Command(node, "verifiers.mjs")
		cmd.Env = append(os.Environ(), "PORT="+port)
		return cmd
	}}
	verifiers.spawn(t)
	h := verifiedHome{homeComputer: pairedHome(t, nil, "HOLDMAIL_PUBLIC_URL="+examplePublic), program: "http://127.0.0.1:" + port}
	h.clock = moveToBoard(t, h.relay)
	h.command = func() *exec.Cmd {
		return h.holdmail(tested, "pull", "--relay", h.relay.URL, "--to", h.program+"/{hook}")
	}
	eventually(t, time.Minute, func() (bool, string) {
		verifiers.alive(t)
		res, err := http.Get(h.program)
		return err == nil && res.Body.Close() == nil, verifiers.log.String()
	})
	return h
}

// signed is what a sender makes of a message.
type signed struct {
	Secret  string
	Headers map[string]string
}

func (h verifiedHome) sign(t testing.TB, sender, path, body string, at time.Time) signed {
	t.Helper()
	return h.signAs(t, sender, fmt.Sprint("msg_", at.Unix()), path, body, at)
}

// signAs is like sign, for a message with a given id.
func (h verifiedHome) signAs(t testing.TB, sender, id, path, body string, at time.Time) (s signed) {
	t.Helper()
	message := fmt.Sprintf(`{"sender":%q,"id":%q,"at":%d,"url":%q,"body":%q}`, sender, id, at.Unix(), examplePublic+path, body)
	res, err := http.Post(h.program+"/sign", "application/json", strings.NewReader(message))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(&s); err != nil {
		t.Fatal(err)
	}
	return s
}

// send sends an event as its sender does at a time.
func (h verifiedHome) send(t testing.TB, sender, path, event string, at time.Time) answer {
	t.Helper()
	path += "?from=a%20b"
	body, headers := fmt.Sprintf(`{"id":%q,"text":"grüße"}`, event), []string{"Content-Type", "application/json"}
	if sender == "twilio" || sender == "slack" {
		body, headers[1] = "To=%2B1800&Body=gr%C3%BC%C3%9Fe+"+event, "application/x-www-form-urlencoded"
	}
	for name, value := range h.sign(t, sender, path, body, at).Headers {
		headers = append(headers, name, value)
	}
	return h.deliver(t, path, body, headers...)
}

// secretFile returns a file with a secret.
func secretFile(t testing.TB, secret string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// results returns the states of the deliveries of each hook, once the log has n and none waits.
func (h *homeComputer) results(t testing.TB, n int) (states map[string]string) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		log, _ := h.holdmail(binary, "hook", "log", "--json").Output()
		states = map[string]string{}
		for line := range bytes.Lines(log) {
			var d struct {
				Hook    string
				Targets []struct{ State string }
			}
			if err := json.Unmarshal(line, &d); err != nil {
				t.Fatal(err)
			}
			states[d.Hook] = strings.TrimSpace(states[d.Hook] + " " + d.Targets[0].State)
		}
		return bytes.Count(log, []byte("\n")) == n && !bytes.Contains(log, []byte(`"waiting"`)), string(log) + h.log.String()
	})
	return states
}

// The relay receives an event eight hours ago, and another while pull runs. Each sender has a hook that names it, and
// one that does not. The log of the test has the table.
func TestKeptEventsPassTheVerifiersOfTheirSenders(t *testing.T) {
	t.Parallel()
	h, hooks := newVerifiedHome(t), map[string]string{}
	plain := map[string]string{ // the late event, and the live one
		"stripe": "refused accepted", "slack": "refused accepted", "standard": "refused accepted", "svix": "refused accepted",
		"paddle": "refused accepted", "twilio": "refused refused", "github": "accepted accepted",
	}
	then := time.Now().Add(-8 * time.Hour)
	for sender := range plain {
		secret := secretFile(t, h.sign(t, sender, "", "{}", then).Secret)
		hooks[sender] = h.addHook(t, sender, "--verify", sender, "--secret-file", secret, "--relay", examplePublic)
		hooks[sender+"-plain"] = h.addHook(t, sender+"-plain")
	}
	h.clock.set(t, then, true)
	h.relay.start(t)
	h.run(t, "pull", "--once", "--relay", h.relay.URL)
	for name, path := range hooks {
		if a := h.send(t, strings.TrimSuffix(name, "-plain"), path, "late", time.Now().Add(h.clock.wall)); a.Status != http.StatusOK {
			t.Fatalf("%s: answered %d", name, a.Status)
		}
	}
	h.clock.pass(t, 8*time.Hour)
	h.spawn(t)
	h.results(t, len(hooks))
	for name, path := range hooks {
		h.send(t, strings.TrimSuffix(name, "-plain"), path, "live", time.Now())
	}
	got := h.results(t, 2*len(hooks))
	for _, sender := range slices.Sorted(maps.Keys(plain)) {
		t.Logf("%-8s  late and live with --verify: %s; without: %s", sender, got[sender], got[sender+"-plain"])
		if got[sender] != "accepted accepted" || got[sender+"-plain"] != plain[sender] {
			t.Errorf("%s: want both accepted with --verify, and %s without", sender, plain[sender])
		}
	}

	// The owner follows doctor, and mistypes the secret at first.
	h.wantDoctor(t, "hook stripe-plain: deliveries that the program refused: 1", "400 Timestamp outside the tolerance zone", "hook secret stripe-plain --verify")
	h.run(t, "hook", "secret", "stripe-plain", "--verify", "stripe", "--secret-file", secretFile(t, "whsec_mistyped"))
	if out, err := h.holdmail(binary, "hook", "replay", "--failed", "--hook", "stripe-plain").Output(); err == nil || !bytes.Contains(out, []byte("does not match the secret")) {
		t.Errorf("replayed with a wrong secret: %v\n%s", err, out)
	}
	h.wantDoctor(t, "hook stripe-plain: deliveries that failed the signature check: 1")
	h.run(t, "hook", "secret", "stripe-plain", "--secret-file", secretFile(t, h.sign(t, "stripe", "", "{}", then).Secret))
	rows := strings.Fields(h.run(t, "hook", "replay", "--failed", "--hook", "stripe-plain"))
	if got := h.results(t, 2*len(hooks))["stripe-plain"]; got != "accepted accepted" {
		t.Errorf("after the replay: %s", got)
	}
	command := h.run(t, "hook", "show", rows[len(rows)-1])
	if out, err := exec.Command("sh", "-c", command).Output(); err != nil || string(out) != "verified" || !strings.Contains(command, "Holdmail-Received-At") {
		t.Errorf("%s\nprints %q, %v", command, out, err)
	}
}

// Linear's library also checks a time in the body, which pull cannot renew.
func TestEventsOfLinearPassItsVerifierForAMinute(t *testing.T) {
	t.Parallel()
	h := newVerifiedHome(t)
	secret := secretFile(t, h.sign(t, "linear", "", "{}", time.Now()).Secret)
	path := h.addHook(t, "linear", "--verify", "hmac:Linear-Signature", "--secret-file", secret)
	h.relay.start(t)
	h.start(t, h.addHook(t, "last"))
	bodyOf := func(age time.Duration) string {
		return fmt.Sprintf(`{"type":"Issue","title":"grüße","webhookTimestamp":%d}`, time.Now().Add(-age).UnixMilli())
	}
	test := func() { h.run(t, "hook", "test", "linear", "--relay", h.relay.URL, "--body", secretFile(t, bodyOf(0))) }
	test()
	for _, tt := range []struct {
		age      time.Duration
		appended string // to the body, after it is signed
	}{{0, ""}, {0, " "}, {2 * time.Minute, ""}} {
		body := bodyOf(tt.age)
		h.deliver(t, path, body+tt.appended, "Linear-Signature", h.sign(t, "linear", path, body, time.Now()).Headers["linear-signature"])
	}
	test()
	log := h.run(t, "hook", "log", "--json")
	if got, want := h.results(t, strings.Count(log, "\n"))["linear"], "accepted accepted aside refused accepted"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The hooks that pull serves name no sender, so the program gets the signatures as hook test has made them.
func TestEventsOfHookTestPassTheVerifiersOfTheirSenders(t *testing.T) {
	t.Parallel()
	h := newVerifiedHome(t)
	senders, signing := []string{"stripe", "slack", "standard", "svix", "paddle", "twilio", "github"}, filepath.Join(t.TempDir(), "hooks")
	for _, sender := range senders {
		secret := secretFile(t, h.sign(t, sender, "", "{}", time.Now()).Secret)
		h.addHook(t, sender+"-checked", "--verify", sender, "--secret-file", secret)
		h.writeHook(t, sender, strings.TrimPrefix(h.addHook(t, sender, "--verify", sender, "--secret-file", secret, "--hooks", signing), "/hooks/"))
	}
	h.relay.start(t)
	h.start(t, h.addHook(t, "last"))
	form := secretFile(t, "To=%2B1800&Body=hi")
	for _, sender := range senders {
		flags := []string{"--relay", h.relay.URL}
		if sender == "twilio" { // its verifier takes only forms, and only for the program's own URL
			flags = append(flags, "--body", form)
		} else {
			h.run(t, append([]string{"hook", "test", sender, "--hooks", signing}, flags...)...)
		}
		if out := h.run(t, append([]string{"hook", "test", sender + "-checked"}, flags...)...); !strings.Contains(out, "accepted with 200") {
			t.Errorf("%s: %s", sender, out)
		}
	}
}
