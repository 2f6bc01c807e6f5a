package outgoing

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
)

// usualTimeout matches the dial timeout of http.DefaultTransport.
const usualTimeout = 30 * time.Second

var errPublic = errors.New("a local name has a public address")

// Dialer opens connections according to a Rule. With the zero Rule it connects directly, unless the process runs under torsocks.
type Dialer struct {
	Rule
	// Login, if not nil, is given to Tor, which keeps the calls of different logins on different circuits.
	Login *url.Userinfo
	// Timeout limits a direct connection, including the DNS lookup. The default is 30 seconds. One through Tor has TorTimeout.
	Timeout time.Duration
	// Neighbours also resolves .local names by mDNS, and prefers private IPv4 addresses. Do not use it for untrusted names,
	// because the results are cached.
	Neighbours bool
	// Allow, if not nil, is called with each resolved address just before a direct connection. An error prevents the connection.
	Allow func(ctx context.Context, at netip.AddrPort) error
	// Proxy, if not nil, chooses a proxy for requests that do not use Tor, like http.Transport.Proxy. It is ignored with
	// OnlyTor, or if Allow must see the address. FindTor also calls it to find a SOCKS proxy in the environment.
	Proxy func(*http.Request) (*url.URL, error)
}

// DialContext is like net.Dialer.DialContext. Through Tor, its error is ErrNoProxy or a *net.OpError, whose Op is
// "proxyconnect" if the proxy has not answered, and otherwise "socks connect".
func (d Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: cmp.Or(d.Timeout, usualTimeout)}
	if network == "unix" {
		return dialer.DialContext(ctx, network, address)
	}
	if d.TakesTor(ctx, address) {
		return d.dialTor(ctx, address)
	}
	d.Rule = d.inForce()
	dialer.ControlContext = d.control
	host, _, _ := net.SplitHostPort(address)
	if d.OnlyTor && !lan.IsNear(host) {
		dialer.Resolver = hostsFile()
		return dialer.DialContext(ctx, network, address)
	}
	if d.Torsocks {
		dialer.Resolver = nearResolver(host)
	}
	if d.Neighbours {
		return lan.Dial(ctx, dialer, network, address)
	}
	return dialer.DialContext(ctx, network, address)
}

// control implements net.Dialer.ControlContext. It applies Allow. With OnlyTor it also refuses a local-looking name that
// resolves to a public address, which would reveal this machine's IP address.
func (d Dialer) control(ctx context.Context, _, address string, _ syscall.RawConn) error {
	if !d.OnlyTor && d.Allow == nil {
		return nil
	}
	at, err := netip.ParseAddrPort(address)
	switch {
	case err != nil:
		return err
	case d.OnlyTor && !isOwn(at.Addr()):
		return errPublic
	case d.Allow != nil:
		return d.Allow(ctx, at)
	}
	return nil
}

// Resolver returns a resolver that asks the name server at an IP address and port, or the system's if server is "".
// Its lookups do not go through Tor, so under torsocks it knows only the hosts file.
func Resolver(server string) *net.Resolver {
	if torsocks.InUse() {
		return hostsFile()
	}
	if server == "" {
		return net.DefaultResolver
	}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
}
