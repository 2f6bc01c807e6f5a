package spelling

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

// Day is the length of the unit d.
const Day = 24 * time.Hour

var errNoUnit = errors.New("a number has no unit: write it with the unit s, m, h or d")

// Duration parses numbers with units, such as 90s, 12h, 7d, 1h30m or 1.5 days. A number alone counts in the unit bare.
// If bare is 0, only 0 may stand alone. The result is never negative.
func Duration(text string, bare time.Duration) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil && d >= 0 { // earlier releases accept these, also 1.000s
		return d, nil
	}
	if err := CheckSeparators(text); err != nil {
		return 0, err
	}
	a, rest, err := cutAmount(text)
	switch {
	case err != nil:
		return 0, err
	case a.unit == "M":
		return 0, errors.New("the unit M is ambiguous: write min for minutes, and days in place of months")
	case a.unit == "" && rest == "" && bare > 0:
		n, err := a.times(int64(bare))
		return time.Duration(n), err
	}
	return sum(text)
}

// Whole is like Duration, and returns a number of units. It refuses a duration that has a part of one.
func Whole(text string, unit time.Duration) (int64, error) {
	d, err := Duration(text, unit)
	if err == nil && d%unit != 0 {
		return 0, fmt.Errorf("it is not a whole number of %s", UnitName(unit))
	}
	return int64(d / unit), err
}

// UnitName returns the plural of a unit in which numbers alone may count.
func UnitName(unit time.Duration) string {
	return map[time.Duration]string{time.Millisecond: "milliseconds", time.Second: "seconds", Day: "days"}[unit]
}

// sum adds the amounts in text, each of which needs a unit.
func sum(text string) (total time.Duration, err error) {
	for text != "" {
		var a amount
		if a, text, err = cutAmount(text); err != nil {
			return 0, errors.New("something else follows its unit")
		}
		d, err := a.duration()
		if err != nil {
			return 0, err
		}
		if d > math.MaxInt64-total {
			return 0, errTooLarge
		}
		total += d
	}
	return total, nil
}

func (a amount) duration() (time.Duration, error) {
	var unit time.Duration
	switch strings.ToLower(a.unit) {
	case "":
		return 0, errNoUnit
	case "ms", "msec", "millisecond", "milliseconds":
		unit = time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		unit = time.Second
	case "m", "min", "mins", "minute", "minutes":
		unit = time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		unit = time.Hour
	case "d", "day", "days":
		unit = Day
	case "w", "week", "weeks":
		unit = 7 * Day
	default:
		return 0, errors.New("its unit is not one of ms, s, m, h, d and w: write a month as 30d, and a year as 365d")
	}
	n, err := a.times(int64(unit))
	return time.Duration(n), err
}
