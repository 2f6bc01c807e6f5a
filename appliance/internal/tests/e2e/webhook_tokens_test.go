//go:build slow

package e2e

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// keyServices imitates the servers with the keys of Teams and Google Chat, behind a proxy that leads nowhere else.
type keyServices struct {
	env []string // makes a program use them

	mu        sync.Mutex // guards the rest
	keys      map[string]*rsa.PrivateKey
	published string // the id of the only key in the lists; "" makes the servers fail
	calls     int    // for the keys of Teams
}

func startKeyServices(t *testing.T) *keyServices {
	t.Helper()
	s, ca := &keyServices{keys: map[string]*rsa.PrivateKey{}}, newCertificateAuthority(t)
	for _, id := range []string{"old", "new", "unpublished"} {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			t.Fatal(err)
		}
		s.keys[id] = key
	}
	files := ca.issue(t, "login.botframework.com", "www.googleapis.com")
	certificate, err := tls.LoadX509KeyPair(files.Chain, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(s)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		far, errDial := net.Dial("tcp", server.Listener.Addr().String())
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil || errDial != nil {
			return
		}
		defer near.Close()
		io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { io.Copy(far, near); far.Close() }()
		io.Copy(near, far)
	}))
	t.Cleanup(proxy.Close)
	s.env = []string{"HTTPS_PROXY=" + proxy.URL, "https_proxy=" + proxy.URL, "NO_PROXY=", "no_proxy=", "SSL_CERT_FILE=" + ca.File}
	return s
}

func (s *keyServices) publish(id string) (calls int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.published = id
	return s.calls
}

func (s *keyServices) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := s.keys[s.published]
	if key == nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	jwk := fmt.Sprintf(`"kty":"RSA","kid":%q,"e":"AQAB","n":%q`, s.published, base64.RawURLEncoding.EncodeToString(key.N.Bytes()))
	switch r.Host + r.URL.Path {
	case "login.botframework.com/v1/.well-known/openidconfiguration":
		io.WriteString(w, `{"jwks_uri":"https://login.botframework.com/v1/.well-known/keys"}`)
	case "login.botframework.com/v1/.well-known/keys":
		s.calls++
		fmt.Fprintf(w, `{"keys":[{"kty":"EC","kid":"other"},{%s,"x5c":["flawed"],"endorsements":["msteams"]}]}`, jwk)
	case "www.googleapis.com/oauth2/v3/certs":
		fmt.Fprintf(w, `{"keys":[{%s}]}`, jwk)
	case "www.googleapis.com/service_accounts/v1/metadata/x509/chat@system.gserviceaccount.com":
		der, _ := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
		fmt.Fprintf(w, `{%q:%q}`, s.published, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	default:
		http.NotFound(w, r)
	}
}

// tokenHome is a home computer with a hook for each kind of token, whose program accepts everything.
type tokenHome struct {
	*homeComputer
	*keyServices
	hooks  map[string]string // the paths, by name
	claims map[string]string
	events *int
}

func newTokenHome(t *testing.T, flags ...string) tokenHome {
	t.Helper()
	h := tokenHome{pairedHome(t, nil), startKeyServices(t), map[string]string{}, nil, new(int)}
	for name, sender := range map[string][2]string{"teams": {"teams", "app"}, "url": {"googlechat", ""}, "number": {"googlechat", "123"}} {
		own := []string{"--verify", sender[0], "--secret-file", secretFile(t, sender[1]), "--relay", examplePublic}
		h.hooks[name] = h.addHook(t, name, append(own, flags...)...)
	}
	h.claims = map[string]string{
		"teams":  `"iss":"https://api.botframework.com","aud":"app","serviceurl":"https://smba.example/"`,
		"url":    `"iss":"accounts.google.com","email":"chat@system.gserviceaccount.com","email_verified":true,"aud":"` + examplePublic + h.hooks["url"] + `"`,
		"number": `"iss":"chat@system.gserviceaccount.com","aud":"123"`,
	}
	h.command = func() *exec.Cmd { return h.pull() }
	return h
}

func (h tokenHome) pull(flags ...string) *exec.Cmd {
	cmd := h.holdmail(tested, append([]string{"pull", "--relay", h.relay.URL, "--exec", "/bin/true"}, flags...)...)
	cmd.Env = append(cmd.Env, h.keyServices.env...)
	return cmd
}

// sendAll sends a new event to each hook, with a token that names one key and is signed with another, or the same.
func (h tokenHome) sendAll(t *testing.T, named, signer string, issued time.Time) {
	t.Helper()
	for name, path := range h.hooks {
		encode := base64.RawURLEncoding.EncodeToString
		text := encode(fmt.Appendf(nil, `{"alg":"RS256","kid":%q}`, named)) + "." +
			encode(fmt.Appendf(nil, `{%s,"iat":%d,"exp":%d}`, h.claims[name], issued.Unix(), issued.Unix()+3600))
		sum := sha256.Sum256([]byte(text))
		signature, err := rsa.SignPKCS1v15(nil, h.keys[signer], crypto.SHA256, sum[:])
		if err != nil {
			t.Fatal(err)
		}
		*h.events++
		body := fmt.Sprintf(`{"id":%d,"serviceUrl":"https://smba.example/","channelId":"msteams"}`, *h.events)
		h.deliver(t, path, body, "Authorization", "Bearer "+text+"."+encode(signature))
	}
}

// wantStates waits until each hook has these results.
func (h tokenHome) wantStates(t *testing.T, want string) {
	t.Helper()
	got := h.results(t, len(strings.Fields(want))*len(h.hooks))
	for name := range h.hooks {
		if got[name] != want {
			t.Fatalf("%s has the results %q, want %q\n%s", name, got[name], want, h.log)
		}
	}
}

func TestTokensLiveLateForgedAndWithARotatedKey(t *testing.T) {
	t.Parallel()
	h := newTokenHome(t)
	clock := moveToBoard(t, h.relay)
	then := time.Now().Add(-8 * time.Hour)
	clock.set(t, then, true)
	h.relay.start(t)
	h.publish("old")
	mustRun(t, h.pull("--once"))
	h.sendAll(t, "old", "old", then)
	h.sendAll(t, "old", "old", then) // the same token
	clock.pass(t, 8*time.Hour)

	h.publish("new")
	mustRun(t, h.pull("--once"))
	states := "accepted accepted"
	h.wantStates(t, states)

	h.start(t, h.hooks["teams"])
	for _, tt := range []struct {
		published, named, signer string
		issued                   time.Time
		state, cause             string
	}{
		{"new", "new", "new", time.Now(), "accepted", ""},
		{"new", "new", "new", then, "aside", "its token had expired"},
		{"new", "new", "unpublished", time.Now(), "aside", "does not match the sender's key"},
		{"new", "old", "old", time.Now(), "aside", "which the sender had withdrawn"},
		{"new", "unpublished", "unpublished", time.Now(), "aside", "an unknown key"},
		{"unpublished", "unpublished", "unpublished", time.Now(), "accepted", ""},
	} {
		h.publish(tt.published)
		time.Sleep(2 * time.Second) // the relay's clock is only about right
		h.sendAll(t, tt.named, tt.signer, tt.issued)
		states += " " + tt.state
		if h.wantStates(t, states); !strings.Contains(h.log.String(), tt.cause) {
			t.Errorf("the log lacks %q:\n%s", tt.cause, h.log)
		}
	}
	if out := h.run(t, "hook", "test", "teams", "--relay", h.relay.URL); !strings.Contains(out, "accepted") {
		t.Errorf("hook test prints %q", out)
	}
}

func TestEventsWaitAtTheRelayForTheirKeys(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, {"--order", "strict"}} {
		h := newTokenHome(t, flags...)
		other := h.addHook(t, "other")
		h.relay.start(t)
		mustRun(t, h.pull("--once"))
		h.sendAll(t, "new", "new", time.Now())
		h.sendAll(t, "new", "new", time.Now())
		h.deliver(t, other, "{}")
		h.spawn(t)
		if got := h.results(t, 1); got["other"] != "accepted" || h.depth(t) < 6 {
			t.Errorf("without keys, the results are %v, and the relay has %d events; want only the other hook's, and 6", got, h.depth(t))
		}
		eventually(t, time.Minute, func() (bool, string) {
			out, _ := h.holdmail(binary, "doctor", "home", "--relay", h.relay.URL, "--exec", "/bin/true").CombinedOutput()
			return strings.Contains(string(out), "WRONG holdmail pull: the public keys of the sender are not fetched yet"), string(out)
		})

		h.publish("new")
		got := h.results(t, 7)
		if calls := h.publish("new"); got["teams"] != "accepted accepted" || got["url"] != got["teams"] || got["number"] != got["teams"] || calls != 1 {
			t.Errorf("with keys, the results are %v after %d calls for them", got, calls)
		}
	}
}

func TestOneRunAndAReplayFetchTheKeysThatTheyNeed(t *testing.T) {
	t.Parallel()
	h := newTokenHome(t)
	h.run(t, "hook", "secret", "teams", "--secret-file", secretFile(t, "mistyped"))
	if out, err := h.holdmail(binary, "hook", "secret", "number").CombinedOutput(); err == nil {
		t.Errorf("an empty input has replaced the project number: %s", out)
	}
	h.relay.start(t)
	mustRun(t, h.pull("--once"))
	h.sendAll(t, "new", "new", time.Now())
	if out, err := h.pull("--once").CombinedOutput(); err == nil || !strings.Contains(string(out), "holdmail: the public keys of the sender are not fetched yet: https") {
		t.Errorf("without keys, pull ends with %v:\n%s", err, out)
	}
	h.publish("new")
	mustRun(t, h.pull("--once"))
	if got := h.results(t, 3); got["teams"] != "aside" || got["url"] != "accepted" || got["number"] != "accepted" {
		t.Errorf("with keys, the results are %v", got)
	}
	if err := os.Remove(filepath.Join(h.Dir, "state", "holdmail", "pull-sender-keys.json")); err != nil {
		t.Fatal(err)
	}
	h.run(t, "hook", "secret", "teams", "--secret-file", secretFile(t, "app"))
	replay := h.holdmail(binary, "hook", "replay", "--failed")
	replay.Env = append(append(replay.Env, h.keyServices.env...), "HOLDMAIL_PULL_EXEC=/bin/true", "HOLDMAIL_PULL_RELAY="+h.relay.URL)
	mustRun(t, replay)
	h.wantStates(t, "accepted")
}

func TestWeChatPassesItsHandshakeAndIsSignedAgain(t *testing.T) {
	t.Parallel()
	signed := func(at int64) string {
		return fmt.Sprintf("signature=%x&timestamp=%d&nonce=77", sha1.Sum(fmt.Appendf(nil, "%d77token", at)), at)
	}
	h := pairedHome(t, nil)
	script := filepath.Join(h.Dir, "script")
	if err := writeProgram(script, []byte("#!/bin/sh\ngrep -q MsgId && echo \"$HOLDMAIL_QUERY\" >\"$0.query\"\n")); err != nil {
		t.Fatal(err)
	}
	path := h.addHook(t, "wechat", "--to", script, "--verify", "wechat", "--secret-file", secretFile(t, "token"))
	h.command = func() *exec.Cmd { return h.holdmail(tested, "pull", "--relay", h.relay.URL) }
	clock := moveToBoard(t, h.relay)
	then := time.Now().Add(-8 * time.Hour)
	clock.set(t, then, true)
	h.relay.start(t)
	h.run(t, "pull", "--once", "--relay", h.relay.URL)
	h.deliver(t, path+"?"+signed(then.Unix()), "<xml><MsgId>1</MsgId></xml>")
	clock.pass(t, 8*time.Hour)
	h.spawn(t)
	h.results(t, 1)
	got, _ := os.ReadFile(script + ".query")
	query, _ := url.ParseQuery(string(got))
	at, _ := strconv.ParseInt(query.Get("timestamp"), 10, 64)
	if time.Since(time.Unix(at, 0)) > time.Hour || string(got) != signed(at)+"\n" {
		t.Errorf("the script got the query %q, want one that is signed now", got)
	}
	tries := int64(0)
	eventually(t, time.Minute, func() (bool, string) { // pull may be between two polls
		tries++
		a := h.deliver(t, path+"?"+signed(time.Now().Unix()+tries)+"&echostr=4711", "")
		return string(a.Body) == "4711", fmt.Sprint(a.Status, h.log)
	})
	if a := h.deliver(t, path+"?signature=00&timestamp=1&nonce=2&echostr=4711", ""); len(a.Body) > 0 {
		t.Errorf("a forged handshake got %q", a.Body)
	}
}
