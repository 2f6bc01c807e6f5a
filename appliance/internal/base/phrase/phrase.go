// Package phrase has the texts that doctor looks for in a relay's status, which gives reasons only in words.
//
// The relay and doctor may be of different releases, so the texts must not change.
package phrase

const (
	// ShowIP is in the reason of each request that has failed only because the relay hides its IP address.
	ShowIP = "HOLDMAIL_HIDE_IP=off"
	// CallDirectly follows the cause of a failed call through Tor.
	CallDirectly = "; " + ShowIP + " at this relay calls it without Tor"
	// Answered begins the reason of a refused notification. The HTTP status follows.
	Answered = "the URL answered "
	// ListensAt precedes an address that has refused a connection.
	ListensAt = "listens at"
)

// SocketPeer stands for the address of a peer that has none.
const SocketPeer = "a peer on the Unix socket"

// TrustProxy is the advice about a peer whose forwarding headers are ignored.
func TrustProxy(peer string) string {
	if peer == SocketPeer {
		return "if this is your proxy, set HOLDMAIL_LISTEN_UNIX_SOURCE=headers"
	}
	return "if this is your proxy, and no client arrives from that address without it, add " + peer + " to HOLDMAIL_TRUSTED_PROXIES"
}
