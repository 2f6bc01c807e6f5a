// Package hookage has what the relay and the home computer both know about the maximum age of a webhook delivery.
//
// It reads no settings, and checks no delivery.
package hookage

import (
	"strconv"
	"time"
)

const day = 24 * time.Hour

// Default is the maximum age that a home computer accepts without a setting.
const Default = 7 * day

// Text returns an age as the value of a setting. It rounds more than a day up to whole days.
func Text(age time.Duration) string {
	if age < day {
		return age.String()
	}
	return strconv.FormatInt(int64((age-1)/day+1), 10) + "d"
}
