package guide

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestAContainerIsOfferedWhatWorksThere(t *testing.T) {
	const proxy, byProxy = "3|https://mail.example.org||n|||", "config set HOLDMAIL_PUBLIC_URL=https://mail.example.org HOLDMAIL_TRUSTED_PROXIES="
	for _, tt := range []struct{ name, network, answers, want, says string }{
		{"a proxy on the host", "172.18.0.0/16", proxy, byProxy + "172.16.0.0/12", "Restart the container"},
		{"a network outside Docker's pool", "10.21.0.0/16", proxy, byProxy + "10.21.0.0/16", "port 4236 of this container"},
		{"the host's network", "", proxy, byProxy + "127.0.0.1,::1 ARCHON_BIND_ADDRESS=127.0.0.1", "port 4236 of this machine"},
		{"another published port", "172.18.0.0/16", "4|pi.local|x|8080||||", "config set HOLDMAIL_PUBLIC_URL=http://pi.local:8080", "cron job on the host"},
		{"HTTPS needs its port", "172.18.0.0/16", "2|mail.example.org||||", "doctor", "publish port 443"},
		{"Tor is refused, and an unchanged relay is tested", "172.18.0.0/16", "1||||", "doctor", "answer 2, 3 or 4"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t)
			f.state.inContainer, f.state.running = true, status.Snapshot{Time: time.Now()}
			if tt.network != "" {
				f.state.containerNetworks = []netip.Prefix{netip.MustParsePrefix(tt.network)}
			}
			err := f.converse(t.Context(), typed(tt.answers))
			if got := strings.Join(f.ran, "\n"); err != nil || got != tt.want || !strings.Contains(f.out.String(), tt.says) {
				t.Errorf("got %v and the commands %q, want %q and the words %q:\n%s", err, got, tt.want, tt.says, &f.out)
			}
			if f.checked != nil {
				t.Errorf("got a test of %q, want none before the restart", f.checked)
			}
		})
	}
}
