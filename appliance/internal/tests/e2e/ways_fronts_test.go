//go:build long

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// longWays returns Traefik, and stand-ins for the tunnels. All have the settings of docs/proxy.md.
func longWays() []way {
	return []way{
		{name: "Traefik", http2: true, open: func(t testing.TB, e *entrance) { e.behindTraefik(t) }},
		{name: "like Cloudflare Tunnel", http2: true, open: func(t testing.TB, e *entrance) {
			e.behindTunnel(t, tunnel{maxBody: 100_000_000, maxWait: 100 * time.Second, name: func(r *httputil.ProxyRequest, client string) {
				r.Out.Header["X-Forwarded-For"] = append(r.In.Header["X-Forwarded-For"], client)
				r.Out.Header.Set("CF-Connecting-IP", client)
				r.Out.Header.Set("Accept-Encoding", "br, gzip")
			}})
			e.set(settings(examples(t, "proxy.md", "Cloudflare Tunnel"))...)
		}},
		{name: "like Tailscale Funnel", http2: true, open: func(t testing.TB, e *entrance) {
			e.behindTunnel(t, tunnel{name: func(r *httputil.ProxyRequest, client string) { r.Out.Header.Set("X-Forwarded-For", client) }})
		}},
	}
}

func TestWaysInThroughTraefikAndTunnels(t *testing.T) {
	t.Parallel()
	for _, w := range longWays() {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			e := openEntrance(t, w, twoMachines(t))
			checkContract(t, e)
			e.restart(t, t)
			checkLongestWait(t, e)
		})
	}
}

// checkLongestWait checks that no time limit of the way cuts off a fetch that waits for as long as the relay allows.
func checkLongestWait(t *testing.T, e *entrance) {
	proof := newWallet(t).proofWith(challenge(t, e.inside), extra{"wait": 60})
	var got struct{ Messages []message }
	start := time.Now()
	err := e.outside.ask(http.MethodPost, "/api/v1/messages/fetch", "application/json", proof, &got)
	if waited := time.Since(start); err != nil || got.Messages == nil || waited < time.Minute {
		t.Errorf("after %v the fetch has %v, %v; want an empty list after a minute", waited, got.Messages, err)
	}
}

// tunnel has what a tunnel service does to a request.
type tunnel struct {
	maxBody int64                                         // in bytes; 0 for no limit
	maxWait time.Duration                                 // for the start of an answer; 0 for no limit
	name    func(r *httputil.ProxyRequest, client string) // sets the headers that name the client
}

func (e *entrance) behindTunnel(t testing.TB, service tunnel) {
	e.set(settings(examples(t, "proxy.md", "Set up the relay"))...)
	proxy := &httputil.ReverseProxy{ErrorLog: log.New(io.Discard, "", 0)}
	proxy.Rewrite = func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", "127.0.0.1:"+e.port
		r.Out.Header.Set("X-Forwarded-Proto", "https")
		client, _, _ := net.SplitHostPort(r.In.RemoteAddr)
		service.name(r, client)
	}
	proxy.Transport = &http.Transport{ResponseHeaderTimeout: service.maxWait, DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return e.dial(ctx, address)
	}}
	server := &http.Server{Handler: proxy}
	if service.maxBody > 0 {
		server.Handler = http.MaxBytesHandler(proxy, service.maxBody)
	}
	l, certificate := e.listen(t, net.JoinHostPort(e.host, "0")), e.ca.issue(t, e.host)
	go server.ServeTLS(l, certificate.Chain, certificate.Key)
	t.Cleanup(func() { server.Close() })
	e.origin = "https://" + l.Addr().String()
}

// behindTraefik starts a Traefik that reads the labels of the docs from a stand-in for Docker. It finds no certificate
// resolver, and uses its default certificate.
func (e *entrance) behindTraefik(t testing.TB) {
	e.set(settings(examples(t, "proxy.md", "Set up the relay"))...)
	port, dir, certificate := porttest.Reserved(t), filepath.Dir(e.socket), e.ca.issue(t, e.host)
	args := []string{"--entrypoints.websecure.address=:" + port, "--providers.docker.exposedByDefault=false", "--global.checkNewVersion=false",
		"--providers.docker.endpoint=unix://" + dir + "/docker.sock", "--providers.file.filename=" + dir + "/tls.yaml"}
	labels := map[string]string{}
	for line := range strings.Lines(strings.NewReplacer("mail.example.org", e.host, "=4236", "="+e.port).Replace(examples(t, "proxy.md", "Traefik"))) {
		line = strings.TrimSpace(line)
		if label, ok := strings.CutPrefix(line, "- "); ok {
			name, value, _ := strings.Cut(label, "=")
			labels[name] = value
		} else if strings.HasPrefix(line, "--") {
			args = append(args, line)
		}
	}
	text := fmt.Sprintf("tls: {stores: {default: {defaultCertificate: {certFile: %q, keyFile: %q}}}}\n", certificate.Chain, certificate.Key)
	if err := os.WriteFile(dir+"/tls.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startDocker(t, dir+"/docker.sock", labels)
	e.startFront(t, exec.Command(program(t, "traefik"), args...))
	e.origin = "https://" + net.JoinHostPort(e.host, port)
}

// startDocker answers as a Docker with one container, whose address is that of the machine itself.
func startDocker(t testing.TB, socket string, labels map[string]string) {
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	labelsJSON, _ := json.Marshal(labels)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.44")
		w.Header().Set("Content-Type", "application/json")
		switch path := r.URL.Path; {
		case strings.HasSuffix(path, "/containers/json"):
			fmt.Fprint(w, `[{"Id":"relay"}]`)
		case strings.HasSuffix(path, "/containers/relay/json"):
			fmt.Fprintf(w, `{"Id":"relay","Name":"/holdmail","State":{"Running":true,"Status":"running"},"Config":{"Labels":%s},
				"NetworkSettings":{"Networks":{"web":{"IPAddress":"127.0.0.1"}}}}`, labelsJSON)
		case strings.HasSuffix(path, "/events"):
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		default:
			fmt.Fprint(w, `{"ApiVersion":"1.44"}`)
		}
	})}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
}
