package storage

import "time"

// Waiting is what a store has that has not expired, as seen without opening it.
type Waiting struct {
	Origin Origin
	InUse  bool // by a relay; the other fields are then empty
	HasRow bool // with the key that the caller has named

	Records []WaitingRecord // envelopes and deliveries; the newest, if there are more than the caller wants
	Partial bool            // there may be more
}

// WaitingRecord is an envelope or a delivery.
type WaitingRecord struct {
	Delivery string // its id; "" for an envelope
	Position uint64 // as in KeptEnvelope, or the sequence number of a delivery in a file
	Copies   int64
	Received time.Time
	Left     time.Duration // until it expires
}
