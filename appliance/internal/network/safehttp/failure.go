package safehttp

import (
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
)

// Party is the part of a delivery that failed.
type Party string

// The parties, in the order in which a delivery uses them.
const (
	Proxy Party = "proxy" // the SOCKS5 proxy for onion services
	Onion Party = "onion" // the connection through Tor to the onion service
	Name  Party = "name"  // the DNS lookup of the host
	Host  Party = "host"  // the connection to the host
	TLS   Party = "TLS"   // the certificate and the TLS handshake
	Relay Party = "relay" // the request and its answer
)

// Failure explains why a delivery failed. If the Party is Relay, the endpoint may have
// received the body all the same.
type Failure struct {
	Party      Party
	Message    string        // one sentence for the client; it never contains an address
	Status     int           // from the relay; 0 without an answer
	RetryAfter time.Duration // from the relay; 0 if it did not ask for any
	Limit      posting.Limit // that the relay has named
	ByRelay    bool          // the Status is known to be a relay's own, and not a proxy's
	ByExit     bool          // the call went through Tor only to hide this machine, and a direct one might work
	Cause      error         // for the log, since it may contain addresses; may be nil
}

// Error returns the message and the cause.
func (f *Failure) Error() string {
	if f.Cause == nil {
		return f.Message
	}
	return f.Message + ": " + f.Cause.Error()
}

// Unwrap returns the cause.
func (f *Failure) Unwrap() error { return f.Cause }

func failed(party Party, message string, cause error) *Failure {
	return &Failure{Party: party, Message: message, Cause: cause}
}
