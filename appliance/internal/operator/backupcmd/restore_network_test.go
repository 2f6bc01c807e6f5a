package backupcmd

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

func TestARestoreNamesTheNetworkSettingsThatItChanges(t *testing.T) {
	var r wholeRelay
	r.Config = config.Config{Port: 4236, BindAddress: "0.0.0.0", TorProxy: "tor:9050"}
	restored := config.Config{Port: 443, BindAddress: "::", TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128")}}
	want := []string{
		"ARCHON_DIDCOMM_PORT changes from 4236 to 443;", "ARCHON_BIND_ADDRESS changes from 0.0.0.0 to ::;",
		"HOLDMAIL_TRUSTED_PROXIES changes from none to 127.0.0.1/32,::1/128;", "ARCHON_DIDCOMM_TOR_PROXY changes from tor:9050 to none;",
	}
	if got := r.networkChanges(restored); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("the changes are %q, want %q", got, want)
	}
	if got := r.networkChanges(r.Config); got != nil {
		t.Errorf("the same settings give %q", got)
	}
	t.Setenv("ARCHON_DIDCOMM_PORT", "4236")
	if got := r.networkChanges(restored); !slices.EqualFunc(got, want[1:], strings.HasPrefix) {
		t.Errorf("with the port in the environment, the changes are %q, want %q", got, want[1:])
	}
}
