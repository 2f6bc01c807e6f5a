// Package homedoctor finds out what is wrong with a home computer, says what to do, and posts it as alerts.
//
// It repairs nothing, and knows of the relay only what the relay answers.
package homedoctor

import "github.com/holdmail/holdmail/appliance/internal/monitor/doctor"

// findings has a method for each check.
type findings struct{ doctor.Findings }
