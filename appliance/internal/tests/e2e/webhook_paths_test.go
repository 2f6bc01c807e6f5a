//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// One hook serves all webhooks of a program such as n8n, and a sender that knows its URL reaches
// nothing else of that program.
func TestOneHookServesManyPaths(t *testing.T) {
	t.Parallel()
	h := pairedHome(t, nil)
	requested := make(chan string, 100)
	program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requested <- r.RequestURI
		fmt.Fprintf(w, "%s %s %s", r.Method, r.RequestURI, body)
	}))
	t.Cleanup(program.Close)
	h.command = func() *exec.Cmd { // --to is for hooks without a target of their own
		return h.holdmail(tested, "pull", "--relay", h.relay.URL, "--to", "http://"+porttest.Closed(t))
	}
	h.relay.start(t)
	hook := h.addHook(t, "n8n", "--paths", "/webhook/,/webhook-test/", "--to", program.URL)
	h.start(t, hook)

	var want []string
	for i, method := range []string{"POST", "GET", "PUT", "PATCH", "DELETE"} {
		path := fmt.Sprintf("/webhook/orders/%d%%20b?c=%%2f", i)
		want = append(want, path)
		if got := h.ask(t, method, hook+path, "hi"); got.Status != 200 || string(got.Body) != method+" "+path+" hi" {
			t.Errorf("%s %s: answered %d %s", method, path, got.Status, got.Body)
		}
	}
	for _, path := range []string{
		"", "/", "/rest/login", "/webhook", "/webhooks/a", "/webhook/../rest/login", "/webhook/%2e%2e/rest/login",
		"/webhook/..%2frest/login", "/webhook/%252e%252e/rest/login", "/webhook/..%5crest", "/webhook/..;/rest/login", "/hooks/n8n",
	} {
		if got := h.ask(t, "POST", hook+path, "hi"); got.Status != http.StatusNotFound {
			t.Errorf("%s: answered %d %s, want 404", path, got.Status, got.Body)
		}
	}
	if got := h.ask(t, "HEAD", "/hooks/unknown/webhook/a", ""); got.Status != http.StatusNotFound {
		t.Errorf("HEAD of an unknown hook: answered %d, want 404", got.Status)
	}
	close(requested)
	got := slices.Compact(slices.Collect(func(yield func(string) bool) {
		for uri := range requested {
			if !yield(uri) {
				return
			}
		}
	}))
	if !slices.Equal(got, want) {
		t.Errorf("the program was asked for\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// ask sends a request until it gets an answer from the home computer, since pull may be between two
// calls.
func (h *homeComputer) ask(t testing.TB, method, path, body string) (a answer) {
	t.Helper()
	eventually(t, 3*time.Minute, func() (bool, string) {
		h.drained(t)
		req, err := http.NewRequestWithContext(t.Context(), method, h.relay.URL+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if a, err = h.relay.do(req); err != nil {
			t.Fatalf("%v\n%s", err, h.relay.log)
		}
		return a.Status != http.StatusOK || len(a.Body) > 0, h.log.String()
	})
	return a
}
