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
	Failed      int64      `json:"failed"`            // each try counts
	Failing     int        `json:"failing"`           // mailboxes whose last call has failed; for clients, those with mail in the last day
	Reason      string     `json:"reason,omitempty"`  // the cause of the last failure
	Limited     bool       `json:"limited,omitempty"` // that cause is the service's limit on calls
	LastFailure *time.Time `json:"lastFailure,omitempty"`
	HeldUntil   *time.Time `json:"heldUntil,omitempty"` // some calls wait until then, because a service is at its limit
	NoProxy     bool       `json:"noProxy,omitempty"`   // some calls must go through Tor, and there is no proxy, so they are not made
}

// Summary returns the counts in one line.
func (n Notifications) Summary() string {
	return fmt.Sprintf("notifications to the URLs of %s: %d sent, %d failed since the start", n.Of, n.Sent, n.Failed)
}

// Alerts are the calls to the operator's URLs since the start. They name no URL or host.
type Alerts struct {
	Posts     *Calls `json:"posts,omitempty"`     // nil without a URL for alerts
	Heartbeat *Calls `json:"heartbeat,omitempty"` // nil without a URL for heartbeats
}

// Calls count the calls to one URL.
type Calls struct {
	Sent     int64     `json:"sent"`
	LastSent time.Time `json:"lastSent,omitzero"`
	Failed   int64     `json:"failed"`            // each try counts
	Failing  int       `json:"failing,omitempty"` // tries that have failed since the last success
	Reason   string    `json:"reason,omitempty"`  // the cause of the last failure
	Tor      bool      `json:"tor,omitempty"`     // the calls must go through Tor
	NoProxy  bool      `json:"noProxy,omitempty"` // the calls need Tor, and none is made because there is no proxy
}

// Summary returns the counts in one line.
func (c Calls) Summary() string {
	counts := fmt.Sprintf("%d sent, %d failed since the start", c.Sent, c.Failed)
	switch {
	case c.NoProxy:
		return "none can be sent: they must go through Tor, and no Tor proxy is set"
	case c.Failing > 0:
		return counts + "; failing: " + c.Reason
	case c.Tor:
		return counts + ", through Tor"
	}
	return counts
}
