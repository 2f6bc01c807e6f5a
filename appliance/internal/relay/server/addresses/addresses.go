// Package addresses has the one list of the ways to a relay. It decides whether the relay hides behind its onion name, and
// which addresses take mail.
//
// It derives the list from the settings and from what the caller passes in, and does not test whether an address works.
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

// Machine is what the settings do not tell. Whether a relay hides does not depend on it.
type Machine struct {
	Names    []string       // in the relay's certificates
	Listener netip.AddrPort // where the relay listens
	Own      []netip.Addr   // of the machine
	Isolated bool           // it is a container, and others reach it at an address and a port of its host
}

// List has the ways to a relay, the endpoint first.
type List struct {
	ways   []way
	showIP bool
}

// way is an address, with the reason why it is on the list.
type way struct {
	status.Address
	origin origin
	// vague means that no client can call the URL, because it has a wildcard, has no certificate, or is unknown.
	vague bool
}

type origin int

const (
	named     origin = iota // the owner has given it to the relay as its address
	certified               // a certificate has it, and may serve other programs too
	proxied                 // a trusted proxy has it, and may serve the local network alone
	listening               // the machine has it, and nobody may know that the relay is there
)

func (w way) isPublic() bool { return w.Kind == status.Domain || w.Kind == status.PublicIP }

// Of returns the list of a relay.
func Of(c config.Config, m Machine) List {
	l := List{showIP: c.ShowIP}
	port := strconv.Itoa(int(m.Listener.Port()))
	urlOf := func(name string) string {
		return "https://" + strings.TrimSuffix(net.JoinHostPort(name, outerPort(c, m.Names, port)), ":443") + c.BasePath
	}
	l.add(c.Endpoint(), named, false) // even without a certificate, because a proxy may have another
	for _, domain := range c.HTTPS.Domains {
		l.add(urlOf(domain), named, !slices.Contains(m.Names, domain))
	}
	for _, name := range m.Names {
		l.add(urlOf(name), certified, strings.Contains(name, "*"))
	}
	l.add(config.Config{OnionName: c.OnionName, BasePath: c.BasePath}.Endpoint(), named, false)
	scheme := "http://"
	if c.HTTPS.On() {
		scheme = "https://"
	}
	for _, ip := range m.listensAt() {
		l.add(scheme+net.JoinHostPort(ip.String(), port)+c.BasePath, listening, c.HTTPS.On() && !slices.Contains(m.Names, ip.String()))
	}
	if c.UnixSocket != "" {
		l.ways = append(l.ways, way{Kind: status.UnixSocket, URL: c.UnixSocket, origin: listening})
	}
	if trustsProxy(c) {
		l.ways = append(l.ways, way{Kind: status.Domain, origin: proxied, vague: true})
	}
	return l
}

func (l *List) add(address string, from origin, vague bool) {
	if address != "" {
		l.ways = append(l.ways, way{status.Address{Kind: status.KindOf(address), URL: address}, from, vague})
	}
}

func (m Machine) listensAt() []netip.Addr {
	switch ip := m.Listener.Addr().Unmap(); {
	case m.Isolated:
		return nil
	case ip.IsValid() && !ip.IsUnspecified():
		return []netip.Addr{ip.WithZone("")}
	case len(m.Own) == 0:
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
	}
	return m.Own
}

// trustsProxy reports whether the relay lets a proxy name its clients.
func trustsProxy(c config.Config) bool {
	return len(c.TrustedProxies) > 0 || c.UnixSocket != "" && c.UnixSource != "" && c.UnixSource != "none"
}

// hasPublic reports whether a way with this origin may lead in from the Internet.
func (l List) hasPublic(from origin) bool {
	return slices.ContainsFunc(l.ways, func(w way) bool { return w.origin == from && w.isPublic() })
}

// OnlyOnion reports whether the owner has given the relay an onion address, and no other one outside the local network.
func (l List) OnlyOnion() bool {
	return !l.hasPublic(named) && slices.ContainsFunc(l.ways, func(w way) bool { return w.origin == named && w.Kind == status.Onion })
}

// OnionIsPrivate reports whether nobody outside the local network may learn the relay's onion name together with an IP
// address. The relay then refuses mail from the Internet.
func (l List) OnionIsPrivate() bool { return l.OnlyOnion() && !l.showIP }

// OnionIsPrivate is List.OnionIsPrivate for the settings of a relay.
func OnionIsPrivate(c config.Config) bool { return Of(c, Machine{}).OnionIsPrivate() }

// Open returns the addresses that clients can call, and at which the relay does not refuse them.
func (l List) Open() (all []status.Address) {
	refusesInternet := l.OnionIsPrivate()
	for _, w := range l.ways {
		if refused := refusesInternet && w.isPublic(); !refused && !w.vague && !slices.Contains(all, w.Address) {
			all = append(all, w.Address)
		}
	}
	return all
}

// The results of ClosedWay. They are a part of stored keys, so they never change. They name no domain, because an alert
// would show it beside the onion name.
const (
	ByCertificate = "a public name in its certificate files"
	ByProxy       = "trusted proxies"
	ByBoth        = ByCertificate + " and " + ByProxy
)

// ClosedWay says which settings show a way in from the Internet that the relay refuses. It returns "" if there are none.
func (l List) ClosedWay() string {
	switch certificate, proxy := l.hasPublic(certified), l.hasPublic(proxied); {
	case !l.OnionIsPrivate():
	case certificate && proxy:
		return ByBoth
	case certificate:
		return ByCertificate
	case proxy:
		return ByProxy
	}
	return ""
}

// OutsideEndpoint returns the endpoint by which the relay names itself outside the local network. It is c.Endpoint, unless
// that would show an address on the local network beside a private onion name.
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
