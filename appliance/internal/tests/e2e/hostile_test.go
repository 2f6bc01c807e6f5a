//go:build slow

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// hostileRelay answers a fetch with fetch, and all other calls with other. It gives
// challenges, since clients would not go on without one.
func hostileRelay(t testing.TB, fetch, other http.HandlerFunc) (url string) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		switch {
		case strings.HasSuffix(r.URL.Path, "/challenge"):
			fmt.Fprintf(w, `{"challenge":%q}`, strings.Repeat("c", 43))
		case strings.HasSuffix(r.URL.Path, "/fetch"):
			fetch(w, r)
		default:
			other(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// send returns a handler that sends a status and a body.
func send(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// user is somebody at a shell, with an identity, a key for webhooks and a hook.
type user struct {
	home string
	env  []string // NAME=value, besides HOME
}

func newUser(t testing.TB) user {
	t.Helper()
	u := user{home: t.TempDir()}
	for _, args := range [][]string{{"identity", "new"}, {"pair"}, {"hook", "new", "app"}} {
		if out, code := u.run(t, args...); code != 0 {
			t.Fatalf("holdmail %v: exit code %d\n%s", args, code, out)
		}
	}
	return u
}

// run runs a command and returns all that it prints, and its exit code.
func (u user) run(t testing.TB, args ...string) (out string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Dir, cmd.Env = u.home, append([]string{"HOME=" + u.home}, u.env...)
	cmd.Stdin = strings.NewReader("{}")
	b, err := cmd.CombinedOutput()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return string(b), failed.ExitCode()
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(b), 0
}

// A sender can write any text behind the DID of the owner.
func TestMailboxShowEscapesKeyIDs(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	owner, _ := u.run(t, "identity", "show")
	envelope, err := json.Marshal(fmt.Sprintf(`{"recipients":[{"header":{"kid":"%s#\u001b]0;hacked\u0007\n\u202e"}}]}`, strings.TrimSpace(owner)))
	if err != nil {
		t.Fatal(err)
	}
	out, code := u.run(t, "mailbox", "show", hostileRelay(t, send(200, `{"messages":[{"id":"a","message":`+string(envelope)+`}]}`), send(500, "")))
	if want := ` #\x1b]0;hacked\a\n\u202e` + "\n"; code != 0 || !strings.HasPrefix(out, "a ") || !strings.HasSuffix(out, want) {
		t.Errorf("exit code %d and %q, want a line that ends with %q", code, out, want)
	}
}

// What fetch prints is still JSON with the same envelope.
func TestFetchPrintsTheEnvelopeUnchanged(t *testing.T) {
	t.Parallel()
	const envelope = "{\"a\":\"é\u009b\x7f\u202e😀\"}"
	list, err := json.Marshal(map[string]any{"messages": []map[string]string{{"id": "a", "message": envelope}}})
	if err != nil {
		t.Fatal(err)
	}
	out, code := newUser(t).run(t, "fetch", hostileRelay(t, send(200, string(list)), send(200, `{"removed":1}`)))
	var got struct{ Message string }
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != 0 || got.Message != envelope {
		t.Errorf("exit code %d, %v, and the envelope is %q, want %q", code, err, got.Message, envelope)
	}
}

// A relay that sends a million tiny messages could fill the disk with files. An honest one
// with a large mailbox gets rid of all of it, one fetch after the other.
func TestOneFetchMakesALimitedNumberOfFiles(t *testing.T) {
	t.Parallel()
	const total = 1_000_000
	removed := 0
	url := hostileRelay(t, func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"messages":[`)
		for n := removed; n < total; n++ {
			if _, err := fmt.Fprintf(w, `{"id":"00000000-0000-4000-8000-%012d","message":""},`, n); err != nil {
				return
			}
		}
	}, func(w http.ResponseWriter, _ *http.Request) {
		removed += 50
		io.WriteString(w, `{"removed":50}`)
	})
	u := newUser(t)
	for _, want := range []int{50, 100} {
		out, code := u.run(t, "fetch", url, "--out", "mail", "--max-messages", "50")
		files, err := os.ReadDir(filepath.Join(u.home, "mail"))
		if err != nil || len(files) != want || code != 75 || !strings.Contains(out, "fetch again for the rest") {
			t.Errorf("%d files, %v, exit code %d, want %d and 75: %.500s", len(files), err, code, want, out[max(0, len(out)-500):])
		}
	}
	if out, code := u.run(t, "fetch", url, "--keep", "--max-messages", "50"); code != 1 || bytes.Count([]byte(out), []byte("\n")) != 51 {
		t.Errorf("with --keep: exit code %d, want 1, since another fetch returns the same: %.500s", code, out)
	}
}
