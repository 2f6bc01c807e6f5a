package pull

import "time"

// Status describes the state of a Pull.
type Status struct {
	Updated        time.Time `json:"said"`
	Polled         time.Time `json:"heard"`             // when the relay last answered
	Delivered      time.Time `json:"handed"`            // when the handler last accepted a delivery
	Trouble        string    `json:"trouble,omitempty"` // with the relay or the ledger, now
	Handler        string    `json:"handler,omitempty"` // trouble with the handler, now
	RefusedForTime int       `json:"refusedForTime"`    // deliveries that stay at the relay because of their time
	TimeOff        string    `json:"timeOff,omitempty"` // by how much the time of one of them is off
	Waiting        int64     `json:"waiting"`           // deliveries here that wait for their targets
	Failed         int64     `json:"failed"`            // deliveries in the log that were refused or set aside
	LedgerBytes    int64     `json:"ledgerBytes"`
	LedgerMax      int64     `json:"ledgerMax"`

	// TooOld counts the deliveries in RefusedForTime that are older than MaxAge, and Forgotten those that the ledger
	// may have forgotten. The others wait until the clocks agree.
	TooOld    int           `json:"tooOld,omitempty"`
	Forgotten int           `json:"forgotten,omitempty"`
	MaxAge    time.Duration `json:"maxAge,omitempty"` // of the journal

	// LastTurnedAway and LastExpired are the times of the newest losses that pull has logged.
	LastTurnedAway time.Time `json:"lastTurnedAway,omitzero"`
	LastExpired    time.Time `json:"lastExpired,omitzero"`
}

// updateStatus changes the status and reports it.
func (p *Pull) updateStatus(change func(*Status)) {
	change(&p.status)
	p.status.Updated, p.status.MaxAge = p.Now(), p.Journal.MaxAge()
	u := p.Journal.Usage()
	p.status.Waiting, p.status.Failed, p.status.LedgerBytes, p.status.LedgerMax = u.Waiting, u.Failed, u.LedgerBytes, u.LedgerMax
	if p.Report != nil {
		p.Report(p.status)
	}
}
