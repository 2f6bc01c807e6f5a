//go:build linux

package command

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/metrics"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

func TestReleasedRoutesOfTheRelay(t *testing.T) {
	c := configWithAllRoutes(t)
	relay, err := server.New(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- relay.Serve(t.Context()) }()
	t.Cleanup(func() {
		if err := errors.Join(<-served, relay.Close()); err != nil {
			t.Error(err)
		}
	})
	wantReleasedRoutes(t, "relay", "tcp", relay.Addr().String())
	wantReleasedRoutes(t, "relay", "unix", c.UnixSocket)
	wantReleasedRoutes(t, "relay", "unix", c.Onion.Listen)
	wantReleasedRoutes(t, "control", "unix", c.ControlSocket)

	link, err := control.NewLink(t.Context(), c.ControlSocket)
	if err != nil {
		t.Fatal(err)
	}
	page, err := url.Parse(link.URL)
	if err != nil {
		t.Fatal(err)
	}
	wantReleasedRoutes(t, "page", "tcp", page.Host)
}

func TestReleasedRoutesOfMetrics(t *testing.T) {
	server := httptest.NewServer(metrics.NewHandler(nil))
	defer server.Close()
	wantReleasedRoutes(t, "metrics", "tcp", server.Listener.Addr().String())
}

func TestReleasedRoutesOfPull(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "pull")
	server, err := history.Listen(socket, &history.Log{})
	if err != nil {
		t.Fatal(err)
	}
	var g sync.WaitGroup
	g.Go(func() { server.Serve(t.Context(), slog.New(slog.DiscardHandler)) })
	t.Cleanup(g.Wait)
	wantReleasedRoutes(t, "pull", "unix", socket)
}

func configWithAllRoutes(t testing.TB) config.Config {
	t.Helper()
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	node, folder := httptest.NewServer(http.NotFoundHandler()), t.TempDir()
	t.Cleanup(node.Close)
	c, _, err := config.Load(config.Flags{}, []string{
		"HOLDMAIL_DATA=" + folder, "ARCHON_DIDCOMM_DB=memory", "ARCHON_BIND_ADDRESS=127.0.0.1", "HOLDMAIL_RATE_LIMIT=off",
		"HOLDMAIL_LISTEN_UNIX=" + folder + "/proxy", "HOLDMAIL_ONION_LISTEN=" + folder + "/onion", "HOLDMAIL_ONION_CIRCUITS=off",
		"CONCH_RELAY_SETUP=" + key.Setup().Code(), "HOLDMAIL_NODE_URL=" + node.URL, "HOLDMAIL_OPENPAYLOAD=on",
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Port, c.Page = 0, "127.0.0.1:0"
	return c
}

// wantReleasedRoutes checks the routes of a listener. It calls each path with a method that no route
// has, so that the router lists the methods in Allow and runs no handler.
func wantReleasedRoutes(t testing.TB, kind, network, address string) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	wantReleased(t, kind, func(route string) bool {
		method, path, _ := strings.Cut(route, " ")
		path = strings.ReplaceAll(path, "*", "several/") // segments
		req, err := http.NewRequestWithContext(t.Context(), http.MethodTrace, "http://127.0.0.1"+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		res, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		return slices.Contains(strings.Split(res.Header.Get("Allow"), ", "), method)
	})
}
