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
