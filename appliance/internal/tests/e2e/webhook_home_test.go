package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// wantDoctor fails the test unless doctor finds something wrong at home, with these words.
func (h *homeComputer) wantDoctor(t testing.TB, words ...string) {
	t.Helper()
	out, err := h.holdmail(binary, "doctor", "home", "--relay", h.relay.URL, "--exec", "/bin/true").CombinedOutput()
	for _, want := range words {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("doctor ends with %v, want a problem with %q:\n%s", err, want, out)
		}
	}
}

func TestHookTestShowsWhatBecameOfItsEvent(t *testing.T) {
	t.Parallel()
	h := pairedHome(t, nil)
	h.command = func() *exec.Cmd { return h.holdmail(tested, "pull", "--relay", h.relay.URL) }
	script, secret, body := filepath.Join(h.Dir, "deploy"), filepath.Join(h.Dir, "secret"), filepath.Join(h.Dir, "body")
	for path, text := range map[string]string{script: "#!/bin/sh\ngrep -q good || { echo no room >&2; exit 2; }\n", secret: "s3cret", body: "good"} {
		if err := writeProgram(path, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	path := h.addHook(t, "site", "--to", "exec:"+script, "--verify", "github", "--secret-file", secret, "--on", "push")
	want := func(passes bool, words string, flags ...string) {
		t.Helper()
		out, err := h.holdmail(binary, append([]string{"hook", "test", "site", "--relay", h.relay.URL}, flags...)...).CombinedOutput()
		if (err == nil) != passes || !strings.Contains(string(out), words) {
			t.Errorf("hook test %q ends with %v, want %q:\n%s", flags, err, words, out)
		}
	}
	h.relay.start(t)
	want(false, "no event was sent, because pull is not running")
	h.start(t, path)
	want(true, "event 1 (push): accepted", "--body", body)
	want(true, `event 2 (ping): skipped: its type is "ping"`, "--type", "ping")
	want(false, "exit status 2\nits standard error:\n    no room\n")
	h.wantDoctor(t, "hook site: the program fails", "no room", "hook drop 3")
	h.run(t, "hook", "set", "site", "--if", "state=good", "--env", "A={state}", "--env", "B=git/{repo}", "--env", "C={{", "--env", "D={?q}")
	want(true, "invents state=good for --if; a real event may have other fields\nholdmail: these variables of --env get only empty values from this event: B=git/{repo} D={?q}\n")
}

func TestNewHookWorksAtOnceWhilePullRuns(t *testing.T) {
	t.Parallel()
	h, p, _ := homeWithProgram(t, nil, "first")
	for _, name := range []string{"second", "third"} {
		if a := h.deliver(t, h.addHook(t, name), "x"); a.Status != http.StatusOK {
			t.Fatalf("%s: answered %d\n%s", name, a.Status, h.log)
		}
		p.await(t, "/"+name, http.StatusOK, 1)
	}
}

func TestLiveSenderGetsTheHeadersOfAHandshake(t *testing.T) {
	t.Parallel()
	h, p, hooks := homeWithProgram(t, nil, "asana")
	p.answer("/asana", http.StatusUnauthorized, "X-Hook-Secret", "s", "WWW-Authenticate", "Basic", "Set-Cookie", "a=b", "Location", "/inside")
	var a answer
	eventually(t, time.Minute, func() (bool, string) { // pull may not poll yet
		a = h.deliver(t, hooks["asana"], "x")
		return a.Status == http.StatusUnauthorized, h.log.String()
	})
	if a.Header.Get("X-Hook-Secret") != "s" || a.Header.Get("X-Content-Type-Options") != "nosniff" || a.Header.Get("WWW-Authenticate") != "Basic" || a.Header.Get("Set-Cookie")+a.Header.Get("Location") != "" {
		t.Errorf("the sender got %v", a.Header)
	}
}

func TestRedirectedDeliveryIsReportedAndReplayed(t *testing.T) {
	t.Parallel()
	h, p, hooks := homeWithProgram(t, nil, "app")
	p.answer("/app", http.StatusFound, "Location", "/login?next=hunter2")
	if a := h.deliver(t, hooks["app"], "x"); a.Status != http.StatusOK {
		t.Errorf("answered %d, want 200, because the delivery is kept", a.Status)
	}
	eventually(t, time.Minute, func() (bool, string) { return strings.Contains(h.log.String(), "redirects to /login"), h.log.String() })
	if strings.Contains(h.log.String(), "hunter2") {
		t.Errorf("the log has a query:\n%s", h.log)
	}
	h.wantDoctor(t, "302 the program redirects to /login")
	p.answer("/app", http.StatusPermanentRedirect, "Location", "/app/")
	h.run(t, "hook", "replay", "--failed")
	if got := p.await(t, "/app/", http.StatusOK, 1); got[0].Body != "x" {
		t.Errorf("the program got %q", got[0].Body)
	}
}

func TestReplayGoesToTheCorrectedTarget(t *testing.T) {
	t.Parallel()
	p := startProgram(t)
	p.answer("/old", http.StatusMovedPermanently, "Location", "/new")
	h, _, hooks := homeWithProgram(t, nil, "app to="+p.URL+"/old")
	h.deliver(t, hooks["app"], "x")
	eventually(t, time.Minute, func() (bool, string) { return strings.Contains(h.log.String(), "redirects to"), h.log.String() })
	if err := os.WriteFile(filepath.Join(filepath.Dir(h.key()), "hooks"), []byte("app secret-id-of-app to="+p.URL+"/new"), 0o600); err != nil {
		t.Fatal(err)
	}
	if shown := h.run(t, "hook", "show", "1"); !strings.Contains(shown, p.URL+"/new") {
		t.Errorf("hook show prints\n%s", shown)
	}
	h.run(t, "hook", "replay", "--failed")
	p.await(t, "/new", http.StatusOK, 1)
	p.await(t, "/old", 0, 1)
}

func TestHomeLearnsWhatTheRelayTurnedAway(t *testing.T) {
	t.Parallel()
	h := pairedHome(t, nil, "HOLDMAIL_HOOK_MAX_BODY=1kb", "HOLDMAIL_HOOK_ADDRESS_DELIVERIES=1")
	h.relay.start(t)
	hook, pull := h.addHook(t, "pushes"), []string{"pull", "--once", "--relay", h.relay.URL, "--exec", "/bin/true"}
	h.run(t, pull...)
	for _, body := range []string{strings.Repeat("x", 2000), "kept", "one too many", "and another"} {
		h.deliver(t, hook, body)
	}
	if log, err := h.holdmail(binary, pull...).CombinedOutput(); err != nil || !strings.Contains(string(log), "they were too large") {
		t.Errorf("pull: %v\n%s", err, log)
	}
	h.wantDoctor(t, "hook pushes: requests that the relay refused with 413, because they were too large: 1", "with 503", "store them: 2")
}
