package status

import "time"

// History has the number of events in each hour of the last week, the current hour last.
type History struct {
	Since    time.Time `json:"since"`    // beginning of the first hour
	Deposits []int64   `json:"deposits"` // accepted envelopes and webhooks
	Refusals []int64   `json:"refusals"`

	// Began is when counting began, or Since if that was earlier. It is zero from an older relay.
	Began time.Time `json:"began,omitzero"`
	// Gaps has the times for which counts may be missing, the oldest first.
	Gaps []Gap `json:"gaps,omitempty"`

	// The totals count since the relay started.
	TotalDeposits int64 `json:"totalDeposits"`
	TotalRefusals int64 `json:"totalRefusals"`
}

// Gap is the time from the last saving of the counts to the next start, if the relay has not stopped cleanly.
type Gap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Refusal is a reason for which the relay has refused requests, or failed to answer them.
type Refusal struct {
	Status int    `json:"status"` // the HTTP status; 0 for several
	Reason string `json:"reason"` // the text that clients got
	Hiding Hiding `json:"hiding,omitempty"`
	Count  int64  `json:"count"`
}

// Hiding says how a request has failed because the relay hides its IP address. It is empty for any other cause.
type Hiding string

const (
	// HidingForbids means that the relay does not do what was asked while it hides.
	HidingForbids Hiding = "forbidden"
	// HidingUsesTor means that a call through Tor has failed, which might have worked without Tor.
	HidingUsesTor Hiding = "tor"
)

// Written is how much the relay has written to its disks today.
type Written struct {
	Bytes int64     `json:"bytes"`
	Since time.Time `json:"since"` // midnight, or the start of the relay if that was later
}
