package localpull

import (
	"maps"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

func TestPullFollowsTheAlertsOfItsRelayUnlessItHasItsOwn(t *testing.T) {
	const (
		url, socks         = settings.AlertVariable, settings.AlertSocksVariable
		first, second, tor = "https://push.example/first", "https://push.example/second", "127.0.0.1:9050"
		onion              = "p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion"
	)
	none, open := config.Config{}, config.Config{AlertURL: first, HeartbeatURL: second}
	quiet := config.Config{OnionName: onion, TorProxy: tor}
	hidden := config.Config{AlertURL: first, OnionName: onion, TorProxy: tor}
	for _, tt := range []struct {
		name, saved   string
		before, after config.Config
		want          installed.Variables
	}{
		{"alerts begin", "", none, open, installed.Variables{url: first}},
		{"nothing changes", url + "=" + first, open, open, nil},
		{"another URL", url + "=" + first, open, config.Config{AlertURL: second}, installed.Variables{url: second}},
		{"alerts end", url + "=" + first + "\n" + socks + "=" + tor, hidden, quiet, installed.Variables{url: ""}},
		{"a relay that hides and has no alerts", "", quiet, quiet, installed.Variables{socks: tor}},
		{"a way of its own", url + "=" + first + "\n" + socks + "=", open, hidden, nil},
		{"a URL of its own", url + "=https://push.example/own", open, hidden, installed.Variables{socks: tor}},
		{"turned off for pull", url + "=", none, open, nil},
		{"a relay that hides", "", hidden, hidden, installed.Variables{url: first, socks: tor}},
		{"the relay begins to hide", url + "=" + first, open, hidden, installed.Variables{socks: tor}},
		{"it ends to hide", url + "=" + first + "\n" + socks + "=" + tor, hidden, open, installed.Variables{socks: ""}},
		{"it hides without a proxy", url + "=" + first, open, config.Config{AlertURL: first, OnionName: onion}, installed.Variables{url: ""}},
	} {
		file, err := envfile.Parse("pull.env", []byte(tt.saved))
		if err != nil {
			t.Fatal(err)
		}
		if got := (Pull{file: file}).alertChanges(alertSettings(tt.before), alertSettings(tt.after)); !maps.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
