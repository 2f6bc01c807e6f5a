package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

const day = 24 * time.Hour

// age is how long ago something happened, as a number with the unit s, m, h or d.
type age time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *age) UnmarshalText(text []byte) error {
	want := errors.New("want a number above 0 with the unit s, m, h or d, such as 12h or 7d")
	if len(text) == 0 {
		return want
	}
	unit, ok := map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': day}[text[len(text)-1]]
	n, err := strconv.ParseUint(string(text[:len(text)-1]), 10, 16)
	if !ok || err != nil || n == 0 {
		return want
	}
	*a = age(time.Duration(n) * unit)
	return nil
}

// String returns the age in the largest unit that fits, rounded down.
func (a age) String() string {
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

// targetText says in one line how the deliveries to a target of policies are going.
func targetText(t status.Target, now time.Time) string {
	return t.Name + ": " + t.Summary(func(then time.Time) string { return age(now.Sub(then)).String() })
}
