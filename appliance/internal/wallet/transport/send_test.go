package transport

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

type reply struct {
	status           int
	retryAfter, body string
}

// replying returns the URL of a server that gives these replies to posts, and then the last one again.
func replying(t *testing.T, replies []reply) (url string, posts *atomic.Int32) {
	posts = new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			io.WriteString(w, `{"challenge":"`+strings.Repeat("c", 43)+`"}`)
			return
		}
		next := replies[min(int(posts.Add(1)), len(replies))-1]
		w.Header().Set("Retry-After", next.retryAfter)
		w.WriteHeader(next.status)
		io.WriteString(w, next.body)
	}))
	t.Cleanup(server.Close)
	return server.URL, posts
}

func TestSendFollowsTheAnswers(t *testing.T) {
	sender, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	const s = time.Second
	for _, tt := range []struct {
		name    string
		via     bool
		replies []reply
		pauses  []time.Duration
		code    int
		reason  string
	}{
		{name: "an agent", replies: []reply{{202, "", ""}}},
		{name: "a relay of Archon", replies: []reply{{404, "", ""}, {200, "", `{"ids":["a"]}`}}},
		{name: "busy for a while", replies: []reply{{429, "4", ""}, {503, "", ""}, {202, "", ""}}, pauses: []time.Duration{4 * s, 2 * s}},
		{name: "always busy", replies: []reply{{503, "", ""}}, pauses: []time.Duration{s, 2 * s, 4 * s}, code: 75, reason: "now (503 Service Unavailable)"},
		{name: "busy for long", replies: []reply{{429, "60", `{"error":"Rate limit exceeded"}`}}, code: 75, reason: "(429: Rate limit exceeded), and asks to wait 1m0s"},
		{name: "refused", replies: []reply{{403, "", `{"error":"no\u001b\n","code":"policy_rejected"}`}}, code: 1, reason: `refused the message (403: no\x1b\n)`},
		{name: "a proxy whose relay starts", replies: []reply{{404, "", "not found"}, {404, "", "not found"}, {202, "", ""}}, pauses: []time.Duration{s}},
		{name: "denied by a proxy", replies: []reply{{403, "", "<html>"}}, pauses: []time.Duration{s, 2 * s, 4 * s}, code: 75, reason: "may be from a proxy"},
		{name: "the sender's relay has forgotten its challenge", via: true, replies: []reply{{401, "", `{"error":"unknown challenge"}`}, {200, "", `{"ids":[]}`}}, pauses: []time.Duration{s}},
		{name: "JSON from the proxy of the sender's relay", via: true, replies: []reply{{200, "", `{"message":"log in"}`}}, pauses: []time.Duration{s, 2 * s, 4 * s}, code: 75, reason: "does not confirm"},
		{name: "an endpoint that the sender's relay never calls", via: true, replies: []reply{{400, "", `{"error":"clearnet endpoint must use https"}`}}, code: 1, reason: "refused the message (400: clearnet"},
		{name: "denied by the sender's relay", via: true, replies: []reply{{403, "", `{"error":"this relay does this only for the owners on its list"}`}}, code: 1, reason: "refused the message (403: this relay does"},
		{name: "a web page", replies: []reply{{200, "", "<html>"}}, pauses: []time.Duration{s, 2 * s, 4 * s}, code: 75, reason: "does not come from a relay"},
		{name: "a redirect", replies: []reply{{307, "", ""}}, pauses: []time.Duration{s, 2 * s, 4 * s}, code: 75, reason: "(307 Temporary Redirect) may be from a proxy"},
		{name: "too large behind the sender's relay", via: true, replies: []reply{{502, "", `{"error":"delivery to a.example failed: 413"}`}}, code: 1, reason: "too large for the recipient's relay"},
		{name: "too large for the sender's relay", via: true, replies: []reply{{413, "", ""}}, code: 1, reason: "too large for your relay"},
		{name: "down behind the sender's relay", via: true, replies: []reply{{502, "11", `{"error":"down"}`}}, code: 75, reason: "cannot be reached by your relay: down"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url, _ := replying(t, tt.replies)
			var pauses []time.Duration
			way := Sender{Identity: sender, Private: true, Until: time.Now().Add(time.Hour), Pause: func(_ context.Context, d time.Duration, why error) error {
				if d > 4*s { // the last error stands
					return why
				}
				pauses = append(pauses, d)
				return nil
			}}
			if tt.via {
				way.Via = url
			}
			err := way.Retry(t.Context(), func() (time.Duration, error) {
				err := way.Send(t.Context(), url, []byte("{}"))
				return WaitAfter(err), err
			})
			if (err == nil) != (tt.code == 0) || err != nil && (cli.ExitCode(err) != tt.code || !strings.Contains(err.Error(), tt.reason)) {
				t.Errorf("Send = %v, want the exit code %d and %q", err, tt.code, tt.reason)
			}
			if !slices.Equal(pauses, tt.pauses) {
				t.Errorf("the pauses are %v, want %v", pauses, tt.pauses)
			}
		})
	}
}

func TestARefusalArrivesDuringTheUpload(t *testing.T) {
	url, _ := replying(t, []reply{{413, "", ""}})
	if err := (Sender{Private: true}).Send(t.Context(), url, make([]byte, 32<<20)); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("Send = %v, want too large", err)
	}
}

func TestADIDCannotMakeThisMachineCallItself(t *testing.T) {
	url, posts := replying(t, []reply{{202, "", ""}})
	for _, endpoint := range []string{url, strings.Replace(url, "127.0.0.1", "localhost", 1), strings.Replace(url, "http://127.0.0.1", "https://[::ffff:127.0.0.1]", 1)} {
		err := Sender{Own: []string{"https://relay.example"}}.Send(t.Context(), endpoint, []byte("{}"))
		if err == nil || cli.ExitCode(err) != 1 || !strings.Contains(err.Error(), "--private") || posts.Load() != 0 {
			t.Errorf("%s: %v after %d posts, want a refusal", endpoint, err, posts.Load())
		}
	}
}

func TestASenderAtHomeReachesTheRelaysOfItsNeighbours(t *testing.T) {
	const onion = "http://duckduckgogg42xjoc72x3sjasowoarfbgcmvfimaftt6twagswzczad.onion"
	for _, tt := range []struct {
		own, socks, path string
		posts            int32
	}{
		{own: "http://localhost:1", path: "/didcomm", posts: 1},
		{own: "https://192.168.1.20", path: "/didcomm/", posts: 1},
		{own: "http://pi.local:4236", posts: 1},
		{own: "http://pi:4236", posts: 1},
		{path: "/didcomm", posts: 1},
		{own: "http://localhost:1", path: "/reboot"},
		{own: "http://localhost:1", path: "/reboot/didcomm"},
		{own: "http://localhost:1", path: "/didcomm/../reboot"},
		{own: "http://localhost:1", path: "/didcomm", socks: porttest.Closed(t)},
		{own: "http://localhost:1", path: "/didcomm?reboot"},
		{own: onion, path: "/didcomm"},
	} {
		url, posts := replying(t, []reply{{202, "", ""}})
		err := Sender{socks: tt.socks, Own: strings.Fields(tt.own)}.Send(t.Context(), url+tt.path, []byte("{}"))
		if posts.Load() != tt.posts || errors.Is(err, errPrivate) != (tt.posts == 0) {
			t.Errorf("%+v: %v after %d posts", tt, err, posts.Load())
		}
	}
}

func TestALocalNameIsPrivate(t *testing.T) {
	for private, want := range map[bool]error{false: errPrivate, true: nil} {
		if _, err := (Network{}).Foreign("http://Pi.local.:4236/didcomm", private); err != want {
			t.Errorf("with private = %t, Foreign = %v, want %v", private, err, want)
		}
	}
}

func TestAFailureOfTheProxyIsSaidInWords(t *testing.T) {
	proxy := porttest.Listen(t)
	go func() {
		defer proxy.Close()
		if conn, err := proxy.Accept(); err == nil {
			defer conn.Close()
			proxy.Close()
			io.WriteString(conn, "\x05\x00"+"\x05\x04\x00\x01\x00\x00\x00\x00\x00\x00") // host unreachable
			io.Copy(io.Discard, conn)
		}
	}()
	socks := proxy.Addr().String()
	for _, want := range []string{"the SOCKS proxy gets no connection to it", "no SOCKS proxy listens at " + socks} {
		err := Sender{socks: socks}.Send(t.Context(), "https://relay.example", []byte("{}"))
		if err == nil || cli.ExitCode(err) != cli.ExitLater || !strings.HasSuffix(err.Error(), "cannot be reached: "+want) {
			t.Errorf("Send = %v, want %q", err, want)
		}
	}
}

func TestPrivateAllowsOnlyHomeNetworks(t *testing.T) {
	for address, want := range map[string]bool{"192.168.1.20": true, "fd00::1": true, "100.64.0.1": true, "169.254.1.1": false, "fe80::1": false, "224.0.0.1": false, "0.0.0.0": false} {
		got := isHome(netip.MustParseAddr(address))
		if got != want {
			t.Errorf("isHome(%s) = %t, want %t", address, got, want)
		}
	}
}

func TestPlainHTTPIsNotSentToTheInternet(t *testing.T) {
	url, _ := replying(t, nil)
	if _, err := (Network{socks: strings.TrimPrefix(url, "http://")}).Foreign("http://relay.example", true); err != errPlainHTTP {
		t.Errorf("Foreign = %v, want %v", err, errPlainHTTP)
	}
}

func TestParseRelayAddsTheScheme(t *testing.T) {
	for typed, want := range map[string]safehttp.Endpoint{
		"Relay.example/":            {Scheme: "https", Host: "relay.example", Port: 443},
		"pi.local:4236/didcomm":     {Scheme: "http", Host: "pi.local", Port: 4236, Path: "/didcomm"},
		"192.168.1.20:4236":         {Scheme: "http", Host: "192.168.1.20", Port: 4236},
		"[::1]:4236":                {Scheme: "http", Host: "::1", Port: 4236},
		"ann":                       {},
		"ftp://relay.example":       {},
		"https://relay.example ann": {},
	} {
		if got, err := ParseRelay(typed); got != want || (err != nil) != (want.Host == "") {
			t.Errorf("ParseRelay(%q) = %v, %v; want %v", typed, got, err, want)
		}
	}
}

func TestAnUntrustedCertificateIsNotTriedAgain(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	err := Sender{Private: true}.Send(t.Context(), server.URL, []byte("{}"))
	if err == nil || cli.ExitCode(err) != cli.ExitFailed || !strings.Contains(err.Error(), "is not trusted") {
		t.Errorf("Send = %v, want a lasting error about the certificate", err)
	}
}

func TestA403ForAnExitOfTorNamesTheSetting(t *testing.T) {
	for advice, byExit := range map[string]bool{"": false, outgoing.AllowDirect: true} {
		err := call{endpoint: "https://relay.example", exitAdvice: advice, err: &client.Error{Status: http.StatusForbidden}}.result()
		if strings.Contains(err.Error(), "HOLDMAIL_HIDE_IP=off") != byExit {
			t.Errorf("through an exit = %v: %v", byExit, err)
		}
	}
}
