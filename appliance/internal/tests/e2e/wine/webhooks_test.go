//go:build wine

package wine

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/poll"
)

// pairedHome returns a Windows computer with a hook that its relay knows, and the URL of the hook.
func pairedHome(t *testing.T, target string) (home computer, r *relay, hook string) {
	home, r = newWindows(t), newRelay(t)
	printed := strings.Fields(home.run("pair", "--relay", r.url))
	r.start(t, "CONCH_RELAY_SETUP="+printed[len(printed)-1])
	hook = home.run("hook", "new", "door", "--to", target)
	home.run("pull", "--once")
	return home, r, hook
}

func post(t *testing.T, url, body string, header http.Header) {
	t.Helper()
	call, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	must(t, err)
	call.Header = header
	res, err := http.DefaultClient.Do(call)
	must(t, err)
	res.Body.Close()
	if res.StatusCode >= 300 {
		t.Fatalf("the webhook gets %s", res.Status)
	}
}

// app is a program at home that writes down the bodies that it gets.
type app struct {
	mu     sync.Mutex
	bodies []string
	called chan struct{}
}

func newApp(t *testing.T) (a *app, url string) {
	a = &app{called: make(chan struct{}, 1)}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, call *http.Request) {
		if body, err := io.ReadAll(call.Body); err == nil && call.Method == http.MethodPost {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.bodies = append(a.bodies, string(body))
			signal(a.called)
		}
	}))
	t.Cleanup(server.Close)
	return a, server.URL
}

func (a *app) got() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.bodies)
}

func TestAKilledPullLosesNoWebhookAndRepeatsAtMostOne(t *testing.T) {
	a, url := newApp(t)
	home, r, hook := pairedHome(t, url)
	random := seeded(t)
	var sent []string
	kills := 0
	for kills < 12 {
		if len(sent) > 200 {
			t.Fatalf("only %d kills have hit a running pull", kills)
		}
		for range 3 {
			sent = append(sent, fmt.Sprint("ring ", len(sent)))
			post(t, hook, sent[len(sent)-1], nil)
		}
		moment := r.nextCall(".")
		if kills%2 == 0 {
			select {
			case <-a.called: // by the last pull
			default:
			}
			moment = a.called
		}
		if _, killed := home.runUntil(moment, time.Duration(random.IntN(20))*time.Millisecond, "pull", "--once"); killed {
			kills++
		}
	}
	// The relay offers a delivery again once its lease to a killed pull has ended.
	poll.Until(t, 3*patience, func() (bool, string) {
		home.run("pull", "--once")
		return len(slices.Compact(slices.Sorted(slices.Values(a.got())))) == len(sent), fmt.Sprintf("the program has got %q", a.got())
	})
	got := a.got()
	if len(got) > len(sent)+kills {
		t.Errorf("after %d kills the program has got %q, want at most one repeat for each kill", kills, got)
	}
	home.run("pull", "--once")
	if log := home.run("hook", "log", "--json"); strings.Count(log, "\n")+1 != len(sent) || len(a.got()) != len(got) {
		t.Errorf("the program has got %d more, and the log should have %d deliveries:\n%s", len(a.got())-len(got), len(sent), log)
	}
}

func TestOnePullRunsAtATimeAndAnswersTheOtherCommands(t *testing.T) {
	a, url := newApp(t)
	home, r, hook := pairedHome(t, url)
	polled := r.nextCall(".")
	pull := home.command(t.Context(), "pull")
	pull.Stderr = t.Output()
	must(t, pull.Start())
	t.Cleanup(func() { pull.Wait() })
	select {
	case <-polled:
	case <-time.After(patience):
		t.Fatal("pull does not call the relay")
	}
	post(t, hook, "ring", nil)
	poll.Until(t, patience, func() (bool, string) {
		log := home.run("hook", "log")
		return strings.Contains(log, "200"), log
	})
	if _, errs, err := home.try("pull", "--once"); err == nil || !strings.Contains(errs, "another") {
		t.Errorf("a second pull: %v\n%s", err, errs)
	}
	home.run("doctor", "home")
	if got := a.got(); !slices.Equal(got, []string{"ring"}) {
		t.Errorf("the program has got %q", got)
	}
}

func TestASenderCannotRunACommandThroughABatchFile(t *testing.T) {
	const folder = `C:\Ann Lee (home)\`
	script := newWindows(t).write(folder+"on event.bat", []byte("@cd /d \"%~dp0\"\r\n@set >variables\r\n@echo %HOLDMAIL_QUERY% %HTTP_X_NOTE%\r\n@more >body\r\n"))
	t.Cleanup(func() { must(t, os.RemoveAll(onDriveC(folder))) })
	home, _, hook := pairedHome(t, "exec:"+script)
	post(t, hook+"?x=1&mkdir=chosen", "ring\r\n", http.Header{"X-Note": {"1&mkdir chosen"}, "Content-Type": {"text/plain&mkdir chosen"}})
	home.run("pull", "--once")
	if body, err := os.ReadFile(onDriveC(folder + "body")); strings.TrimSpace(string(body)) != "ring" {
		t.Errorf("the batch file has got the body %q, %v", body, err)
	}
	if variables, err := os.ReadFile(onDriveC(folder + "variables")); err != nil || strings.Contains(string(variables), "chosen") {
		t.Errorf("the batch file has got words of the sender, or no variables: %v\n%s", err, variables)
	}
	if _, err := os.Stat(onDriveC(folder + "chosen")); err == nil {
		t.Error("the sender's command has run")
	}
}

func TestABacklogStartsABatchFileOnce(t *testing.T) {
	const folder = `C:\Deploy\`
	script := newWindows(t).write(folder+"deploy.bat", []byte("@cd /d \"%~dp0\"\r\n@echo %HOLDMAIL_SUPERSEDED% >>runs\r\n@more >>runs\r\n@echo all is well 1>&2\r\n"))
	t.Cleanup(func() { must(t, os.RemoveAll(onDriveC(folder))) })
	home, _, hook := pairedHome(t, script)
	home.run("hook", "set", "door", "--if", "branch=für alle", "--order", "latest", "--timeout", "10m")
	for i, branch := range []string{"für alle", "für alle", "für alle", "other"} {
		post(t, hook, fmt.Sprintf(`{"branch":%q,"n":%d}`, branch, i), nil)
	}
	home.run("pull", "--once")
	runs, err := os.ReadFile(onDriveC(folder + "runs"))
	if lines := strings.Split(strings.TrimSpace(string(runs)), "\n"); len(lines) != 2 || strings.TrimSpace(lines[0]) != "2" || !strings.Contains(lines[1], `"n":2`) {
		t.Errorf("the batch file has written %q, %v; want one run, for the third event", runs, err)
	}
	log := home.run("hook", "log", "--json")
	if strings.Count(log, `"state":"superseded"`) != 2 || strings.Count(log, `"state":"skipped"`) != 1 || !strings.Contains(log, "all is well") {
		t.Errorf("the log lacks the states or the standard error:\n%s", log)
	}
}
