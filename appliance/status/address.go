package status

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/ipaddr"
)

// Address is one way to a relay.
type Address struct {
	Kind AddressKind `json:"kind"`
	URL  string      `json:"url"` // for a Unix socket, its path
}

// AddressKind says from where an address can be reached, and by which means.
type AddressKind string

// The kinds of address.
const (
	Domain       AddressKind = "domain"
	PublicIP     AddressKind = "public IP"
	Onion        AddressKind = "onion"
	LocalNetwork AddressKind = "local network"
	ThisMachine  AddressKind = "this machine"
	UnixSocket   AddressKind = "Unix socket"
)

// KindOf returns the kind of a URL, as far as the name of its host tells.
func KindOf(address string) AddressKind {
	host := ""
	if u, err := url.Parse(address); err == nil {
		host = strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	}
	endsIn := func(suffixes ...string) bool {
		return slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix("."+host, s) })
	}
	ip, err := netip.ParseAddr(host)
	switch isIP := err == nil; {
	case endsIn(".onion"):
		return Onion
	case endsIn(".localhost"), isIP && ip.Unmap().IsLoopback():
		return ThisMachine
	case isIP && ipaddr.Public(ip):
		return PublicIP
	case isIP, !strings.Contains(host, "."), endsIn(".local", ".lan", ".home", ".home.arpa", ".internal", ".fritz.box"):
		return LocalNetwork
	}
	return Domain
}

// AddressOf returns the first address of a kind, or "".
func (s Snapshot) AddressOf(kind AddressKind) string {
	for _, a := range s.Addresses {
		if a.Kind == kind {
			return a.URL
		}
	}
	return ""
}

// EndpointAdvice says how a relay without an endpoint gets one, by the means that it uses already.
func (s Snapshot) EndpointAdvice() string {
	switch {
	case s.AddressOf(Domain) != "":
		return "set HOLDMAIL_PUBLIC_URL to the address that others can reach, such as " + s.AddressOf(Domain)
	case len(s.Certificates) > 0 && s.Certificates[0].File != "":
		return "set HOLDMAIL_PUBLIC_URL to an https address that the certificate names"
	case s.AddressOf(UnixSocket) != "":
		return "set HOLDMAIL_PUBLIC_URL to the address of the proxy in front of the relay"
	}
	return "set HOLDMAIL_PUBLIC_URL to the address that others can reach, or run sudo holdmail tor --write for an address without a domain"
}
