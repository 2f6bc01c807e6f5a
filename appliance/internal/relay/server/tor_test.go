package server

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestWhetherARelayHidesItsIPAddress(t *testing.T) {
	const name = "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion"
	onion, tor := "HOLDMAIL_ONION_NAME="+name, " ARCHON_DIDCOMM_TOR_PROXY="+porttest.Closed(t)
	for _, tt := range []struct {
		settings, line              string
		problem                     bool
		clients, gatekeeper, alerts bool // whether these are called only through Tor
	}{
		{settings: tor},
		{settings: tor + " HOLDMAIL_NODE_URL=http://" + name, gatekeeper: true},
		{settings: onion + tor, line: "hides its", clients: true, alerts: true},
		{settings: "HOLDMAIL_PUBLIC_URL=http://" + name + tor, line: "hides its", clients: true, alerts: true},
		{settings: onion + tor + " HOLDMAIL_PUBLIC_URL=http://pi.lan:4236", line: "hides its", clients: true, alerts: true},
		{settings: onion + tor + " HOLDMAIL_NODE_URL=https://node.example", line: "hides its", clients: true, gatekeeper: true, alerts: true},
		{settings: onion + tor + " HOLDMAIL_NODE_URL=http://" + name, line: "hides its", clients: true, gatekeeper: true, alerts: true},
		{settings: onion + tor + " ARCHON_GATEKEEPER_URL=http://node.example HOLDMAIL_RESOLVERS=peer", line: "hides its", clients: true, alerts: true},
		{settings: onion + tor + " HOLDMAIL_HIDE_IP=off", line: "because HOLDMAIL_HIDE_IP is off"},
		{settings: onion + " HOLDMAIL_PUBLIC_URL=https://relay.example", line: "because it also has a public URL"},
		{settings: onion, line: "because it has no Tor proxy", problem: true, alerts: true},
		{settings: onion + tor + " ARCHON_GATEKEEPER_URL=http://node.example", line: "calls ARCHON_GATEKEEPER_URL directly", problem: true, clients: true, alerts: true},
		{settings: onion + tor + " HOLDMAIL_NODE_URL=http://node.example", line: "calls HOLDMAIL_NODE_URL directly", problem: true, clients: true, alerts: true},
	} {
		c, _, err := config.Load(config.Flags{}, append(strings.Fields(tt.settings), "HOME=/home/ann"))
		if err != nil {
			t.Fatal(err)
		}
		got := [3]bool{wayForClients(c).OnlyTor, wayTo(c, c.Gatekeeper).NeedsTor("node.example"), wayOut(c).OnlyTor}
		if want := [3]bool{tt.clients, tt.gatekeeper, tt.alerts}; got != want {
			t.Errorf("%s: only Tor for clients, the Gatekeeper and alerts = %v, want %v", tt.settings, got, want)
		}
		if tt.clients != (torDelay(c) > 0) {
			t.Errorf("%s: lookups get %v more", tt.settings, torDelay(c))
		}
		lines := slices.DeleteFunc(relaydoctor.Check(status.Snapshot{Tor: torStatus(t.Context(), c, addresses.Of(c, addresses.Machine{}))}), func(f doctor.Finding) bool {
			return !strings.Contains(f.Text, "its IP address")
		})
		switch {
		case tt.line == "" && len(lines) == 0:
		case len(lines) != 1 || tt.line == "" || !strings.Contains(lines[0].Text, tt.line) || lines[0].Wrong() != tt.problem:
			t.Errorf("%s: doctor says %+v, want %q, and a problem = %v", tt.settings, lines, tt.line, tt.problem)
		case tt.problem && !strings.Contains(lines[0].Do, "HOLDMAIL_HIDE_IP=off"):
			t.Errorf("%s: the remedy %q does not name the setting", tt.settings, lines[0].Do)
		}
	}
}

func isInternetRefused(p status.Problem) bool { return p.Kind == string(problemkind.InternetRefused) }

func TestAClosedWayIsPostedWithoutItsDomainAndCanBeDismissed(t *testing.T) {
	const domain = "mail.example.org"
	posts := make(chan string, 100)
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		posts <- string(text)
	}))
	defer service.Close()
	c := testConfig(t)
	c.OnionName, c.AlertURL = testOnion, service.URL
	addCertificate(t, &c, domain)
	a := startUnwatched(t, c, func(s *status.Snapshot) { s.Certificates, s.Addresses = nil, nil })
	a.alerts.watcher.Round(t.Context(), a.alerts.watcher.Round(t.Context(), time.Now()))
	if len(posts) != 1 {
		t.Fatalf("%d posts, want one", len(posts))
	}
	if post := <-posts; !strings.Contains(post, "refuses mail from the Internet") || !strings.Contains(post, "HOLDMAIL_PUBLIC_URL") || strings.Contains(post, domain) {
		t.Errorf("the post is %q, want the problem and its remedy, and no domain", post)
	}
	s := a.snapshot(t.Context())
	if got := status.ForSenders(s.Addresses).URL; got != onionEndpoint || s.AddressOf(status.Domain) != "" {
		t.Errorf("addresses = %v, want the onion address for senders, and no domain", s.Addresses)
	}
	if got := TorOf(c); got != *s.Tor {
		t.Errorf("TorOf = %+v, and the relay says %+v", got, *s.Tor)
	}

	if err := a.dismissals.Replace(doctor.Dismiss(relaydoctor.Check(s))); err != nil {
		t.Fatal(err)
	}
	if err := a.dismiss(nil); err != nil { // an older doctor does this, because it does not know the check
		t.Fatal(err)
	}
	for _, names := range [][]string{{domain}, nil} { // a start with the domain, and one without
		a.endDismissals(fileFigures{names: names})
		a.problems.Check(t.Context(), time.Now(), true)
		if got := slices.ContainsFunc(a.problems.Status(t.Context()).Problems, isInternetRefused); got != (names == nil) {
			t.Errorf("after a start with the names %q, it is a problem = %t", names, got)
		}
	}
}

func TestAStrangerAloneCausesNoProblemAtARelayThatHides(t *testing.T) {
	r, _, a := onionRelay(t, func(*config.Config) {})
	before := a.problems.Status(t.Context()).Problems
	if got := r.call("POST", "/didcomm", "{}", "X-Forwarded-For", "203.0.113.9"); got.StatusCode != http.StatusServiceUnavailable {
		t.Fatalf("a stranger gets %s, want 503", got.Status)
	}
	if after := a.problems.Status(t.Context()).Problems; len(after) != len(before) || slices.ContainsFunc(after, isInternetRefused) {
		t.Errorf("problems = %+v, want those of before: %+v", after, before)
	}
}

func TestOnlyASOCKSProxyCountsAsOne(t *testing.T) {
	for answer, want := range map[string]bool{"\x05\x00": true, "\x05\xff": false, "HTTP/1.1 400": false, "": false} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var g sync.WaitGroup
		g.Go(func() {
			if conn, err := l.Accept(); err == nil {
				_, _ = io.CopyN(io.Discard, conn, 3)
				_, _ = io.WriteString(conn, answer)
				conn.Close()
			}
		})
		if err := checkSOCKS(t.Context(), l.Addr().String()); (err == nil) != want {
			t.Errorf("for the answer %q: %v, want a proxy = %v", answer, err, want)
		}
		l.Close()
		g.Wait()
	}
}
