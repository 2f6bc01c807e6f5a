// Package outgoing makes the connections of the relay, the wallet and pull. It decides whether one goes directly, by a
// proxy, through Tor, or not at all.
//
// It does not know what the requests contain, or who chose their hosts: package safehttp protects the local network from
// untrusted URLs.
//
// This package is a part of the program holdmail. To deposit and fetch mail, begin with
// [github.com/holdmail/holdmail/appliance/client].
//
// The room outgoing may import: base.
package outgoing

import (
	"errors"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lan"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
)

// TorTimeout is how long Tor may take for a connection. A slow onion service needs most of a minute, and Tor itself waits
// two minutes for a dead one.
const TorTimeout = 90 * time.Second

// ErrNoProxy means that a call was not made, because it requires Tor and no proxy is set.
var ErrNoProxy = errors.New("the call must go through Tor, and no Tor proxy is set")

// Rule says which hosts are called through Tor. Onion services always are.
type Rule struct {
	TorProxy string // host and port of Tor's SOCKS5 proxy; may be ""
	FindTor  bool   // if TorProxy is empty, use a SOCKS proxy from the environment, or else port 9050 or 9150
	OnlyTor  bool   // no host outside the local network may learn this machine's address
	Always   bool   // hosts on the local network are called through Tor too
	// Torsocks means that the user has asked for Tor with torsocks. It implies OnlyTor, and no name server outside the local
	// network is asked. While the process runs under torsocks, every Rule behaves as if it were set, and defaults to the proxy
	// of torsocks.
	Torsocks bool
}

// NeedsTor reports whether connections to host must use Tor.
func (r Rule) NeedsTor(host string) bool {
	return r.Always || onion.Is(host) || r.inForce().OnlyTor && !lan.IsNear(host)
}

// Extend adds TorTimeout to a timeout if OnlyTor or Always applies.
func (r Rule) Extend(limit time.Duration) time.Duration {
	if r.inForce().OnlyTor || r.Always {
		return limit + TorTimeout
	}
	return limit
}
