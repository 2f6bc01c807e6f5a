package status

import (
	"time"
)

// Problem is something that is wrong with a relay. Its kind and its subject identify it, while its words may change.
type Problem struct {
	Kind    string    `json:"kind"`              // such as address-unreachable
	Subject string    `json:"subject,omitempty"` // such as the URL, if there can be several of the kind
	Text    string    `json:"text"`
	Remedy  string    `json:"remedy"`
	Checked time.Time `json:"checked"` // when a check has last found it

	// Count is how many events the problem is about, and Last the time of the last one, as far as they are known.
	Count int64     `json:"count,omitempty"`
	Last  time.Time `json:"last,omitzero"`

	// Owners has the DIDs of some listed owners whom it concerns. Only control.Examine returns them.
	Owners []string `json:"owners,omitempty"`
}
