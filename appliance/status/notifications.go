package status

import (
	"fmt"
	"time"
)

// Who has set the URLs for notifications.
const (
	ListedURLs = "owners"  // the operator, in the list of owners
	ClientURLs = "clients" // wallets
)

// Notifications are the calls that have reported mail since the start. They name no URL, host or mailbox.
type Notifications struct {
	Of          string     `json:"of"` // ListedURLs or ClientURLs
	Sent        int64      `json:"sent"`
	Failed      int64      `json:"failed"`           // each try counts
	Failing     int        `json:"failing"`          // mailboxes whose last call has failed; for clients, those with mail in the last day
	Reason      string     `json:"reason,omitempty"` // of the last failure
	LastFailure *time.Time `json:"lastFailure,omitempty"`
	HeldUntil   *time.Time `json:"heldUntil,omitempty"` // some calls wait until then, because a service is at its limit
	NoProxy     bool       `json:"noProxy,omitempty"`   // some calls must go through Tor, and there is no proxy, so they are not made
}

// Summary returns the counts in one line.
func (n Notifications) Summary() string {
	return fmt.Sprintf("notifications to the URLs of %s: %d sent, %d failed", n.Of, n.Sent, n.Failed)
}
