//go:build slow

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// push is a request that a push service got.
type push struct {
	at   time.Time
	text string // as the phone shows it
	all  string // the request, for secrets that must not be in it
}

// pushService stands in for a service that can call a phone. It passes the requests that the service
// accepts to the channel.
func pushService(pushes chan<- push, accept func(w http.ResponseWriter, r *http.Request, body string) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		at := time.Now()
		body, err := io.ReadAll(io.LimitReader(r.Body, 64<<10))
		if err != nil || !accept(w, r, string(body)) {
			return
		}
		pushes <- push{at, string(body), fmt.Sprint(r.Method, r.URL, r.Header, string(body))}
	}
}

// ntfy publishes what is posted to a topic, as https://docs.ntfy.sh/publish describes.
func ntfy(w http.ResponseWriter, r *http.Request, body string) bool {
	topic := strings.TrimPrefix(r.URL.Path, "/")
	if (r.Method != http.MethodPost && r.Method != http.MethodPut) || !regexp.MustCompile(`^[-_A-Za-z0-9]{1,64}$`).MatchString(topic) || len(body) > 4096 {
		http.Error(w, `{"code":40401,"http":404,"error":"page not found"}`, http.StatusNotFound)
		return false
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(map[string]any{"id": "sPs71M8A2T", "time": time.Now().Unix(), "event": "message", "topic": topic, "message": body})
	return true
}

// unifiedPush is a push server for the UnifiedPush protocol, which is that of RFC 8030: it requires
// a TTL, and answers 201.
func unifiedPush(w http.ResponseWriter, r *http.Request, body string) bool {
	switch {
	case r.Method != http.MethodPost:
		w.WriteHeader(http.StatusMethodNotAllowed)
	case !regexp.MustCompile(`^[0-9]+$`).MatchString(r.Header.Get("TTL")):
		http.Error(w, "missing TTL", http.StatusBadRequest)
	case len(body) == 0 || len(body) > 4096:
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	default:
		w.Header().Set("TTL", r.Header.Get("TTL"))
		w.Header().Set("Location", "/message/1")
		w.WriteHeader(http.StatusCreated)
		return true
	}
	return false
}

// homeAssistant runs the automations of a webhook. It answers 200 to unknown ids, too.
func homeAssistant(w http.ResponseWriter, r *http.Request, body string) bool {
	if r.Method != http.MethodPost && r.Method != http.MethodPut {
		w.WriteHeader(http.StatusMethodNotAllowed)
		return false
	}
	if strings.Contains(r.Header.Get("Content-Type"), "json") && !json.Valid([]byte(body)) {
		return false // it logs an error and runs nothing
	}
	return r.URL.Path == "/api/webhook/holdmail-wFx3"
}

// gotify takes a message for the token of an application. Its field "message" is required.
func gotify(w http.ResponseWriter, r *http.Request, body string) bool {
	var m struct{ Message string }
	switch {
	case r.URL.Path != "/message" || r.URL.Query().Get("token") != "AwFx3":
		w.WriteHeader(http.StatusUnauthorized)
	case r.Header.Get("Content-Type") != "application/json" || json.Unmarshal([]byte(body), &m) != nil || m.Message == "":
		w.WriteHeader(http.StatusBadRequest)
	default:
		return true
	}
	return false
}

// A wrong token is reported without the URL. With the right one, each fetch lets the next call come after one interval.
func TestNotificationsThroughGotify(t *testing.T) {
	t.Parallel()
	owner, pushes, file := newWallet(t), make(chan push, 20), filepath.Join(t.TempDir(), "owners")
	server := httptest.NewServer(pushService(pushes, gotify))
	t.Cleanup(server.Close)
	allow := func(token string) {
		mustRun(t, exec.Command(binary, "mailbox", "allow", owner.DID, "--notify", server.URL+"/message?token="+token, "--file", file))
	}
	allow("Awrong")
	r := startRelay(t, "HOLDMAIL_NOTIFY_INTERVAL=1", "HOLDMAIL_MAILBOXES="+file, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "s"))
	mustDeposit(t, r, envelope(700, "first", owner))
	r.logs(t, "notification dropped")
	for _, args := range [][]string{{"status"}, {"status", "--json"}, {"doctor", "relay"}} {
		out, _ := r.command(args...).CombinedOutput()
		if !strings.Contains(string(out), "the URL answered 401") || strings.Contains(string(out), "Awrong") || strings.Contains(string(out), owner.DID) != (args[0] == "doctor") {
			t.Errorf("%s must name the failure, no secret, and the owner only for doctor:\n%s", args, out)
		}
	}
	allow("AwFx3")
	for i := range 9 { // without the fetches, the last call would wait longer than awaitPush
		if _, err := r.fetch(owner); err != nil {
			t.Fatal(err)
		}
		mustDeposit(t, r, envelope(700, fmt.Sprint(i), owner))
		if p := awaitPush(t, r, pushes); p.text != `{"message":"You have mail.","priority":5}` {
			t.Errorf("the call is %s", p.all)
		}
	}
}

// The recipes of docs/notify.md.
func TestNotificationsThroughPushServices(t *testing.T) {
	t.Parallel()
	r := newRelay(t, "HOLDMAIL_NOTIFY_INTERVAL=2")
	file := filepath.Join(r.Dir, "owners")
	r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+file)
	services := map[string]struct {
		path   string
		accept func(http.ResponseWriter, *http.Request, string) bool
		pushes chan push
		owner  wallet
	}{
		"ntfy":           {"/mail-wFx3", ntfy, make(chan push, 10), newWallet(t)},
		"UnifiedPush":    {"/upwFx3?up=1", unifiedPush, make(chan push, 10), newWallet(t)},
		"Home Assistant": {"/api/webhook/holdmail-wFx3", homeAssistant, make(chan push, 10), newWallet(t)},
	}
	for _, s := range services {
		server := httptest.NewServer(pushService(s.pushes, s.accept))
		t.Cleanup(server.Close)
		if out, err := exec.Command(binary, "mailbox", "allow", s.owner.DID, "--notify", server.URL+s.path, "--file", file).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	r.start(t)
	for name, s := range services {
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			ids := []string{mustDeposit(t, r, envelope(700, "first", s.owner))}
			first := awaitPush(t, r, s.pushes)
			for i := range 5 {
				ids = append(ids, mustDeposit(t, r, envelope(700, fmt.Sprint(i), s.owner)))
			}
			intervals := int(time.Since(began) / (2 * time.Second)) // that ended between the deposits
			second := awaitPush(t, r, s.pushes)
			if pause := second.at.Sub(began); pause < 2*time.Second {
				t.Errorf("two calls within %v, want at least 2s", pause)
			}
			for _, secret := range append(ids, s.owner.DID, s.owner.KeyID()) {
				if strings.Contains(first.all+second.all, secret) {
					t.Errorf("the call contains %s: %s", secret, first.all)
				}
			}
			if first.text != "You have mail." {
				t.Errorf("the phone shows %q", first.text)
			}
			time.Sleep(2500 * time.Millisecond)
			if len(s.pushes) > intervals {
				t.Errorf("another call for no new mail: %+v", <-s.pushes)
			}
		})
	}
}

func awaitPush(t testing.TB, r *relay, pushes <-chan push) push {
	t.Helper()
	select {
	case p := <-pushes:
		return p
	case <-time.After(2 * time.Minute):
		t.Fatalf("no call came within two minutes\n%s", r.log)
		return push{}
	}
}

// A URL that never answers delays no deposit.
func TestASlowURLDoesNotDelayDeposits(t *testing.T) {
	t.Parallel()
	ann := newWallet(t)
	var begun, ended atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begun.Add(1)
		defer ended.Add(1)
		neverAnswer(w, r)
	}))
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	r := newRelay(t, "HOLDMAIL_NOTIFY_INTERVAL=1")
	file := filepath.Join(r.Dir, "owners")
	r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+file)
	if out, err := exec.Command(binary, "mailbox", "allow", ann.DID, "--notify", server.URL, "--file", file).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	r.start(t)
	deposits, during := 0, 0
	countDown(t, time.Minute, func() (int, string) {
		calls := begun.Load()
		deposits++
		mustDeposit(t, r, envelope(700, fmt.Sprint(deposits), ann))
		if ended.Load() < calls {
			during++
		}
		return 20 - during, fmt.Sprintf("%d of %d deposits began and ended during one call to the URL", during, deposits)
	})
	r.stop(t)
}

// The relay and the push service have public addresses here.
func TestAWalletSetsAURLForNotifications(t *testing.T) {
	t.Parallel()
	i := newInternet(t)
	i.Env = append(i.Env, "HOLDMAIL_PUBLIC_URL=https://relay.invalid", "HOLDMAIL_NOTIFY_INTERVAL=1")
	i.stop(t)
	i.start(t)
	pushes := make(chan push, 10)
	certificate := i.ca.issue(t, farHost)
	serveTLS(t, i.cable.listen(t, farHost+":443"), certificate, pushService(pushes, unifiedPush))
	ann := newWallet(t)
	target := "https://" + farHost + "/upwFx3?up=1"

	wantAnswer := func(a answer, status int, want string) {
		t.Helper()
		if a.Status != status || !strings.Contains(string(a.Body), want) {
			t.Fatalf("%d %s, want %d %s\n%s", a.Status, a.Body, status, want, i.log)
		}
	}
	wantAnswer(i.notify(t, ann, extra{"url": target}), http.StatusAccepted, `{"confirmed":false}`)
	text := awaitPush(t, i.relay, pushes).text
	code, rest, _ := strings.Cut(text, " ")
	if !regexp.MustCompile(`^[0-9]{8}$`).MatchString(code) || !strings.Contains(rest, "https://relay.invalid/didcomm") {
		t.Errorf("the code is sent as %q", text)
	}
	mustDeposit(t, i.relay, envelope(700, "before it is confirmed", ann))
	wantRefusal(t, i.notify(t, ann, extra{"url": target, "code": "x"}), http.StatusBadRequest)
	wantRefusal(t, i.notify(t, newWallet(t), extra{"url": target, "code": code}), http.StatusBadRequest)
	wantAnswer(i.notify(t, ann, extra{"url": target, "code": code}), http.StatusOK, `"confirmed":true,"expires":"`)

	i.stop(t) // the URL survives a restart
	i.start(t)
	mustDeposit(t, i.relay, envelope(700, "after it is confirmed", ann))
	if text := awaitPush(t, i.relay, pushes).text; text != "You have mail." {
		t.Errorf("the phone shows %q", text)
	}
	wantAnswer(i.notify(t, ann, extra{"url": ""}), http.StatusOK, `{"confirmed":false}`)
	mustDeposit(t, i.relay, envelope(700, "after it was removed", ann))

	// A plain proof, which another relay could have got, sets nothing.
	wantRefusal(t, i.post(t, "/api/v1/notify", "application/json", string(ann.proofWith(challenge(t, i.relay), extra{"url": target}))), http.StatusBadRequest)
	for _, url := range []any{"http://" + farHost + "/", "https://" + farHost + ":8443/", "ftp://x", 7, nil} {
		wantRefusal(t, i.notify(t, ann, extra{"url": url}), http.StatusBadRequest)
	}

	// The answer for a private address is the same, and the relay does not connect to it.
	address(t, i.cable.clients, "10.9.0.1/8")
	address(t, i.cable.relay, "10.9.0.2/8")
	private := i.cable.listen(t, "10.9.0.1:443")
	connected := make(chan net.Addr, 1)
	go func() {
		if conn, err := private.Accept(); err == nil {
			connected <- conn.RemoteAddr()
			conn.Close()
		}
	}()
	wantAnswer(i.notify(t, ann, extra{"url": "https://10.9.0.1/"}), http.StatusAccepted, `{"confirmed":false}`)
	time.Sleep(2 * time.Second)
	if len(connected) > 0 {
		t.Error("the relay called a private address for a client")
	}
	if len(pushes) > 0 {
		t.Errorf("a call came that must not: %+v", <-pushes)
	}
}
