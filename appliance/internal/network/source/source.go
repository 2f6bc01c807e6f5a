// Package source finds out where a request comes from, as far as an address can tell: the
// client's address, and the prefixes that limits and budgets are kept for.
//
// It knows no budget. It believes forwarding headers only of trusted proxies.
package source

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/base/ipaddr"
)

// Source is where a request comes from. It is comparable.
type Source struct {
	// Addr is the client's address, as IPv4 if it is IPv4-mapped. It is invalid for a
	// client on a Unix socket that no proxy names.
	Addr netip.Addr
	// Key identifies the client: an IPv4 address, a prefix of an IPv6 address, or a Tor
	// circuit. It is zero if the address is shared by many clients.
	Key netip.Prefix
	// Network is the largest prefix around Key that one customer of a provider may have.
	// It is zero for IPv4 and for Tor.
	Network netip.Prefix
	// Listener is the name of the listener that accepted the connection.
	Listener string
	// Onion reports that the request came through Tor.
	Onion bool
	// Scheme is the scheme of the client's URL, http or https: the one that a trusted proxy
	// names, otherwise the connection's.
	Scheme string
}

// Known reports whether the source identifies a client.
func (s Source) Known() bool { return s.Key.IsValid() }

// Name returns Key as text. Clients that Key does not tell apart share the name of their
// listener.
func (s Source) Name() string {
	if s.Known() {
		return s.Key.String()
	}
	return s.Listener
}

// NetworkName returns Network as text, or Name if there is no Network. Limits that are few
// in number count by it, because one customer could use many Keys.
func (s Source) NetworkName() string {
	if s.Network.IsValid() {
		return s.Network.String()
	}
	return s.Name()
}

// String returns the address for a log line.
func (s Source) String() string {
	if s.Addr.IsValid() {
		return s.Addr.String()
	}
	return s.Listener
}

// networkBits is the length of the largest IPv6 prefix that one customer of a provider gets.
const networkBits = 48

// peer parses the remote address of a connection. It is invalid for a Unix socket.
func peer(remote string) netip.Addr {
	at, err := netip.ParseAddrPort(remote)
	if err != nil {
		return netip.Addr{}
	}
	return ipaddr.Unwrap(at.Addr())
}

// Within reports whether one of the prefixes contains the remote address of a connection.
func Within(prefixes []netip.Prefix, remote string) bool { return within(prefixes, peer(remote)) }

// within reports whether one of the prefixes contains a, which must be unwrapped.
func within(prefixes []netip.Prefix, a netip.Addr) bool {
	for _, p := range prefixes {
		if p.Contains(a) {
			return true
		}
	}
	return false
}

// circuits returns the prefix of the addresses that Tor invents for its circuits in PROXY
// headers (HiddenServiceExportCircuitID). The low 32 bits are the circuit's id. Each circuit
// is a source. It has no Network, which would hold all circuits.
func circuits() netip.Prefix { return netip.MustParsePrefix("fc00:dead:beef:4dad::/96") }

// circuit returns the Key of the circuit that a stands for.
func circuit(a netip.Addr) (key netip.Prefix, ok bool) {
	if !circuits().Contains(a) {
		return netip.Prefix{}, false
	}
	return netip.PrefixFrom(a, a.BitLen()), true
}

// Circuit returns the name of the Tor circuit that a connection's remote address stands for. It
// equals the Name of the circuit's requests.
func Circuit(remote net.Addr) (name string, ok bool) {
	key, ok := circuit(peer(remote.String()))
	if !ok {
		return "", false
	}
	return key.String(), true
}

// Trust says which peers of a listener may name another client in a forwarding header.
type Trust int

const (
	TrustProxies Trust = iota // the trusted proxies, by their address
	TrustAll                  // every peer: the socket's permissions admit only proxies
	TrustNobody               // no peer: the connection itself names the client
)

// Listener describes how the clients of a listener are told apart.
type Listener struct {
	Name  string // not empty
	Trust Trust
	Onion bool // its connections come from Tor, and may name their circuit
}

// Rules say how clients are told apart. They must not be copied after first use.
type Rules struct {
	Proxies  []netip.Prefix // trusted proxies, which are never clients themselves
	Header   Header         // the forwarding header that they set
	IPv6Bits int            // length of the IPv6 prefix that identifies one client
	Log      *slog.Logger

	warnOtherHeader sync.Once

	mu        sync.Mutex // guards untrusted
	untrusted []string
}

// Identify returns the source of r, which arrived on l.
func (rules *Rules) Identify(r *http.Request, l Listener) Source {
	s := Source{Addr: rules.client(r, l), Listener: l.Name, Onion: l.Onion, Scheme: rules.scheme(r, l)}
	if l.Onion {
		s.Key, _ = circuit(s.Addr)
	} else {
		s.Key, s.Network = rules.prefixes(s.Addr)
	}
	if !s.Known() {
		rules.warnOfUntrustedProxy(r, l)
	}
	return s
}

// PeerNetwork returns the NetworkName of the peer at the other end of a connection. It returns ""
// if the address identifies no client, or belongs to a trusted proxy.
func (rules *Rules) PeerNetwork(remote net.Addr) string {
	key, network := rules.prefixes(peer(remote.String()))
	if !key.IsValid() {
		return ""
	}
	return Source{Key: key, Network: network}.NetworkName()
}

// client returns the address that r comes from: the peer's or, if the peer is a trusted
// proxy, the one that its header names. The peer's address stands if the header names none.
func (rules *Rules) client(r *http.Request, l Listener) netip.Addr {
	from := peer(r.RemoteAddr)
	if !rules.trusts(from, l) {
		return from
	}
	header := rules.Header.of(r.Header)
	if len(header.lines) == 0 && hasForwardingHeader(r.Header) {
		rules.warnOtherHeader.Do(func() {
			rules.Log.Warn("a trusted proxy sends a forwarding header other than the configured one, so all its clients share one budget: set HOLDMAIL_FORWARDING_HEADER to the header that it sends",
				"want", string(rules.Header), "peer", r.RemoteAddr)
		})
	}
	if client := header.client(rules.Proxies); client.IsValid() {
		return client
	}
	return from
}

// trusts reports whether a peer may name its client in a header.
func (rules *Rules) trusts(peer netip.Addr, l Listener) bool {
	return l.Trust == TrustAll || l.Trust == TrustProxies && within(rules.Proxies, peer)
}

// prefixes returns the Key and the Network of a. Both are zero if a identifies no client.
func (rules *Rules) prefixes(a netip.Addr) (key, network netip.Prefix) {
	switch {
	case !a.IsValid() || ipaddr.Anonymous(a) || within(rules.Proxies, a):
		return netip.Prefix{}, netip.Prefix{}
	case a.Is4():
		return netip.PrefixFrom(a, 32), netip.Prefix{}
	}
	key, _ = a.Prefix(rules.IPv6Bits)
	network, _ = a.Prefix(networkBits)
	return key, network
}

// maxUntrusted is how many untrusted proxies are reported.
const maxUntrusted = 4

// warnOfUntrustedProxy tells the operator once for each peer on a private address that it seems to be a
// proxy. All clients behind an untrusted proxy share one budget.
func (rules *Rules) warnOfUntrustedProxy(r *http.Request, l Listener) {
	if l.Trust != TrustProxies || !hasForwardingHeader(r.Header) && len(rules.Header.of(r.Header).lines) == 0 {
		return
	}
	from, name := peer(r.RemoteAddr), "a peer on the Unix socket"
	if rules.trusts(from, l) {
		return
	}
	if from.IsValid() {
		name = from.String()
	}
	rules.mu.Lock()
	defer rules.mu.Unlock()
	if len(rules.untrusted) < maxUntrusted && !slices.Contains(rules.untrusted, name) {
		rules.untrusted = append(rules.untrusted, name)
		rules.Log.Warn("a peer on a private address sends forwarding headers, but is not a trusted proxy, so all its clients share one budget: "+
			HowToTrust(name), "peer", name)
	}
}

// HowToTrust returns the advice about one of UntrustedProxies. A peer without an address is on the Unix socket.
func HowToTrust(peer string) string {
	if _, err := netip.ParseAddr(peer); err != nil {
		return "if this is your proxy, set HOLDMAIL_LISTEN_UNIX_SOURCE=headers"
	}
	return "if this is your proxy, and no client arrives from that address without it, add " + peer + " to HOLDMAIL_TRUSTED_PROXIES"
}

// UntrustedProxies returns the first few peers on private addresses whose forwarding headers were ignored.
func (rules *Rules) UntrustedProxies() []string {
	rules.mu.Lock()
	defer rules.mu.Unlock()
	return slices.Clone(rules.untrusted)
}
