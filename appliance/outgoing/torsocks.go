package outgoing

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
)

// inForce returns r with all that torsocks adds to it.
func (r Rule) inForce() Rule {
	r.Torsocks = r.Torsocks || torsocks.InUse()
	r.OnlyTor = r.OnlyTor || r.Torsocks
	return r
}

// nearResolver returns the resolver for a local name under torsocks. It queries only name servers on the local network. A
// .local name is left to mDNS and the hosts file, so it is never sent to a name server.
func nearResolver(host string) *net.Resolver {
	if strings.HasSuffix(strings.ToLower(strings.TrimSuffix(host, ".")), ".local") {
		return hostsFile()
	}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		if at, err := netip.ParseAddrPort(server); err != nil || !isOwn(at.Addr()) {
			return nil, errors.New("torsocks allows no name server outside your network: give the name a line in " + hostsPath)
		}
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
}
