package status

import "time"

// History has the number of events in each hour of the last week, the current hour last.
type History struct {
	Since    time.Time `json:"since"` // beginning of the first hour
	Deposits []int64   `json:"deposits"`
	Refusals []int64   `json:"refusals"`

	// The totals count since the relay started.
	TotalDeposits int64 `json:"totalDeposits"`
	TotalRefusals int64 `json:"totalRefusals"`
}

// Refusal is a reason for which the relay has refused requests, or failed to answer them.
type Refusal struct {
	Status int    `json:"status"` // the HTTP status; 0 for several
	Reason string `json:"reason"` // the text that clients got
	Count  int64  `json:"count"`
}

// Written is how much the relay has written to its disks today.
type Written struct {
	Bytes int64     `json:"bytes"`
	Since time.Time `json:"since"` // midnight, or the start of the relay if that was later
}
