package status

import "time"

// Certificate is the relay's certificate for a domain.
type Certificate struct {
	Domain  string     `json:"domain"`
	File    string     `json:"file,omitempty"`    // that another program renews; empty if the relay orders it by ACME
	Starts  *time.Time `json:"starts,omitempty"`  // nil if there is no certificate yet
	Expires *time.Time `json:"expires,omitempty"` // nil if there is no certificate yet

	// Failure says why the last order has failed, or why the new files cannot be used. It is empty if all is well.
	Failure     string     `json:"failure,omitempty"`
	LastFailure *time.Time `json:"lastFailure,omitempty"` // of an order
	NextTry     *time.Time `json:"nextTry,omitempty"`     // after a failed order
	// Limited means that the ACME server has forbidden another order for now.
	Limited bool `json:"limited,omitempty"`
	// Unreached means that the last order did not get as far as the ACME server.
	Unreached bool `json:"unreached,omitempty"`

	// Renewal is nil for a certificate from files, without a certificate, and from older relays.
	Renewal *Renewal `json:"renewal,omitempty"`
}

// Renewal says when the relay replaces a certificate, and what the ACME server has said about that (RFC 9773).
type Renewal struct {
	Serial     string    `json:"serial"`               // of the certificate, in hexadecimal
	Due        bool      `json:"due,omitempty"`        // an order is running, or waits for its next try
	Time       time.Time `json:"time"`                 // at which the renewal is planned
	Suggested  time.Time `json:"suggested,omitzero"`   // the time chosen in the server's window; zero without a window
	Asked      time.Time `json:"asked,omitzero"`       // when the server was last asked about this certificate
	Unanswered string    `json:"unanswered,omitempty"` // why that got no valid answer; "" also if the server offers none
}

// Overdue reports whether the certificate should have been renewed: less than a sixth of its lifetime is left, and
// less than 30 days. Renewal usually begins when a third is left.
func (c Certificate) Overdue(now time.Time) bool {
	const day = 24 * time.Hour
	if c.Expires == nil {
		return false
	}
	margin := 7 * day // older relays do not report the start
	if c.Starts != nil {
		margin = min(c.Expires.Sub(*c.Starts)/6, 30*day)
	}
	return c.Expires.Sub(now) < margin
}
