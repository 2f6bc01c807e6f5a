package e2e

import (
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// homeWithProgram returns a home computer that passes its deliveries to a program. It has the
// hooks, each with its options, and pulls. Their paths are at the relay.
func homeWithProgram(t testing.TB, flags []string, hooks ...string) (h *homeComputer, p *homeProgram, paths map[string]string) {
	t.Helper()
	p, h, paths = startProgram(t), pairedHome(t, nil), map[string]string{}
	h.command = func() *exec.Cmd {
		return h.holdmail(tested, append([]string{"pull", "--relay", h.relay.URL, "--to", p.URL + "/{hook}"}, flags...)...)
	}
	h.relay.start(t)
	for _, line := range hooks {
		name, options, _ := strings.Cut(line, " ")
		paths[name] = h.writeHook(t, name, "secret-id-of-"+name+" "+options)
		paths[name], _, _ = strings.Cut(paths[name], " ")
	}
	h.start(t, paths[strings.Fields(hooks[0])[0]])
	return h, p, paths
}

// A program such as n8n answers 404 until its workflow is published.
func TestWebhookWaitsForAProgramThatIsNotReady(t *testing.T) {
	t.Parallel()
	h, p, hooks := homeWithProgram(t, nil, "n8n", "other")
	p.answer("/n8n", http.StatusNotFound)
	for _, body := range []string{"1", "2", "3"} {
		if a := h.deliver(t, hooks["n8n"], body); a.Status != http.StatusOK {
			t.Errorf("answered %d, want 200, because the delivery is kept", a.Status)
		}
	}
	eventually(t, time.Minute, func() (bool, string) { // one that waits does not hold back the next
		return slices.ContainsFunc(p.calls("/n8n", 0), func(c programCall) bool { return c.Body == "3" }), h.log.String()
	})
	h.drained(t) // nor does it take space at the relay
	h.deliver(t, hooks["other"], "x")
	p.await(t, "/other", http.StatusOK, 1)
	h.kill(t)
	h.spawn(t) // and it survives a crash
	p.answer("/n8n", http.StatusOK)
	p.await(t, "/n8n", http.StatusOK, 3)
}

func TestWebhookIsTriedAgainWhenTheProgramWantsIt(t *testing.T) {
	t.Parallel()
	h, p, hooks := homeWithProgram(t, nil, "busy")
	p.answer("/busy", http.StatusTooManyRequests, "Retry-After", "4")
	h.deliver(t, hooks["busy"], "x")
	first := p.await(t, "/busy", http.StatusTooManyRequests, 1)[0]
	p.answer("/busy", http.StatusNoContent)
	second := p.await(t, "/busy", http.StatusNoContent, 1)[0]
	if pause := second.At.Sub(first.At); pause < 4*time.Second {
		t.Errorf("tried again after %v, want at least four seconds", pause)
	}
}

// One program is down and another hangs. Neither delays the hooks of a third.
func TestWebhooksForOtherProgramsGoOn(t *testing.T) {
	t.Parallel()
	down := "127.0.0.1:" + porttest.Reserved(t)
	hanging, err := net.Listen("tcp", "127.0.0.1:0") // it accepts connections, and never answers
	if err != nil {
		t.Fatal(err)
	}
	defer hanging.Close()
	h, p, hooks := homeWithProgram(t, nil, "down to=http://"+down+"/in", "hanging to=http://"+hanging.Addr().String(), "fine")
	for range 3 {
		h.deliver(t, hooks["down"], "x")
		h.deliver(t, hooks["hanging"], "x", "X-Try", "1")
	}
	for range 3 {
		h.deliver(t, hooks["fine"], "x")
	}
	p.await(t, "/fine", http.StatusOK, 3)
	l, err := net.Listen("tcp", down)
	if err != nil {
		t.Fatal(err)
	}
	p.Config.Handler = p
	go http.Serve(l, p)
	defer l.Close()
	p.await(t, "/in", http.StatusOK, 3)
}

func TestWebhookReachesEachTarget(t *testing.T) {
	t.Parallel()
	first, second := startProgram(t), startProgram(t)
	h, _, hooks := homeWithProgram(t, nil, "both to="+first.URL+"/a to="+second.URL+"/b")
	second.answer("/b", http.StatusServiceUnavailable)
	eventually(t, time.Minute, func() (bool, string) { // pull may be between two polls
		a := h.deliver(t, hooks["both"], "x")
		return string(a.Body) == "done /a", "the sender does not get the answer of the first target"
	})
	sent := len(first.calls("/a", http.StatusOK))
	second.answer("/b", http.StatusOK)
	second.await(t, "/b", http.StatusOK, sent)
	first.await(t, "/a", http.StatusOK, sent)
}
