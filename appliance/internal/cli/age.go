package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/status"
)

const day = 24 * time.Hour

// Age is how long ago something happened. As a flag, it is a duration above 0 whose m cannot mean months.
type Age time.Duration

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Age) UnmarshalText(text []byte) error {
	if _, err := spelling.UnambiguousAge(string(text)); err != nil {
		return err
	}
	if err := (*flagtype.Duration)(a).UnmarshalText(text); err != nil {
		return withDays(err, string(text))
	}
	if *a <= 0 {
		return errors.New("want a number above 0 with the unit s, min, h or d, such as 12h or 7d")
	}
	return nil
}

// calendarAge matches a number of months or, with the second group, of years.
var calendarAge = lazy.Regexp(`^\s*(\d{1,3}(?:\.\d+)?)\s*(?:M|(?i:mos?|mons?|mths?|months?|(y|yrs?|years?)))\s*$`)

// withDays adds to the error for an age in months or years how many days those have.
func withDays(err error, text string) error {
	found := calendarAge().FindStringSubmatch(text)
	if found == nil {
		return err
	}
	count, _ := strconv.ParseFloat(found[1], 64) // the pattern has checked it
	days := 30 * count
	if found[2] != "" {
		days = 365 * count
	}
	return fmt.Errorf("%w; for %s, write %.0fd", err, strings.TrimSpace(text), days)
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
