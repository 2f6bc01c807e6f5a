package relaycmd

import (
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
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/ipaddr"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/relaycli"
)

// HTTPSFlags are the flags of holdmail setup --https.
type HTTPSFlags struct {
	AcceptTerms bool   `help:"With --https: accept the terms of Let's Encrypt, https://letsencrypt.org/repository/."`
	Email       string `placeholder:"ADDRESS" help:"With --https: e-mail address that Let's Encrypt may write to."`
	Port        uint16 `placeholder:"PORT" help:"With --https: port to listen on; the default is 443 if the domain points to this machine's own public address, and otherwise the current port."`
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
	return nil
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
		err = fmt.Errorf("%w\nthe address %s works now, and would end: lead its domain to this relay, or give it up with %s", err, n.adopted, unsetPublicURL)
	}
	if err != nil {
		return fmt.Errorf("%w\nthe ACME server connects to port 443 of the domain, which must be forwarded to port %d of this machine", err, c.Port)
	}
	if _, err := cli.SelftestHere(ctx, c, client.SelftestOptions{Largest: true}); err != nil {
		return err
	}
	n.warnOfKept(s)
	for _, f := range doctor.Address(ctx, s) {
		if advice := f.Do + f.Hint; advice != "" {
			cli.Warn("%s; %s", f.Text, advice)
		} else {
			fmt.Println("ok   ", terminal.Text(f.Text))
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
