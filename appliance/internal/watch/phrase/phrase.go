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
