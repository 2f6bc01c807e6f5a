package cli

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

const day = 24 * time.Hour

// Age is how long ago something happened, as a number with the unit s, m, h or d.
type Age time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Age) UnmarshalText(text []byte) error {
	want := errors.New("want a number above 0 with the unit s, m, h or d, such as 12h or 7d")
	if len(text) == 0 {
		return want
	}
	unit, ok := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': day}[text[len(text)-1]]
	n, err := strconv.ParseUint(string(text[:len(text)-1]), 10, 16)
	if !ok || err != nil || n == 0 {
		return want
	}
	*a = Age(time.Duration(n) * unit)
	return nil
}

// String returns the age in the largest unit that fits, rounded down.
func (a Age) String() string {
	switch d := time.Duration(a); {
	case d >= day:
		return fmt.Sprintf("%dd", d/day)
	case d >= time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= time.Minute:
		return fmt.Sprintf("%dm", d/time.Minute)
	default:
		return fmt.Sprintf("%ds", max(0, d/time.Second))
	}
}

// TargetText says in one line how the deliveries to a target of policies are going.
func TargetText(t status.Target, now time.Time) string {
	return t.Name + ": " + t.Summary(func(then time.Time) string { return Age(now.Sub(then)).String() })
}
