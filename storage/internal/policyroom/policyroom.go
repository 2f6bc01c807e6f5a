// Package policyroom decides which policy records make room for another one, so that all engines
// decide alike. It does not know how they are stored.
package policyroom

import "time"

const (
	// UseInterval is how old the recorded time of the last use may become. It limits the writes for a record
	// that handles mail all the time.
	UseInterval = 24 * time.Hour
	// keptFor is how long a record stays after the recorded time of its last use: 90 days after the real one.
	keptFor = 90*24*time.Hour + UseInterval
)

// Record is a stored policy record. K identifies it. S is its source; only the caps of all records apply to
// the zero value.
type Record[K any, S comparable] struct {
	Key  K
	From S
	Size int64         // that it counts with
	Set  time.Duration // age of the store at the last use: a change, or a message
}
