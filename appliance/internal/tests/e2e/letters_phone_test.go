//go:build slow

package e2e

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

func TestThePhoneOfTheDocsQuotesContactsAndRingsForTheRest(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/phone.md")
	if err != nil {
		t.Fatal(err)
	}
	posted := make(chan string, 100)
	var calls atomic.Int32
	ntfy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call := calls.Add(1)
		if call == 1 {
			http.Redirect(w, r, "/mail", http.StatusFound)
			return
		}
		if call == 2 || r.URL.Path != "/mail" || r.Header.Get("Authorization") != "Bearer tk_yourtoken" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		text, _ := io.ReadAll(r.Body)
		posted <- string(text)
	}))
	defer ntfy.Close()
	wantPost := func(want string) {
		t.Helper()
		countDown(t, time.Minute, func() (int, string) { return max(0, 1-len(posted)), "ntfy lacks " + want })
		if got := <-posted; got != want {
			t.Fatalf("ntfy has got %q, want %q", got, want)
		}
	}

	r := startRelay(t)
	ann, nas, stranger := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
	ann.must(t, "contact", "add", "the nas", string(nas.DID))
	settings := strings.Replace(recipe(page).block(t, "url = "), "https://ntfy.example.org", ntfy.URL, 1)
	if err := cmp.Or(os.Symlink(tested, filepath.Join(ann.home, "holdmail")), os.WriteFile(filepath.Join(ann.home, "ntfy.conf"), []byte(settings), 0o600)); err != nil {
		t.Fatal(err)
	}
	from := func(p *penPal, text string) didcrypt.Message { return didcrypt.Basic(p.DID, ann.DID, text, time.Now()) }
	deep := from(nas, "")
	deep.Body = []byte(strings.Repeat(`{"a":`, 300) + "1" + strings.Repeat("}", 300)) // more than jq 1.6 parses
	ann.gets(t, r, deep, nas.secret(t))

	// The pause of ten minutes lasts until the test ends it.
	bot := `sleep() { if [ "$1" = 600 ]; then until rm wake; do command sleep 0.1; done 2>/dev/null; else command sleep 0.1; fi; }
` + recipe(page).block(t, "holdmail read")
	endPause := func() {
		if err := os.WriteFile(filepath.Join(ann.home, "wake"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	awaitPlace := func(want int) {
		countDown(t, time.Minute, func() (int, string) {
			last, _ := os.ReadFile(filepath.Join(ann.home, "last"))
			number, _ := strconv.Atoi(strings.TrimSpace(string(last)))
			return want - number, "the bot has not saved its place"
		})
	}
	const ring = "You have mail."
	kill := sync.OnceFunc(startScript(t, ann, bot))
	defer kill()
	wantPost(ring)
	awaitPlace(1)

	ann.gets(t, r, from(stranger, "from a stranger"), stranger.secret(t))
	ann.gets(t, r, from(nas, "not proved"), didcrypt.Secret{})
	ann.gets(t, r, from(nas, "@ntfy.conf $(exit) %s \\n *\r\n9 ben:\x00\x1b[2J"), nas.secret(t))
	wantPost(`the nas: @ntfy.conf $(exit) %s \n *  9 ben:  [2J`)
	ann.gets(t, r, from(nas, strings.Repeat("🔥", 5000)), nas.secret(t))
	wantPost("the nas: " + strings.Repeat("🔥", 300))
	endPause()
	wantPost(ring)

	ann.gets(t, r, from(nas, ""), nas.secret(t))
	awaitPlace(6)
	kill()
	if len(posted) > 0 {
		t.Fatalf("ntfy has got %q within the pause", <-posted)
	}
	defer startScript(t, ann, bot)()
	wantPost(ring)
	ann.gets(t, r, from(nas, "after a restart"), nas.secret(t))
	wantPost("the nas: after a restart")
	if got := len(ann.read(t)); got != 7 {
		t.Errorf("%d messages are new for the owner, want 7", got)
	}
}
