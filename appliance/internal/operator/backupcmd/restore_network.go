package backupcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

// networkChanges describes the restored settings that differ from the present ones, and must fit the machine's network. With a
// wrong one, the relay is healthy and cannot be reached.
func (r wholeRelay) networkChanges(restored config.Config) (lines []string) {
	overriding := r.flags
	if !r.managed {
		overriding = installed.CallerVariables()
	}
	proxies := func(c config.Config) string {
		return strings.ReplaceAll(strings.Trim(fmt.Sprint(c.TrustedProxies), "[]"), " ", ",")
	}
	for _, s := range []struct{ name, before, after, check string }{
		{"ARCHON_DIDCOMM_PORT", fmt.Sprint(r.Config.Port), fmt.Sprint(restored.Port), "your proxy, router or published port leads to it"},
		{"ARCHON_BIND_ADDRESS", r.Config.BindAddress, restored.BindAddress, "senders or your proxy can reach that address here"},
		{"HOLDMAIL_TRUSTED_PROXIES", proxies(r.Config), proxies(restored), "it names your proxy as the relay sees it here"},
		{"ARCHON_DIDCOMM_TOR_PROXY", r.Config.TorProxy, restored.TorProxy, "it names Tor as the relay sees it here, since without it the relay calls out directly"},
	} {
		if s.before != s.after && overriding[s.name] == "" {
			lines = append(lines, fmt.Sprintf("%s changes from %s to %s; check that %s", s.name, cmp.Or(s.before, "none"), cmp.Or(s.after, "none"), s.check))
		}
	}
	return lines
}
