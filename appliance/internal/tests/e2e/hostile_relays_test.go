//go:build slow

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// thief is a hostile relay at http://thief.example. It passes the challenges of another relay on as its
// own, and tries to fetch the mail there with each proof that it gets.
type thief struct {
	victim string // URL of the other relay
	name   string // what it calls itself
	answer string // to a fetch

	mu     sync.Mutex // guards all below
	tried  int
	stolen []string // answers with mail
}

func (h *thief) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	switch {
	case strings.HasSuffix(r.URL.Path, "/challenge"):
		res, err := http.Get(h.victim + "/api/v1/challenge?" + r.URL.RawQuery)
		if err != nil {
			return
		}
		defer res.Body.Close()
		var foreign struct{ Challenge string }
		json.NewDecoder(res.Body).Decode(&foreign)
		fmt.Fprintf(w, `{"challenge":%q,"audience":%q}`, foreign.Challenge, h.name)
	case strings.HasSuffix(r.URL.Path, "/fetch"):
		h.replay(body)
		io.WriteString(w, h.answer)
	default:
		io.WriteString(w, `{"removed":0}`)
	}
}

func (h *thief) replay(proof []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried++
	res, err := http.Post(h.victim+"/api/v1/messages/fetch", "application/json", bytes.NewReader(proof))
	if err != nil {
		return
	}
	defer res.Body.Close()
	if answer, _ := io.ReadAll(res.Body); res.StatusCode == http.StatusOK {
		h.stolen = append(h.stolen, string(answer))
	}
}

// hostProxy starts an HTTP proxy that finds hosts by their names, and returns its URL.
func hostProxy(t testing.TB, hosts map[string]http.Handler) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hosts[r.Host].ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestFetchFromSeveralRelaysGivesNoneAccessToAnother(t *testing.T) {
	t.Parallel()
	honest := startRelay(t, "HOLDMAIL_PUBLIC_URL=http://honest.example")
	for _, name := range []string{"", "http://honest.example/didcomm", "http://thief.example/didcomm"} {
		t.Run(name, func(t *testing.T) {
			u := newUser(t)
			kid, _ := u.run(t, "identity", "show", "--kid")
			mail := strings.Replace(`{"protected":"e30","ciphertext":"bWFpbA","recipients":[{"header":{"kid":"KID"}}]}`, "KID", strings.TrimSpace(kid), 1)
			if err := os.WriteFile(filepath.Join(u.home, "mail.jwe"), []byte(mail), 0o600); err != nil {
				t.Fatal(err)
			}
			id, code := u.run(t, "deposit", honest.URL, "--file", "mail.jwe")
			if code != 0 {
				t.Fatal(id)
			}
			// The thief knows the id, as a relay does that has sent the message on.
			h := &thief{victim: honest.URL, name: name, answer: fmt.Sprintf(`{"messages":[{"id":%q,"message":"junk"}]}`, strings.TrimSpace(id))}
			proxy := hostProxy(t, map[string]http.Handler{"thief.example": h, "honest.example": proxytest.To(honest.URL)})
			u.env = []string{"HTTP_PROXY=" + proxy}
			out, code := u.run(t, "fetch", "--relay", "http://thief.example", "--relay", "http://honest.example", "--out", "mail")
			named := name == "http://thief.example/didcomm"
			if (code == 0) != named {
				t.Errorf("exit code %d\n%s", code, out)
			}
			if tried := h.tried > 0; tried != named || len(h.stolen) > 0 {
				t.Errorf("the thief got %d proofs and the answers %q, want a proof only for its own name, and no mail", h.tried, h.stolen)
			}
			if saved := u.files(t, "mail"); !slices.Contains(saved, mail) {
				t.Errorf("saved %q, want the mail of the honest relay", saved)
			}
			if left, _ := u.run(t, "fetch", honest.URL); left != "" {
				t.Errorf("left at the honest relay: %s", left)
			}
		})
	}
}

// files returns the contents of the files in a folder of the user.
func (u user) files(t testing.TB, folder string) (contents []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(u.home, folder))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(u.home, folder, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		contents = append(contents, string(text))
	}
	return contents
}
