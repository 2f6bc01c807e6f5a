package appliance

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestWhetherARelayHidesItsIPAddress(t *testing.T) {
	const name = "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion"
	const onion, tor = "HOLDMAIL_ONION_NAME=" + name, " ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1"
	for _, tt := range []struct {
		settings, line              string
		problem                     bool
		clients, gatekeeper, alerts bool // only through Tor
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
		lines := slices.DeleteFunc(doctor.Relay(status.Snapshot{Tor: torStatus(t.Context(), c)}), func(f doctor.Finding) bool {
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
