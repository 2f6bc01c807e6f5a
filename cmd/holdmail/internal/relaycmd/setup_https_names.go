package relaycmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/onion"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/relaycli"
)

const unsetPublicURL = "sudo holdmail config unset HOLDMAIL_PUBLIC_URL"

// names says what setup --https does with the addresses of a relay. DIDs and the URLs of hooks contain them, so only the
// owner ends one.
type names struct {
	asked []string // the domains on the command line
	kept  []string // the other domains that the relay goes on serving

	// publicURL is the value of HOLDMAIL_PUBLIC_URL, or "" for the default, which is the first domain.
	publicURL string
	// adopted is an endpoint that a proxy has served so far. Its domain is among kept.
	adopted string
	ending  []ending
}

// ending is an endpoint that the relay cannot serve beside the new one.
type ending struct{ endpoint, why, do string }

// planNames returns the names of a relay that is to serve some domains on a port.
func planNames(before config.Config, asked []string, port uint16) names {
	n := names{asked: asked}
	n.kept = slices.DeleteFunc(slices.Clone(before.HTTPS.Domains), func(d string) bool { return slices.Contains(asked, d) })
	n.planPublicURL(before, port)
	if before.OnionName != "" && before.Onion.Listen == "" && before.UnixSocket == "" && !before.HTTPS.On() {
		n.ending = append(n.ending, ending{config.Config{OnionName: before.OnionName, BasePath: before.BasePath}.Endpoint(),
			"Tor speaks plain HTTP to the port", "give Tor a listener of its own with sudo holdmail tor --write"})
	}
	return n
}

func (n *names) planPublicURL(before config.Config, port uint16) {
	u, err := url.Parse(before.PublicURL)
	if err != nil || before.PublicURL == "" {
		return
	}
	host := strings.ToLower(u.Hostname())
	ownPort := u.Port() == strconv.Itoa(int(before.Port))
	usualPort := cmp.Or(u.Port(), "443") == "443"
	certified := slices.Contains(before.HTTPS.Domains, host)
	end := func(why string) {
		n.ending = append(n.ending, ending{before.Endpoint(), why, "give it up with " + unsetPublicURL})
	}
	switch {
	case host == before.OnionName, cli.IsThisMachine(host) && u.Scheme == "http": // they work without this setting
	case onion.Valid(host) && before.OnionName == "":
		n.ending = append(n.ending, ending{before.Endpoint(), "the domain becomes the public URL", "keep it with sudo holdmail config set HOLDMAIL_ONION_NAME=" + host})
	case u.Scheme != "https":
		end("the port will speak only HTTPS")
	case ownPort && !usualPort && port != before.Port:
		end(fmt.Sprintf("the relay moves to port %d, unless you add --port %d", port, before.Port))
	case host == n.asked[0]:
		n.publicURL = before.PublicURL
	case !certified && (config.CheckEntered("HOLDMAIL_ACME_DOMAIN", host) != nil || !usualPort && !ownPort || strings.TrimSuffix(u.Path, before.BasePath) != ""):
		end("the relay cannot serve it in place of a proxy")
	default:
		if !usualPort { // all names share one port
			n.publicURL = "https://" + net.JoinHostPort(n.asked[0], u.Port())
		}
		if !certified && !slices.Contains(n.asked, host) {
			n.kept = append(n.kept, host)
			n.adopted = before.Endpoint()
		}
	}
}

func (n names) all() []string { return slices.Concat(n.asked, n.kept) }

// check refuses to end an address that may work. It returns the domains without which the change must be undone: those
// that were asked for, and an adopted one that works now.
func (n names) check(works func(endpoint string) bool) (required []string, err error) {
	for _, e := range n.ending {
		if works(e.endpoint) {
			return nil, fmt.Errorf("the address %s would end, because %s, and DIDs and hooks may contain it: %s, and run this command again; nothing was changed", e.endpoint, e.why, e.do)
		}
	}
	if n.adopted != "" && works(n.adopted) {
		return append(slices.Clone(n.asked), strings.ToLower(cli.HostOf(n.adopted))), nil
	}
	return n.asked, nil
}

// mayWork reports whether a relay answers at an endpoint. It also reports true if the relay is not running.
func mayWork(ctx context.Context, relay installed.Relay, endpoint string) bool {
	s, err := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.Status)
	if err != nil {
		return true
	}
	s.Endpoint, s.Addresses, s.Dismissed, s.Webhooks = endpoint, nil, nil, nil
	return !slices.ContainsFunc(doctor.Address(ctx, s), doctor.Finding.Wrong)
}

// warnOfKept reports the kept names that have no good certificate.
func (n names) warnOfKept(s status.Snapshot) {
	for _, f := range doctor.Relay(s) {
		if f.Wrong() && slices.Contains(n.kept, f.Subject) {
			cli.Warn("%s; %s", f.Text, f.Do)
		}
	}
}

// print says what has become of the earlier addresses.
func (n names) print() {
	for _, e := range n.ending {
		cli.Warn("the address %s has ended: the relay did not answer there", e.endpoint)
	}
	for _, name := range n.kept {
		rest := slices.DeleteFunc(n.all(), func(d string) bool { return d == name })
		fmt.Printf("the relay goes on serving %s, since DIDs and hooks may contain it; to end that, run sudo holdmail config set HOLDMAIL_ACME_DOMAIN=%s\n", name, strings.Join(rest, ","))
	}
}
