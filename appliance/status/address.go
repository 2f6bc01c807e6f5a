package status

import (
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
)

// Address is one way to a relay.
type Address struct {
	Kind AddressKind `json:"kind"`
	URL  string      `json:"url"` // a Unix socket has its path here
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
	ip, err := netip.ParseAddr(host)
	switch isIP := err == nil; {
	case onion.Is(host):
		return Onion
	case strings.HasSuffix("."+host, ".localhost"), isIP && ip.Unmap().IsLoopback():
		return ThisMachine
	case lan.IsNear(host):
		return LocalNetwork
	case isIP:
		return PublicIP
	}
	return Domain
}

// IsNear reports whether only the machine itself or its own network can reach an address of this kind.
func (k AddressKind) IsNear() bool { return k == LocalNetwork || k == ThisMachine }

// IsPlainOutside reports whether a URL is on the Internet, and has no TLS.
func IsPlainOutside(address string) bool {
	kind := KindOf(address)
	return strings.HasPrefix(strings.ToLower(address), "http:") && (kind == Domain || kind == PublicIP)
}

// reach is who can send mail to an address. A greater value includes more people.
type reach int

const (
	thisMachine reach = iota
	ownNetwork
	torUsers
	everybody
)

func (a Address) reach() reach {
	switch {
	case a.Kind == ThisMachine, a.Kind == UnixSocket:
		return thisMachine
	case a.Kind == Onion:
		return torUsers
	case a.Kind == LocalNetwork, !strings.HasPrefix(strings.ToLower(a.URL), "https:"):
		return ownNetwork
	}
	return everybody
}

// Reach says in a sentence who can send mail to the address.
func (a Address) Reach() string {
	switch r := a.reach(); {
	case r == thisMachine:
		return "only this machine can reach " + a.URL
	case r == ownNetwork && a.Kind == LocalNetwork:
		return "only your own network can reach " + a.URL
	case r == ownNetwork:
		return "senders use plain http, as in " + a.URL + ", only in their own network"
	case r == torUsers:
		return "only those who have Tor can reach " + a.URL
	}
	return "everybody can reach " + a.URL
}

// ForSenders returns the address to which the most people can send mail, and the first of several such. It returns the
// zero value if there is no URL.
func ForSenders(all []Address) (best Address) {
	for _, a := range all {
		if a.Kind != UnixSocket && (best.URL == "" || a.reach() > best.reach()) {
			best = a
		}
	}
	return best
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
	return "set HOLDMAIL_PUBLIC_URL to the address that others can reach, or run " + s.Installation.SetUp("tor --write") + " for an address without a domain"
}

// Tor is the way to the relay through Tor, and its way out to other onion services.
type Tor struct {
	Name   string `json:"name,omitempty"`   // the host name of the relay's onion service
	Listen string `json:"listen,omitempty"` // where Tor connects to the relay
	Proxy  string `json:"proxy,omitempty"`  // SOCKS5 port of Tor
	// ProxyProblem says why no SOCKS5 proxy answers there. It is empty if one does.
	ProxyProblem string `json:"proxyProblem,omitempty"`

	// A relay with an onion address either calls the Internet only through Tor, or says why not. It does not know whether
	// Tor hides the onion service itself.
	HidesIP bool   `json:"hidesIp,omitempty"`
	ShowsIP string `json:"showsIp,omitempty"`
	Remedy  string `json:"remedy,omitempty"` // what to do about ShowsIP; "" if the owner has chosen it

	// ClosedWay names the settings that show a way in from the Internet, if the relay refuses mail that comes that way.
	ClosedWay string `json:"closedWay,omitempty"`
}

// Certificate is the relay's certificate for a domain.
type Certificate struct {
	Domain  string     `json:"domain"`
	File    string     `json:"file,omitempty"`    // the file that another program renews; empty if the relay orders it by ACME
	Starts  *time.Time `json:"starts,omitempty"`  // nil if there is no certificate yet
	Expires *time.Time `json:"expires,omitempty"` // nil if there is no certificate yet

	// Failure says why the last order has failed, or why the new files cannot be used. It is empty if all is well.
	Failure     string     `json:"failure,omitempty"`
	LastFailure *time.Time `json:"lastFailure,omitempty"` // when an order last failed
	NextTry     *time.Time `json:"nextTry,omitempty"`     // when a failed order is tried again
	// Limited means that the ACME server has forbidden another order for now.
	Limited bool `json:"limited,omitempty"`
	// Unreached means that the last order did not get as far as the ACME server.
	Unreached bool `json:"unreached,omitempty"`

	// Renewal is nil for a certificate from files, without a certificate, and from older relays.
	Renewal *Renewal `json:"renewal,omitempty"`
}

// Renewal says when the relay replaces a certificate, and what the ACME server has said about that (RFC 9773).
type Renewal struct {
	Serial     string    `json:"serial"`               // the certificate's serial number, in hexadecimal
	Due        bool      `json:"due,omitempty"`        // an order is running, or waits for its next try
	Time       time.Time `json:"time"`                 // when the renewal is planned
	Suggested  time.Time `json:"suggested,omitzero"`   // the time chosen in the server's window; zero without a window
	Asked      time.Time `json:"asked,omitzero"`       // when the server was last asked about this certificate
	Unanswered string    `json:"unanswered,omitempty"` // why that got no valid answer; "" also if the server offers none
}

// Overdue reports whether the certificate should have been renewed: less than a sixth of its lifetime is left, and
// less than 30 days. Renewal usually begins when a third is left.
func (c Certificate) Overdue(now time.Time) bool {
	const day = 24 * time.Hour
	if c.Starts == nil || c.Expires == nil {
		return false
	}
	return c.Expires.Sub(now) < min(c.Expires.Sub(*c.Starts)/6, 30*day)
}
