package e2e

import (
	"context"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pires/go-proxyproto"
)

// publicClient is the address of the client on all ways in. It exists only in namespaces and in PROXY headers.
const publicClient = "11.22.33.44"

// site is the machine of a relay and that of its client.
type site struct {
	host              string   // the address of the relay's machine
	onRelay, onClient []string // what runs a command on each machine
	apart             bool     // the client has its public address; otherwise a PROXY header must name that
	// These open sockets on the relay's machine.
	listen func(t testing.TB, address string) net.Listener
	dial   func(ctx context.Context, address string) (net.Conn, error)
	// transport makes the calls of the client.
	transport func(t testing.TB, e *entrance) http.RoundTripper
}

// loopbackSite is one machine, whose client is Go's.
func loopbackSite() site {
	return site{
		host: "127.0.0.1",
		listen: func(t testing.TB, address string) net.Listener {
			l, err := listenTCP(address)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			return l
		},
		dial: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		},
		transport: func(t testing.TB, e *entrance) http.RoundTripper {
			transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: e.ca.pool()}, ForceAttemptHTTP2: e.http2, DisableCompression: true}
			t.Cleanup(transport.CloseIdleConnections)
			return patientTransport{transport}
		},
	}
}

// patientTransport prefers an answer to a failed write. The relay hangs up half a second after it has refused an upload,
// and a client that was held up for so long finds both.
type patientTransport struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (p patientTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	returned := make(chan struct{})
	defer close(returned)
	wrote := func(info httptrace.WroteRequestInfo) {
		if info.Err == nil {
			return
		}
		select {
		case <-returned:
		case <-time.After(10 * time.Second):
		}
	}
	return p.Transport.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{WroteRequest: wrote})))
}

// entrance is a relay with default limits and budgets, and one way to it.
type entrance struct {
	way
	site
	ca     *certificateAuthority
	home   *homeComputer
	port   string // the relay's own
	socket string // its Unix socket, which wants a PROXY header

	// The way sets these.
	origin string   // what the client calls
	socks  string   // through which it does so; may be ""
	client []string // more variables for the client's commands

	inside  *relay // calls it as a program on its machine, which has no budget and no share
	outside *relay // calls it over the way
}

// openEntrance starts a relay and opens a way to it.
func openEntrance(t *testing.T, w way, s site) *entrance {
	t.Helper()
	dir, err := os.MkdirTemp("", "way") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	e := &entrance{way: w, site: s, ca: newCertificateAuthority(t), socket: filepath.Join(dir, "relay.sock")}
	e.home = pairedHome(t, nil, "HOLDMAIL_RATE_LIMIT=on", withOpenPayload, "HOLDMAIL_LISTEN_UNIX="+e.socket, "HOLDMAIL_LISTEN_UNIX_SOURCE=proxy-protocol")
	e.inside = e.home.relay
	e.port = e.inside.URL[strings.LastIndex(e.inside.URL, ":")+1:]
	e.inside.Run = slices.Concat(s.onRelay, e.inside.Run)
	e.inside.client = e.from("127.0.0.1").client
	w.open(t, e)
	e.set("HOLDMAIL_PUBLIC_URL=" + e.origin)
	e.inside.start(t)
	e.outside = &relay{URL: e.origin + "/didcomm", Env: e.inside.Env, log: e.inside.log, client: &http.Client{Transport: s.transport(t, e)}}
	e.await(t)
	return e
}

// from returns a client with an address that calls the relay at its Unix socket.
func (e *entrance) from(address string) *relay {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", e.socket)
		if err == nil {
			_, err = fmt.Fprintf(conn, "PROXY TCP4 %s 127.0.0.1 1 1\r\n", address)
		}
		return conn, err
	}
	return &relay{URL: e.inside.URL, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64, DialContext: dial}}}
}

// set adds settings of the relay.
func (e *entrance) set(settings ...string) { e.inside.Env = append(e.inside.Env, settings...) }

// await returns once the way leads to the relay.
func (e *entrance) await(t testing.TB) {
	t.Helper()
	eventually(t, wayTimeout, func() (bool, string) {
		a, err := e.outside.call(http.MethodGet, "/health", "", nil)
		return err == nil && a.Status == http.StatusOK, fmt.Sprintf("%d %s, %v\n%s", a.Status, a.Body, err, e.inside.log)
	})
}

// restart kills the relay and starts it again, with full budgets. The new process ends with owner.
func (e *entrance) restart(t, owner testing.TB) {
	t.Helper()
	e.inside.kill(t)
	e.outside.client.CloseIdleConnections()
	e.inside.start(owner)
	e.outside.log = e.inside.log
	e.await(t)
}

// expose makes the relay's own port the way in.
func (e *entrance) expose(t testing.TB, scheme string) {
	if !e.apart {
		e.behindProxyProtocol(t, scheme, 1)
		return
	}
	e.set("ARCHON_BIND_ADDRESS=0.0.0.0")
	e.origin = scheme + "://" + net.JoinHostPort(e.host, e.port)
}

// behindProxyProtocol puts a proxy for TCP in front of the relay's port.
func (e *entrance) behindProxyProtocol(t testing.TB, scheme string, version byte) {
	e.set("HOLDMAIL_PROXY_PROTOCOL=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1")
	e.origin = scheme + "://" + e.startTCPProxy(t, version, func() (net.Conn, error) { return e.dial(context.Background(), "127.0.0.1:"+e.port) })
}

// startTCPProxy passes connections on with a PROXY header, and returns its address.
func (e *entrance) startTCPProxy(t testing.TB, version byte, dial func() (net.Conn, error)) string {
	l := e.listen(t, net.JoinHostPort(e.host, "0"))
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer client.Close()
				from := client.RemoteAddr()
				if !e.apart {
					from = &net.TCPAddr{IP: net.ParseIP(publicClient), Port: 1}
				}
				server, err := dial()
				if err != nil {
					return
				}
				defer server.Close()
				proxyproto.HeaderProxyFromAddrs(version, from, client.LocalAddr()).WriteTo(server)
				splice(client, server)
			}()
		}
	}()
	return l.Addr().String()
}

// startLocalProxy returns a port on the loopback of the relay's machine that leads to the relay.
func (e *entrance) startLocalProxy(t testing.TB) string {
	local := *e
	local.host = "127.0.0.1"
	return local.startTCPProxy(t, 1, func() (net.Conn, error) { return net.Dial("unix", e.socket) })
}

// splice copies in both directions, and passes the end of each on.
func splice(a, b net.Conn) {
	var both sync.WaitGroup
	for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
		both.Go(func() {
			io.Copy(ends[0], ends[1])
			ends[0].(interface{ CloseWrite() error }).CloseWrite()
		})
	}
	both.Wait()
}

// onMachine returns cmd as it runs behind a prefix of a site.
func onMachine(prefix []string, cmd *exec.Cmd) *exec.Cmd {
	args := slices.Concat(prefix, cmd.Args)
	there := exec.Command(args[0], args[1:]...)
	there.Env, there.Dir = cmd.Env, cmd.Dir
	return there
}

// wayUser runs holdmail's commands on the client's machine.
type wayUser struct {
	*penPal
	entrance *entrance
}

// newUser returns a user without an identity.
func (e *entrance) newUser(t testing.TB) wayUser {
	return wayUser{newPenPal(t, slices.Concat([]string{"SSL_CERT_FILE=" + e.ca.File}, e.client)...), e}
}

// userOf returns a user who has the key of a wallet.
func (e *entrance) userOf(t testing.TB, w wallet) wayUser {
	t.Helper()
	u := e.newUser(t)
	u.must(t, "identity", "import", w.DID, "--key", u.file(t, []byte(hex.EncodeToString(w.key.Serialize()))))
	return u
}

// file writes a file of the user and returns its path.
func (u wayUser) file(t testing.TB, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// try runs a command that calls the relay.
func (u wayUser) try(t testing.TB, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	if u.entrance.socks != "" {
		args = append(args, "--socks", u.entrance.socks)
	}
	return outcomeOf(t, onMachine(u.entrance.onClient, u.command(args...)))
}

// run is try for a command that must succeed.
func (u wayUser) run(t testing.TB, args ...string) string {
	t.Helper()
	stdout, stderr, code := u.try(t, args...)
	if code != 0 {
		t.Fatalf("%.40q exits with %d: %.2000s%s\n%s", args[:min(len(args), 5)], code, stdout, stderr, u.entrance.inside.log)
	}
	return stdout
}
