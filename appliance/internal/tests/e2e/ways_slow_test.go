//go:build slow

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// otherWays returns the ways that need other programs. nginx and Caddy have the configuration of the docs, with
// another name, other ports and a certificate.
func otherWays() []way {
	return []way{
		{name: "nginx", http2: true, open: func(t testing.TB, e *entrance) {
			e.behindWebServer(t, func(port, dir string, p pair) (*exec.Cmd, string) {
				certificate := fmt.Sprintf("ssl_certificate %s;\nssl_certificate_key %s;\n", p.Chain, p.Key)
				return nginx(t, port+" ssl http2", dir, "", certificate+examples(t, "proxy.md", "nginx"))
			})
		}},
		{name: "Caddy", http2: true, open: func(t testing.TB, e *entrance) {
			e.behindWebServer(t, func(port, dir string, p pair) (*exec.Cmd, string) {
				site := fmt.Sprintf("https://%s:%s {\ntls %s %s", e.host, port, p.Chain, p.Key)
				return caddy(t, port, dir, strings.Replace(examples(t, "proxy.md", "Caddy"), "mail.example.org {", site, 1))
			})
		}},
		{name: "a gateway of Archon", hidesClient: true, chunksGet: http.StatusBadGateway, open: func(t testing.TB, e *entrance) {
			port := porttest.Reserved(t)
			e.startFront(t, exec.Command(program(t, "node"), "gateway.mjs", port, "http://127.0.0.1:"+e.port))
			e.origin = "http://" + net.JoinHostPort(e.host, port)
		}},
	}
}

func TestWaysInFromAnotherMachine(t *testing.T) {
	t.Parallel()
	for _, w := range append(sized(goWays()[:1], goWays()), otherWays()...) {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			checkContract(t, openEntrance(t, w, twoMachines(t)))
		})
	}
}

func TestWaysInCarryAnEnvelopeOfALibraryOverAKill(t *testing.T) {
	t.Parallel()
	e, wallets := openEntrance(t, goWays()[2], twoMachines(t)), startLibrary(t, "didcomm-node")
	packer := startProgram(t) // the library posts what it packs
	ann, bob := wallets.create(t, packer.URL), wallets.create(t, packer.URL+"/bob")
	photo := make([]byte, 2_850_000)
	rand.Read(photo)
	file := base64.StdEncoding.EncodeToString(photo)
	wallets.do(t, extra{"send": extra{"from": ann, "to": bob, "text": "look", "file": extra{"name": "photo", "content": file}}})
	packed := packer.await(t, "/bob", http.StatusOK, 1)[0].Body
	if len(packed) < 5_000_000 {
		t.Fatalf("the envelope has %d bytes, want more than 5 MB", len(packed))
	}
	wantType(t, bodyForm{}.post(t, e, []byte(packed)), http.StatusOK)
	e.restart(t, t)

	here := *e // the library runs outside of both machines
	here.site = loopbackSite()
	address := here.startTCPProxy(t, 1, func() (net.Conn, error) { return net.Dial("unix", e.socket) })
	opened := wallets.do(t, extra{"open": wallets.fetchOne(t, &relay{URL: "http://" + address}, bob)}).Message
	if opened.From != ann || opened.Body.Content != "look" || len(opened.Attachments) != 1 || opened.Attachments[0].Data.Base64 != file {
		t.Errorf("the library opens %q from %s with %d attachments, want the photo of %s", opened.Body.Content, opened.From, len(opened.Attachments), ann)
	}
}

// twoMachines returns a relay's machine and a client's, each with a public address. The client is curl.
func twoMachines(t testing.TB) site {
	const host = "11.22.33.1"
	n := newNetwork(t)
	address(t, n.relay, host+"/24")
	address(t, n.clients, publicClient+"/24")
	relayMachine := network{clients: n.relay}
	return site{
		host: host, apart: true, onRelay: []string{"ip", "netns", "exec", n.relay}, onClient: []string{"ip", "netns", "exec", n.clients},
		listen: relayMachine.listen,
		dial: func(ctx context.Context, address string) (net.Conn, error) {
			return relayMachine.dial(ctx, "127.0.0.1", address)
		},
		transport: newCurlTransport,
	}
}

// behindWebServer starts a web server with HTTPS. The function server returns its command, and the
// configuration for the file proxy.conf of dir.
func (e *entrance) behindWebServer(t testing.TB, server func(port, dir string, p pair) (*exec.Cmd, string)) {
	e.set(settings(examples(t, "proxy.md", "Set up the relay"))...)
	port, dir := porttest.Reserved(t), t.TempDir()
	cmd, text := server(port, dir, e.ca.issue(t, e.host))
	if err := os.WriteFile(filepath.Join(dir, "proxy.conf"), []byte(strings.ReplaceAll(text, ":4236", ":"+e.port)), 0o600); err != nil {
		t.Fatal(err)
	}
	e.startFront(t, cmd)
	e.origin = "https://" + net.JoinHostPort(e.host, port)
}

// startFront runs a program on the relay's machine until the test ends.
func (e *entrance) startFront(t testing.TB, cmd *exec.Cmd) {
	front := process{command: func() *exec.Cmd { return onMachine(e.onRelay, cmd) }}
	front.spawn(t)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s wrote:\n%s", cmd.Args[0], front.log)
		}
	})
}

func TestSelftestFindsTheMistakesOfAProxy(t *testing.T) {
	t.Parallel()
	atEndpoint := func(r *http.Request) bool { return r.URL.Path == "/didcomm" }
	isLarge := func(r *http.Request) bool { return r.ContentLength > 1<<20 }
	endsWith := func(end string) func(*http.Request) bool {
		return func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, end) }
	}
	for _, tt := range []struct {
		name   string
		takes  func(*http.Request) bool // the requests that the proxy answers itself
		status int
		code   int
		says   string
	}{
		{"no mistake", endsWith("/nothing"), 0, 0, "ok    send the largest envelope"},
		{"no route for the endpoint", atEndpoint, 404, 0, "/didcomm gets 404"},
		{"an empty 200 at the endpoint", atEndpoint, 200, 1, "the answer is 200, but nothing was stored"},
		{"a redirect at the endpoint", atEndpoint, 301, 1, "answered 301"},
		{"a limit of 1 MB", isLarge, 413, 1, "the relay takes 5242880 bytes, but something in front of it answers 413"},
		{"a firewall", endsWith("/messages"), 403, 1, `"deposit an envelope": the relay answered 403`},
		{"no fetches", endsWith("/fetch"), 502, 1, `"prove control and fetch": the relay answered 502`},
	} {
		for kind, owners := range map[string]string{"open": "", "closed": newWallet(t).DID} {
			if kind == "closed" && tt.name == "no fetches" {
				continue // a closed relay has nothing to fetch
			}
			t.Run(tt.name+", "+kind, func(t *testing.T) {
				r := startRelay(t, "HOLDMAIL_MAILBOXES="+owners)
				passOn := proxytest.To(r.URL).ServeHTTP
				proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
					if tt.takes(q) {
						w.WriteHeader(tt.status)
					} else {
						passOn(w, q)
					}
				}))
				defer proxy.Close()
				stdout, stderr, code := outcomeOf(t, newPenPal(t).command("selftest", "--largest", proxy.URL+"/didcomm"))
				if code != tt.code || !strings.Contains(stdout+stderr, tt.says) {
					t.Errorf("selftest exits with %d, want %d and %q:\n%s%s", code, tt.code, tt.says, stdout, stderr)
				}
				wantNoTrace(t, r)
			})
		}
	}
}

// wantNoTrace fails the test if the relay has mail, or has counted a refusal.
func wantNoTrace(t testing.TB, r *relay) {
	t.Helper()
	out, _ := r.command("status", "--json").Output() // its exit code reports problems of the relay
	var s struct {
		Store    struct{ Messages *int }
		Refusals []struct{ Reason string }
		History  struct{ TotalRefusals *int }
	}
	if err := json.Unmarshal(out, &s); err != nil || s.Store.Messages == nil || s.History.TotalRefusals == nil {
		t.Fatalf("status prints %s, %v", out, err)
	}
	if *s.Store.Messages != 0 || len(s.Refusals) != 0 || *s.History.TotalRefusals != 0 {
		t.Errorf("the relay has %d messages, and has counted %d refusals: %v", *s.Store.Messages, *s.History.TotalRefusals, s.Refusals)
	}
}
