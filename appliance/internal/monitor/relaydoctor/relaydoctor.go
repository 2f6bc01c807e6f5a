// Package relaydoctor finds out what is wrong with a relay, and says what to do.
//
// It changes nothing, and knows nothing of pull and its journal.
package relaydoctor

import "github.com/holdmail/holdmail/appliance/internal/monitor/doctor"

// findings has a method for each check.
type findings struct{ doctor.Findings }
