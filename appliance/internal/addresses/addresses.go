// Package addresses lists the URLs at which clients can reach a relay.
//
// It derives them from the settings and from what the caller passes in, and does not test whether they work.
package addresses

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
)

// List returns every address of a relay, the endpoint first. names are the names in its certificates, listener is where
// it listens, and own are the addresses of this machine. With HTTPS, it omits those that no certificate covers. It always
// lists the endpoint, where a proxy may have another certificate.
func List(c config.Config, names []string, listener netip.AddrPort, own []netip.Addr) (all []status.Address) {
	add := func(address string) {
		if a := (status.Address{Kind: status.KindOf(address), URL: address}); address != "" && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	add(c.Endpoint())
	port := strconv.Itoa(int(listener.Port()))
	for _, name := range names {
		if !strings.Contains(name, "*") {
			add("https://" + strings.TrimSuffix(net.JoinHostPort(name, outerPort(c, names, port)), ":443") + c.BasePath)
		}
	}
	add(config.Config{OnionName: c.OnionName, BasePath: c.BasePath}.Endpoint())
	scheme := "http://"
	if c.HTTPS.On() {
		scheme = "https://"
	}
	if ip := listener.Addr().Unmap(); !ip.IsUnspecified() {
		own = []netip.Addr{ip.WithZone("")}
	} else if len(own) == 0 {
		own = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
	}
	for _, ip := range own {
		if !c.HTTPS.On() || slices.Contains(names, ip.String()) {
			add(scheme + net.JoinHostPort(ip.String(), port) + c.BasePath)
		}
	}
	if c.UnixSocket != "" {
		all = append(all, status.Address{Kind: status.UnixSocket, URL: c.UnixSocket})
	}
	return all
}

// OnlyOnion reports whether the settings give a relay an onion address, and no other one outside the own network. An
// address of the machine itself does not count, because nobody may know that the relay is there.
func OnlyOnion(c config.Config) bool {
	named := []status.AddressKind{status.KindOf(c.PublicURL)}
	for _, domain := range c.HTTPS.Domains {
		named = append(named, status.KindOf("https://"+domain))
	}
	hasOnion := c.OnionName != "" || slices.Contains(named, status.Onion)
	return hasOnion && !slices.Contains(named, status.Domain) && !slices.Contains(named, status.PublicIP)
}

// OnionIsPrivate reports whether nobody outside the own network may learn the relay's onion name together with an IP address.
func OnionIsPrivate(c config.Config) bool { return OnlyOnion(c) && !c.ShowIP }

// OutsideEndpoint returns the endpoint by which the relay names itself outside the own network. It is c.Endpoint, unless
// that would show an address of the own network beside a private onion name.
func OutsideEndpoint(c config.Config) string {
	if OnionIsPrivate(c) && c.OnionName != "" && status.KindOf(c.PublicURL).IsNear() {
		c.PublicURL = ""
	}
	return c.Endpoint()
}

// outerPort returns the port at which clients reach the names of the certificates. A router may forward it to another.
func outerPort(c config.Config, names []string, own string) string {
	u, err := url.Parse(c.PublicURL)
	named := err == nil && u.Scheme == "https" && slices.Contains(slices.Concat(names, c.HTTPS.Domains), u.Hostname())
	switch {
	case named && u.Port() != "":
		return u.Port()
	case named, len(c.HTTPS.Domains) > 0:
		return "443"
	}
	return own
}
