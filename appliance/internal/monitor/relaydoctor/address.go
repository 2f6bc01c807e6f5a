package relaydoctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
)

// maxCalls is how many addresses are called at the same time. A certificate may have a hundred names.
const maxCalls = 16

// Address calls a running relay at each of its addresses, and checks that this relay answers. An address that cannot be
// called from here gets a hint.
func Address(ctx context.Context, s status.Snapshot) []doctor.Finding {
	all := addressesOf(s)
	each := make([][]doctor.Finding, len(all))
	turns := make(chan struct{}, maxCalls)
	var g sync.WaitGroup
	for i, a := range all {
		turns <- struct{}{}
		g.Go(func() {
			defer func() { <-turns }()
			var f findings
			f.address(ctx, s, a)
			each[i] = f.Findings
		})
	}
	g.Wait()
	return doctor.Dismissed(s.Dismissed).Apply(slices.Concat(each...))
}

// addressesOf returns the addresses of a relay, the endpoint first. It leaves out the IP addresses that
// the certificate does not cover.
func addressesOf(s status.Snapshot) (all []status.Address) {
	if s.Endpoint != "" {
		all = append(all, status.Address{Kind: status.KindOf(s.Endpoint), URL: s.Endpoint})
	}
	for _, a := range s.Addresses {
		_, err := netip.ParseAddr(hostOf(a))
		uncovered := err == nil && isHTTPS(a.URL) && certificateFor(s, a) == nil
		if a.URL != s.Endpoint && !uncovered {
			all = append(all, a)
		}
	}
	return all
}

func hostOf(a status.Address) string {
	u, err := url.Parse(a.URL)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func isHTTPS(address string) bool { return strings.HasPrefix(address, "https:") }

// certificateFor returns the relay's certificate that names the host of an address, or nil.
func certificateFor(s status.Snapshot, a status.Address) *status.Certificate {
	host := strings.ToLower(hostOf(a))
	_, parent, _ := strings.Cut(host, ".")
	for _, c := range s.Certificates {
		if names := strings.Split(c.Domain, ","); slices.Contains(names, host) || slices.Contains(names, "*."+parent) {
			return &c
		}
	}
	return nil
}

func (f *findings) untested(a status.Address, why, advice string) {
	f.Hint(advice, "the address %s (%s) is not tested, because %s", a.URL, a.Kind, why).Of(problemkind.AddressUnreachable).About(a.URL)
}

func (f *findings) address(ctx context.Context, s status.Snapshot, a status.Address) {
	reached := false
	switch {
	case a.Kind == status.Onion && (s.Tor == nil || s.Tor.Proxy == ""):
		f.untested(a, "the relay has no Tor proxy", "set ARCHON_DIDCOMM_TOR_PROXY to the SOCKS port of Tor, or run "+s.Installation.Command("tor --test"))
	case a.Kind == status.Onion && s.Tor.ProxyProblem != "":
		f.untested(a, "the Tor proxy does not answer", "run holdmail doctor again when Tor works")
	default:
		if self, err := callRelay(ctx, s, a); err != nil {
			f.unreached(s, a, err)
		} else {
			f.answered(s, a, self)
			reached = !slices.ContainsFunc(f.Findings, doctor.Finding.Wrong)
		}
	}
	f.wayToHooks(ctx, s, a, reached)
}

const sameRedis = "that is right if both relays use the same Redis database"

// answered reports which relay has answered. self is nil if the answer does not say, as behind a strict proxy.
func (f *findings) answered(s status.Snapshot, a status.Address, self *bool) {
	switch {
	case self != nil && *self:
		f.Passed(problemkind.AddressUnreachable, a.URL, "the relay answers at %s (%s)", a.URL, a.Kind)
	case self == nil:
		f.Hint("it is another relay, or a proxy drops the query of the URL: deposit a message there, and see whether holdmail status counts it",
			"a relay answers at %s (%s), but does not say whether it is this one", a.URL, a.Kind)
	case s.Store.Server != "":
		f.Hint(sameRedis, "another relay answers at %s (%s)", a.URL, a.Kind)
	default:
		f.fails(s, a, otherRelay(s, a))
	}
}

func otherRelay(s status.Snapshot, a status.Address) doctor.Cause {
	return doctor.Cause{Why: "another relay answers there", Do: "stop the other relay if this one replaces it, and " + routeOf(s, a).Redirect()}
}

// unreached explains the error of a call to an address.
func (f *findings) unreached(s status.Snapshot, a status.Address, err error) {
	c := routeOf(s, a).Explain(err)
	if doctor.StatusOf(err) == http.StatusBadGateway && a.Kind != status.Onion {
		c.More = dockerAdvice(s)
	}
	own := certificateFor(s, a)
	switch {
	case a.Kind == status.UnixSocket && errors.Is(err, fs.ErrPermission):
		f.untested(a, "this user may not open it", "run "+s.Installation.Command("doctor"))
	case doctor.StatusOf(err) == http.StatusTooManyRequests: // strangers can cause that
		f.untested(a, "the server there is busy (429)", "run holdmail doctor again later")
	case c.OfCertificate && own != nil && (own.Expires == nil || own.Expires.Before(s.Time)): // Check reports that
		f.untested(a, "the relay has no valid certificate for it", "run holdmail doctor again when it has one")
	default:
		f.fails(s, a, c)
	}
}

func (f *findings) fails(s status.Snapshot, a status.Address, c doctor.Cause) {
	const format = "the relay does not answer at %s (%s): %s"
	// A certificate file may also serve other programs, so its further names need not lead to the relay.
	if own := certificateFor(s, a); own != nil && own.File != "" && a.URL != s.Endpoint && isHTTPS(s.Endpoint) {
		f.Hint("the certificate has this name too; if clients should use it, "+c.Do, format, a.URL, a.Kind, c.Why)
		return
	}
	if c.Unconnected {
		c.Do += "; if it works from elsewhere, " + s.Installation.Command("doctor --dismiss") + " turns this check into a hint"
	}
	f.Wrong(problemkind.AddressUnreachable, c.Do+endingAdvice(s, hostOf(a)), format, a.URL, a.Kind, c.Why).About(a.URL).Adding(c.More).Optional = c.Unconnected
}

// dockerAdvice says how to let a proxy in Docker in, if the relay listens only on the machine's loopback.
func dockerAdvice(s status.Snapshot) string {
	at, _ := netip.ParseAddrPort(s.Address) // the zero value is no loopback address
	if !at.Addr().IsLoopback() || s.AddressOf(status.UnixSocket) != "" || container.IsIsolated() {
		return ""
	}
	return fmt.Sprintf("a proxy in Docker cannot reach that address: let it call 172.17.0.1:%d, and run %s, which opens the port to your network",
		at.Port(), s.Installation.Command("config set ARCHON_BIND_ADDRESS=0.0.0.0 HOLDMAIL_TRUSTED_PROXIES=172.16.0.0/12"))
}

// routeOf returns what is known about the way from an address to the relay.
func routeOf(s status.Snapshot, a status.Address) doctor.Route {
	r := doctor.Route{
		Kind: a.Kind, Setting: "HOLDMAIL_PUBLIC_URL", Certificate: "the certificate file of the proxy at that address",
		Relay: cmp.Or(s.AddressOf(status.UnixSocket), s.Address), Connect: connectionAdvice(s, a),
	}
	if len(s.Certificates) > 0 {
		r.Relay = s.Address
		r.Certificate = cmp.Or(s.Certificates[0].File, "the certificate file of the server at that address")
		r.ACME = s.Certificates[0].File == ""
	}
	switch {
	case a.Kind == status.Onion:
		r.Setting = "HOLDMAIL_ONION_NAME"
		r.Relay = "the relay (" + s.Installation.SetUp("tor --write") + ")"
	case a.Kind == status.UnixSocket:
		r.Setting = "HOLDMAIL_LISTEN_UNIX"
	case a.URL == s.Endpoint:
	case r.ACME:
		r.Setting = "HOLDMAIL_ACME_DOMAIN"
	case isHTTPS(a.URL):
		r.Setting = "the names in " + r.Certificate
	default:
		r.Setting = "ARCHON_BIND_ADDRESS"
	}
	return r
}

// connectionAdvice says what to do if no connection can be made to an address.
func connectionAdvice(s status.Snapshot, a status.Address) string {
	onlyHere := status.KindOf("http://"+s.Address) == status.ThisMachine
	do := "check that this address leads to the relay, which listens at " + s.Address
	switch {
	case a.Kind == status.Onion:
		return "run " + s.Installation.Command("tor --test") + ", which checks Tor and the onion service; after Tor starts, the address may take a few minutes to work"
	case a.Kind == status.UnixSocket:
		return "restart the relay, which creates the socket again"
	case a.URL == s.Endpoint && (isHTTPS(a.URL) && len(s.Certificates) == 0 || s.AddressOf(status.UnixSocket) != ""):
		do = "check that the proxy that serves that address runs"
	case onlyHere && a.Kind != status.ThisMachine:
		do = "the relay listens at " + s.Address + " only: start the proxy in front of it, or set ARCHON_BIND_ADDRESS to 0.0.0.0"
	}
	switch a.Kind {
	case status.ThisMachine:
		return do
	case status.LocalNetwork:
		return do + ", and that this machine's firewall allows the port"
	}
	return do + ", that your router forwards the port to this machine, and that the firewall allows it; some routers do not let a machine reach its own public address, " +
		"so also run holdmail selftest " + a.URL + " in another network"
}

// wayToHooks checks that senders of webhooks get through at an address, if the relay was reached there. Hooks are outside
// the path for mail, so a proxy can stop them alone. Only the endpoint has a proxy, and Tor leads straight to the relay.
func (f *findings) wayToHooks(ctx context.Context, s status.Snapshot, a status.Address, reached bool) {
	if s.Webhooks == nil || a.URL != s.Endpoint || a.Kind == status.Onion {
		return
	}
	hooks := status.Address{Kind: a.Kind, URL: strings.TrimSuffix(a.URL, basePath(s)) + "/hooks/"}
	if !reached {
		f.untested(hooks, "the relay was not reached at its endpoint", "run holdmail doctor again when it answers there")
		return
	}
	f.callHooks(ctx, s, a, hooks)
}

// callHooks posts to the hook that has the name of the relay's instance, which stores nothing. a is the endpoint.
func (f *findings) callHooks(ctx context.Context, s status.Snapshot, a, hooks status.Address) {
	fails := func(c doctor.Cause, exception string) {
		do := c.Do + "; if " + exception + ", " + s.Installation.Command("doctor --dismiss") + " turns this check into a hint"
		f.Wrong(problemkind.AddressUnreachable, do, "webhooks do not reach the relay at %s: %s", hooks.URL, c.Why).About(hooks.URL).Optional = true
	}
	switch self, err := askByPath(ctx, clientFor(s, a, ""), hooks.URL+s.Instance, "hooks"); {
	case doctor.StatusOf(err) == http.StatusTooManyRequests:
		f.untested(hooks, "the server there is busy (429)", "run holdmail doctor again later")
	case err != nil:
		fails(routeOf(s, a).Explain(err), "the proxy lets only your senders or hooks through")
	case *self:
		f.Passed(problemkind.AddressUnreachable, hooks.URL, "webhooks reach the relay at %s", hooks.URL)
	case s.Store.Server != "":
		f.Hint(sameRedis, "webhooks reach another relay at %s", hooks.URL)
	default:
		fails(otherRelay(s, a), "that relay is meant to get them")
	}
}

// basePath returns the relay's path for mail. The endpoint may have a proxy's path before it, but no other address does.
func basePath(s status.Snapshot) (path string) {
	for _, a := range addressesOf(s) {
		if u, err := url.Parse(a.URL); err == nil && a.Kind != status.UnixSocket {
			path = u.Path
		}
	}
	return path
}
