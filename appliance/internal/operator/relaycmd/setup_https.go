package relaycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/localpull"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// HTTPSFlags are the flags of holdmail setup --https.
type HTTPSFlags struct {
	AcceptTerms bool   `help:"With --https: accept the terms of Let's Encrypt, https://letsencrypt.org/repository/."`
	Email       string `placeholder:"ADDRESS" help:"With --https: e-mail address that Let's Encrypt may write to."`
	Port        uint16 `placeholder:"PORT" help:"With --https: port to listen on; the default is 443 if the domain points to this machine's own public address, and otherwise the current port."`
	GiveUp      string `placeholder:"URL" help:"With --https: end this public URL, which the relay cannot serve beside the domain, such as one in your own network. It stays if the order fails."`
}

// ServeHTTPS makes a relay get certificates for domains. Without a certificate the relay could answer nobody, so
// a failure restores the old settings. The relay goes on serving the names that it had.
func (f HTTPSFlags) ServeHTTPS(ctx context.Context, relay installed.Relay, domains string) error {
	domains = strings.NewReplacer("https://", "", "http://", "").Replace(strings.TrimRight(strings.ToLower(domains), "/."))
	asked := splitDomains(domains)
	if len(asked) == 0 {
		return errors.New("--https: want a domain such as mail.example.org")
	}
	set := map[string]string{"HOLDMAIL_ACME_DOMAIN": domains}
	if f.Email != "" {
		set["HOLDMAIL_ACME_EMAIL"] = f.Email
	}
	for name, value := range set {
		if _, err := entered(name, value); err != nil {
			return err
		}
	}
	before, err := changeable(ctx, relay, "HOLDMAIL_ACME_DOMAIN")
	if err != nil {
		return err
	}
	if !f.AcceptTerms && !before.HTTPS.AcceptTerms {
		return errors.New("read the terms of the ACME server, for Let's Encrypt at https://letsencrypt.org/repository/, and add --accept-terms")
	}
	set["HOLDMAIL_ACME_ACCEPT_TERMS"] = "yes"
	port, err := f.port(ctx, relay, before, asked[0])
	if err != nil {
		return err
	}
	if port != before.Port {
		set["ARCHON_DIDCOMM_PORT"] = strconv.Itoa(int(port))
	}
	n := planNames(before, asked, port)
	if err := n.giveUp(f.GiveUp, before); err != nil {
		return err
	}
	required, err := n.check(func(endpoint string) bool { return mayWork(ctx, relay, endpoint) })
	if err != nil {
		return err
	}
	set["HOLDMAIL_ACME_DOMAIN"] = strings.Join(n.all(), ",")
	if n.publicURL == "" || n.publicURL != before.PublicURL {
		set["HOLDMAIL_PUBLIC_URL"] = n.publicURL
	}
	since := time.Now()
	after, err := applyChange(ctx, relay, installed.Change{Set: set, Test: func(ctx context.Context, c config.Config) error {
		return n.test(ctx, relay, c, required, since)
	}})
	if err != nil {
		return err
	}
	fmt.Printf("the address is %s; port %d speaks only HTTPS now\n", after.Endpoint(), after.Port)
	n.print()
	if after.Port == before.Port {
		return nil
	}
	leftBehind := len(after.Webhook.Setups) // each home computer may be a user of this machine
	if movePull(ctx, before, after) {
		leftBehind--
	}
	if leftBehind > 0 {
		cli.Warn("port %d is closed now; if holdmail pull runs on this machine, run holdmail pair --relay %s as its user, and restart it",
			before.Port, strings.TrimSuffix(after.Endpoint(), after.BasePath))
	}
	return nil
}

// movePull reports whether the caller's pull has followed the relay from its old port.
func movePull(ctx context.Context, before, after config.Config) bool {
	pull, callsRelay := localpull.Find(before)
	if !callsRelay {
		return false
	}
	err := pull.Follow(ctx, after)
	if err != nil {
		cli.Warn("%v", err)
	}
	return err == nil
}

// splitDomains returns the different domains in a value of HOLDMAIL_ACME_DOMAIN.
func splitDomains(text string) (all []string) {
	for domain := range strings.SplitSeq(text, ",") {
		if domain = strings.TrimSpace(domain); domain != "" && !slices.Contains(all, domain) {
			all = append(all, domain)
		}
	}
	return all
}

// port returns the port on which the relay should listen. It refuses a domain that Let's Encrypt cannot find either,
// because failed orders count against its limits.
func (f HTTPSFlags) port(ctx context.Context, relay installed.Relay, c config.Config, domain string) (uint16, error) {
	if f.Port != 0 {
		c.Port = f.Port
	}
	if !strings.HasSuffix(cli.HostOf(c.HTTPS.Directory), ".letsencrypt.org") {
		return c.Port, nil
	}
	found, err := outgoing.Resolver("").LookupNetIP(ctx, "ip", domain)
	if unknown, ok := errors.AsType[*net.DNSError](err); ok && unknown.IsNotFound {
		return 0, fmt.Errorf("%s has no address: first create a DNS record that points to your public address; nothing was changed", domain)
	}
	own, _ := net.InterfaceAddrs() // without them, the port stays
	if f.Port == 0 && !hasPortInURL(c) && relay.Kind == installed.OfSystem && isCalledDirectly(found, own) {
		return 443, nil
	}
	return c.Port, nil
}

// hasPortInURL reports whether a relay gets certificates already, and its address names the port on which it listens.
func hasPortInURL(c config.Config) bool {
	u, err := url.Parse(c.PublicURL)
	return err == nil && len(c.HTTPS.Domains) > 0 && u.Port() == strconv.Itoa(int(c.Port))
}

// isCalledDirectly reports whether no router changes the port on the way from a domain's addresses to this machine. IPv4
// decides if the domain has both kinds, because a router's forwarding must keep working.
func isCalledDirectly(ofDomain []netip.Addr, own []net.Addr) bool {
	hasIPv4 := slices.ContainsFunc(ofDomain, func(a netip.Addr) bool { return a.Unmap().Is4() })
	for _, a := range own {
		prefix, _ := netip.ParsePrefix(a.String()) // a malformed one is not public
		ip := prefix.Addr()
		if ipaddr.Public(ip) && ip.Is4() == hasIPv4 && slices.ContainsFunc(ofDomain, func(named netip.Addr) bool { return named.Unmap() == ip }) {
			return true
		}
	}
	return false
}

// test waits for the required certificates, and tests the relay with them. A router may block a machine's own public
// address, so a failure there is only a warning.
func (n names) test(ctx context.Context, relay installed.Relay, c config.Config, required []string, since time.Time) error {
	fmt.Println("waiting for the certificate; Ctrl-C restores the old settings")
	s, err := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), func(ctx context.Context, socket string) (status.Snapshot, error) {
		return awaitCertificates(ctx, socket, required, since)
	})
	if err != nil && len(s.Certificates) > 0 && firstMissing(s, n.asked) < 0 {
		err = fmt.Errorf("%w\nthe address %s works now, and would end: lead its domain to this relay, or give it up with %s", err, n.adopted, unsetPublicURL())
	}
	if err != nil {
		return fmt.Errorf("%w\nthe ACME server connects to port 443 of the domain, which must be forwarded to port %d of this machine\n"+
			`Cloudflare's proxy also makes an order fail: set the domain's record there to "DNS only"`, err, c.Port)
	}
	if _, err := cli.SelftestHere(ctx, c, client.SelftestOptions{Largest: true}); err != nil {
		return err
	}
	n.warnOfKept(s)
	for _, f := range relaydoctor.Address(ctx, s) {
		if advice := f.Do + f.Hint; advice != "" {
			cli.Warn("%s; %s", f.Text, advice)
		} else {
			cli.PrintDetail("ok    " + terminal.Text(f.Text))
		}
	}
	return nil
}

// awaitCertificates returns the status of a relay once it has the certificates of some domains. It returns an error after
// a failed order. If the order failed before since, it first makes the relay retry.
func awaitCertificates(ctx context.Context, socket string, domains []string, since time.Time) (s status.Snapshot, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, 2*orderTimeout, errors.New("timed out waiting for the certificate"))
	defer cancel()
	for ask := control.Status; ; time.Sleep(time.Second) {
		if s, err = ask(ctx, socket); err != nil {
			return s, cli.Interrupted(ctx, err)
		}
		i := firstMissing(s, domains)
		if i < 0 {
			return s, nil
		}
		c := s.Certificates[i]
		if c.LastFailure != nil && (c.Limited || c.LastFailure.After(since)) {
			return s, fmt.Errorf("there is no certificate for %s: %s", c.Domain, c.Failure)
		}
		if c.LastFailure != nil {
			ask = (&renewal{only: domains}).run
		}
	}
}

// firstMissing returns the index of the first certificate for one of the domains that is missing or has expired, or -1.
func firstMissing(s status.Snapshot, domains []string) int {
	return slices.IndexFunc(s.Certificates, func(c status.Certificate) bool {
		return slices.Contains(domains, c.Domain) && (c.Expires == nil || c.Expires.Before(s.Time))
	})
}

func torListenerStep() string {
	if how := installed.How(); how != status.ByHand {
		return how.SetUp("tor --write")
	}
	return "HOLDMAIL_ONION_LISTEN and holdmail tor --write (docs/tor.md)"
}

func unsetPublicURL() string { return installed.How().Command("config unset HOLDMAIL_PUBLIC_URL") }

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
	givenUp string // an endpoint that ends because the owner has said so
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
			"Tor speaks plain HTTP to the port", "give Tor a listener of its own with " + torListenerStep()})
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
		n.ending = append(n.ending, ending{before.Endpoint(), why, "give it up with " + unsetPublicURL()})
	}
	switch {
	case host == before.OnionName, cli.IsThisMachine(host) && u.Scheme == "http": // they work without this setting
	case onion.Valid(host) && before.OnionName == "":
		n.ending = append(n.ending, ending{before.Endpoint(), "the domain becomes the public URL", "keep it with " + installed.How().Command("config set") + " HOLDMAIL_ONION_NAME=" + host})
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

// giveUp lets the public URL end although it may work, if the owner has named it. address may be "".
func (n *names) giveUp(address string, before config.Config) error {
	if address == "" {
		return nil
	}
	i := slices.IndexFunc(n.ending, func(e ending) bool { return e.endpoint == before.Endpoint() })
	if i < 0 || !transport.SameRelay(address, before.PublicURL) {
		return fmt.Errorf("--give-up: %.200q is not a HOLDMAIL_PUBLIC_URL that this change would end; nothing was changed", address)
	}
	n.ending, n.givenUp = slices.Delete(n.ending, i, i+1), before.Endpoint()
	return nil
}

func (n names) all() []string { return slices.Concat(n.asked, n.kept) }

// check refuses to end an address that may work. It returns the domains without which the change must be undone: those
// that were asked for, and an adopted one that works now.
func (n names) check(works func(endpoint string) bool) (required []string, err error) {
	for _, e := range n.ending {
		if works(e.endpoint) {
			return nil, fmt.Errorf("the address %s would end, because %s. DIDs and hooks may contain that address. To go on, %s, and run this command again; nothing was changed", e.endpoint, e.why, e.do)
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
	return !slices.ContainsFunc(relaydoctor.Address(ctx, s), doctor.Finding.Wrong)
}

// warnOfKept reports the kept names that have no good certificate.
func (n names) warnOfKept(s status.Snapshot) {
	for _, f := range relaydoctor.Check(s) {
		if f.Wrong() && slices.Contains(n.kept, f.Subject) {
			cli.Warn("%s; %s", f.Text, f.Do)
		}
	}
}

// print says what has become of the earlier addresses.
func (n names) print() {
	if n.givenUp != "" {
		fmt.Printf("the address %s has ended\n", n.givenUp)
	}
	for _, e := range n.ending {
		cli.Warn("the address %s has ended: the relay did not answer there", e.endpoint)
	}
	for _, name := range n.kept {
		rest := slices.DeleteFunc(n.all(), func(d string) bool { return d == name })
		fmt.Printf("the relay goes on serving %s, since DIDs and hooks may contain it; to end that, run "+installed.How().Command("config set")+" HOLDMAIL_ACME_DOMAIN=%s\n", name, strings.Join(rest, ","))
	}
}
