package statuspage

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/status"
)

// start serves a page with these figures until the test ends, and returns a link to it.
func start(t testing.TB, figures status.Snapshot) (s *Server, link string) {
	t.Helper()
	s = New(Options{
		Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler),
		Status: func(context.Context) status.Snapshot { return figures },
	})
	run(t, s)
	link, err := s.Link()
	if err != nil {
		t.Fatal(err)
	}
	return s, link
}

// run runs s until the test ends or stop is called.
func run(t testing.TB, s *Server) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan bool)
	go func() {
		defer close(ended)
		s.Serve(ctx)
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	return stop
}

// call sends a request as the page's script does, and returns the status code and the body.
func call(t testing.TB, method, url, secret string, change ...func(*http.Request)) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+secret)
	for _, f := range change {
		f(r)
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Access-Control-Allow-Origin", "Set-Cookie"} {
		if value := res.Header.Get(name); value != "" {
			t.Errorf("%s %s sets %s to %q", method, url, name, value)
		}
	}
	return res.StatusCode, string(body)
}

// login exchanges a link for the secret of a session.
func login(t testing.TB, link string) (base, session string) {
	t.Helper()
	base, secret, _ := strings.Cut(link, "#")
	code, body := call(t, "POST", base+"session", secret)
	var answer struct{ Session string }
	if err := json.Unmarshal([]byte(body), &answer); err != nil || code != http.StatusOK {
		t.Fatalf("starting a session: %d %s, %v", code, body, err)
	}
	return base, answer.Session
}

func TestALinkStartsOneSession(t *testing.T) {
	_, link := start(t, status.Snapshot{Version: "v1"})
	base, session := login(t, link)
	for range 2 {
		code, body := call(t, "GET", base+"state", session)
		var got state
		if err := json.Unmarshal([]byte(body), &got); err != nil || code != http.StatusOK || got.Status.Version != "v1" || len(got.Findings) == 0 {
			t.Errorf("state: %d %s, %v", code, body, err)
		}
	}
	if code, _ := call(t, "POST", base+"session", strings.TrimPrefix(link, base+"#")); code != http.StatusUnauthorized {
		t.Errorf("the link works again: %d", code)
	}
}

func TestTheAddressForSendersIsTheOneThatAFriendCanUse(t *testing.T) {
	const private, onion = "http://192.168.1.5:4236/didcomm", "http://abc.onion/didcomm"
	_, link := start(t, status.Snapshot{Endpoint: private, Addresses: []status.Address{{Kind: status.LocalNetwork, URL: private}, {Kind: status.Onion, URL: onion}}})
	base, session := login(t, link)
	_, body := call(t, "GET", base+"state", session)
	var got state
	want := senders{onion, "only those who have Tor can reach this address", encodeQR(onion)}
	if err := json.Unmarshal([]byte(body), &got); err != nil || !reflect.DeepEqual(got.Senders, want) {
		t.Errorf("got %+v, %v; want %+v", got.Senders, err, want)
	}
}

func TestOthersDoNotGetTheFigures(t *testing.T) {
	_, link := start(t, status.Snapshot{Version: "v1"})
	base, session := login(t, link)
	host := func(host string) func(*http.Request) {
		return func(r *http.Request) { r.Host = host }
	}
	for _, tt := range []struct {
		name, method, path, secret string
		change                     func(*http.Request)
		want                       int
	}{
		{"another user without a secret", "GET", "state", "", host("127.0.0.1"), 401},
		{"another user who guesses", "GET", "state", "AAAAAAAAAAAAAAAAAAAAAAAAAA", host("127.0.0.1"), 401},
		{"another user who starts a session", "POST", "session", "", host("127.0.0.1"), 401},
		{"a session is not a link", "POST", "session", session, host("127.0.0.1"), 401},
		{"a page of another domain that leads here", "GET", "state", session, host("evil.example:4238"), 421},
		{"a domain that begins like an address", "GET", "state", session, host("127.0.0.1.evil.example"), 421},
		{"a page that asks whether it may send the secret", "OPTIONS", "state", "", host("127.0.0.1"), 405},
		{"a form", "POST", "state", "", host("127.0.0.1"), 405},
		{"the owner through a tunnel", "GET", "state", session, host("localhost:9999"), 200},
		{"the owner by IPv6", "GET", "state", session, host("[::1]:4238"), 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got, body := call(t, tt.method, base+tt.path, tt.secret, tt.change); got != tt.want || got != 200 && strings.Contains(body, "v1") {
				t.Errorf("%d %s, want %d", got, body, tt.want)
			}
		})
	}
}

// The browser runs only the script of the document, and loads nothing from elsewhere.
func TestTheDocumentStandsAlone(t *testing.T) {
	_, link := start(t, status.Snapshot{})
	res, err := http.Get(link)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	document, policy := string(body), res.Header.Get("Content-Security-Policy")
	for _, want := range []string{"default-src 'none'", "frame-ancestors 'none'", "script-src 'sha256-", "style-src 'sha256-"} {
		if !strings.Contains(policy, want) {
			t.Errorf("the policy %q does not contain %q", policy, want)
		}
	}
	if strings.Contains(policy, "unsafe") || strings.Count(document, "<script") != 1 || strings.Count(document, "<style") != 1 {
		t.Errorf("the policy is %q, and must allow one script and one style", policy)
	}
	for _, bad := range []string{" src=", "@import", "innerHTML", "//cdn"} {
		if strings.Contains(document, bad) {
			t.Errorf("the document contains %q", bad)
		}
	}
}

func TestThePageOpensWithTheFirstLink(t *testing.T) {
	free := porttest.Listen(t)
	address := free.Addr().String()
	s := New(Options{Listen: address, Log: slog.New(slog.DiscardHandler)})
	stop := run(t, s)
	if _, err := s.Link(); err == nil {
		t.Error("Link returns no error while another program has the port")
	}
	free.Close()
	if link, err := s.Link(); err != nil || !strings.HasPrefix(link, "http://"+address+"/#") {
		t.Errorf("Link = %q, %v", link, err)
	}
	stop()
	if _, err := net.Dial("tcp", address); err == nil {
		t.Error("the page is open after the stop")
	}
	if _, err := s.Link(); err == nil {
		t.Error("Link returns no error after the stop")
	}
	if _, err := New(Options{}).Link(); !errors.Is(err, ErrOff) {
		t.Errorf("Link = %v without a place for the page, want %v", err, ErrOff)
	}
}

func TestOnlyTheOwnerCanOpenTheSocketOfThePage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	s := New(Options{Listen: path, Log: slog.New(slog.DiscardHandler)})
	run(t, s)
	link, err := s.Link()
	if err != nil || !strings.HasPrefix(link, "http://127.0.0.1:4238/#") {
		t.Errorf("Link = %q, %v", link, err)
	}
	if info, err := os.Lstat(path); err != nil || info.Mode() != fs.ModeSocket|0o600 {
		t.Errorf("the socket is %v, %v", info, err)
	}
}

func TestTheLogHasNoSecret(t *testing.T) {
	var log bytes.Buffer
	s := New(Options{
		Listen: "127.0.0.1:0", Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Status: func(context.Context) status.Snapshot { panic("a bug") },
	})
	stop := run(t, s)
	link, err := s.Link()
	if err != nil {
		t.Fatal(err)
	}
	base, session := login(t, link)
	r, err := http.NewRequestWithContext(t.Context(), "GET", base+"state", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+session)
	if _, err := http.DefaultClient.Do(r); err == nil {
		t.Error("the call succeeds in spite of a panic")
	}
	stop()
	if text := log.String(); !strings.Contains(text, "a bug") || strings.Contains(text, session) || strings.Contains(text, strings.TrimPrefix(link, base+"#")) {
		t.Errorf("the log must have the panic, and no secret:\n%s", text)
	}
}

// A finding or a refusal may begin with a path or a command, such as /var/lib/holdmail.
func TestOnlyFixedWordsGetACapital(t *testing.T) {
	html, err := os.ReadFile("page.html")
	if err != nil {
		t.Fatal(err)
	}
	for _, rule := range regexp.MustCompile(`([^,\n]+)::first-letter`).FindAllSubmatch(html, -1) {
		if got := strings.TrimSpace(string(rule[1])); got != "#reach" && got != "#addresses dt" {
			t.Errorf("the text of %q gets a capital, want it unchanged", got)
		}
	}
}
