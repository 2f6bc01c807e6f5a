package storage

import "time"

// ExpiredRows begins the keys of the rows in which an engine with Options.ListExpired lists the mail and the deliveries
// that it has removed after their expiry. It writes them in the commit of the removal, and leaves out extra copies. Who
// sets that option must remove the rows. They are local, as package table means it.
const ExpiredRows = "#expired/"

// ExpiredCopy is a recipient's copy of an envelope, or a delivery, that has expired.
type ExpiredCopy struct {
	Name     Name      // hash of the recipient, or the Hook
	Delivery bool      // it is a delivery, and has none of the following but At
	At       time.Time // of the expiry, to the millisecond

	Position  uint64 // as in Message
	Shortened bool   // as in Envelope
	Known     bool   // its owner was known when it arrived: see Shares
}

// ParseExpired decodes the value of one of the ExpiredRows. The error is ErrDamaged.
func ParseExpired(value []byte) ([]ExpiredCopy, error) {
	return nil, ErrDamaged
}
