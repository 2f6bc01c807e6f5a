package relaydoctor

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestDoctorNamesWhatHidingHasRefused(t *testing.T) {
	var f findings
	f.priceOfHiding(status.Snapshot{Refusals: []status.Refusal{{Status: 429, Reason: "too many requests", Count: 9}, {Status: 503, Reason: "no public address", Hiding: status.HidingForbids, Count: 2}}})
	if len(f.Findings) != 1 || f.Findings[0].Wrong() || f.Findings[0].Hint == "" || !strings.HasPrefix(f.Findings[0].Text, "2 requests") {
		t.Errorf("doctor says %+v, want one hint of 2 requests", f.Findings)
	}
}

func TestTheHostsFileIsAdvisedFirstWhereItHelps(t *testing.T) {
	hides := &status.Tor{HidesIP: true, Proxy: "127.0.0.1:9050"}
	down := func(url string) *status.Gatekeeper { return &status.Gatekeeper{URL: url, Problem: "no answer"} }
	for name, tt := range map[string]struct {
		status.Snapshot
		helps bool
	}{
		"node":             {status.Snapshot{Tor: hides, Node: down("https://node.example")}, true},
		"Gatekeeper":       {status.Snapshot{Tor: hides, Gatekeeper: down("https://node.example")}, true},
		"both":             {status.Snapshot{Tor: hides, Node: down("https://node.example"), Gatekeeper: down("https://node.example")}, true},
		"node at an IP":    {status.Snapshot{Tor: hides, Node: down("https://93.184.216.34")}, false},
		"Tor is down":      {status.Snapshot{Tor: &status.Tor{HidesIP: true, Proxy: "127.0.0.1:9050", ProxyProblem: "closed"}}, true},
		"alert":            {status.Snapshot{Alerts: &status.Alerts{Posts: &status.Calls{Tor: true, Failing: 1}}}, true},
		"heartbeat":        {status.Snapshot{Alerts: &status.Alerts{Heartbeat: &status.Calls{NoProxy: true}}}, true},
		"URL of an owner":  {status.Snapshot{Tor: hides, Notifications: []status.Notifications{{Of: status.ListedURLs, Failing: 1}}}, true},
		"URL of a client":  {status.Snapshot{Notifications: []status.Notifications{{Of: status.ClientURLs, NoProxy: true}}}, false},
		"refused delivery": {status.Snapshot{Refusals: []status.Refusal{{Count: 1, Hiding: status.HidingUsesTor, Reason: "no connection; HOLDMAIL_HIDE_IP=off at this relay calls it without Tor"}}}, true},
	} {
		var said string
		for _, f := range Check(tt.Snapshot) {
			said += f.Text + " " + f.Do + f.Hint + "\n"
		}
		before, _, named := strings.Cut(said, "HOLDMAIL_HIDE_IP=off")
		if !named || strings.Contains(strings.ReplaceAll(before, `\`, "/"), "/etc/hosts") != tt.helps {
			t.Errorf("%s: doctor says %q, want the setting, and the hosts file before it = %v", name, said, tt.helps)
		}
	}
}
