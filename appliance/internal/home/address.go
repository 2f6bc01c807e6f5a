package home

import (
	"context"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/status"
)

// askTimeout is how long the relay may take to name its public URL, without Tor.
const askTimeout = 5 * time.Second

// ForSenders returns the URL at which senders reach the relay that this computer calls at relay, which may be "". It warns
// if services on the Internet cannot. It calls only a relay that has no public address here, so the call shows this
// computer to nobody outside. A URL on the command line is the user's choice, and stays.
func ForSenders(ctx context.Context, s settings.Settings, relay string) string {
	if relay == "" || isPublic(relay) {
		return relay
	}
	advice := "to give the relay a public address, run " + installed.HowAt(relay).SetUp("setup") + " on its machine"
	if !s.Typed(settings.RelayVariable) {
		public, err := askPublicURL(ctx, s, relay)
		if err != nil {
			advice = "the relay may also have a public address, but asking it has failed (" + err.Error() + ")"
		} else if spelling.CheckURL(public) == nil && isPublic(public) && public == terminal.Line(public) && !strings.Contains(public, " ") {
			return public
		}
		advice += "; later, " + cli.ProgramName() + " hook list prints the current URL"
	}
	cli.Warn("%s, so a service such as GitHub cannot call a hook there; %s", status.Address{Kind: status.KindOf(relay), URL: relay}.Reach(), advice)
	return relay
}

func isPublic(address string) bool {
	kind := status.KindOf(address)
	return kind == status.Domain || kind == status.PublicIP
}

func askPublicURL(ctx context.Context, s settings.Settings, relay string) (string, error) {
	flags := Flags{Settings: s, Relay: relay, Key: s.Setting(settings.KeyVariable), Socks: s.Setting(settings.SocksVariable)}
	computer, err := flags.Open()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, flags.rule().Extend(askTimeout))
	defer cancel()
	answer, err := computer.Relay.Status(ctx)
	return answer.PublicURL, err
}
