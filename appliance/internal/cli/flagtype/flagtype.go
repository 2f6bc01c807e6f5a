// Package flagtype has the types for flags that take a size, a duration or a switch.
//
// It knows no command, no bounds and no defaults.
package flagtype

import (
	"fmt"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
)

// Spellings says how to write the values of all settings and flags.
const Spellings = "Write sizes as 1gb, 1G, 64MiB or 1.5 GB, in powers of 1024; durations as 90s, 12h, 7d or 1h30m; " +
	"switches as on, true, yes or 1, and off, false, no or 0; and names of choices in any case."

// These types are for the flags of commands. They have the same spellings as the settings.
type (
	// Size is a number of bytes.
	Size int64
	// Duration is a duration that needs a unit.
	Duration time.Duration
	// Seconds is a duration in whole seconds, which is also the unit of a number alone.
	Seconds int64
	// Days is a duration for which a number alone counts in days.
	Days time.Duration
	// Switch is on or off.
	Switch bool
)

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Size) UnmarshalText(text []byte) error {
	n, err := integerOr(string(text), spelling.Size)
	*s = Size(n)
	return expected("size (such as 64mb)", text, err)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := spelling.Duration(string(text), 0)
	*d = Duration(parsed)
	return expected("duration (such as 90s, 12h or 7d)", text, err)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Seconds) UnmarshalText(text []byte) error {
	n, err := integerOr(string(text), func(text string) (int64, error) { return spelling.Whole(text, time.Second) })
	*s = Seconds(n)
	return expected("duration (such as 2m, or seconds)", text, err)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Days) UnmarshalText(text []byte) error {
	days := string(text)
	if n, err := strconv.ParseInt(days, 0, 64); err == nil {
		days = strconv.FormatInt(n, 10)
	}
	parsed, err := spelling.Duration(days, spelling.Day)
	*d = Days(parsed)
	return expected("duration (such as 36h, or days)", text, err)
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Switch) UnmarshalText(text []byte) error {
	on, err := spelling.Switch(string(text))
	*s = Switch(on)
	return err
}

// integerOr parses an integer as Go writes it, such as 1_000, which flags have always accepted. It passes other texts to parse.
func integerOr(text string, parse func(string) (int64, error)) (int64, error) {
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return n, nil
	}
	return parse(text)
}

func expected(kind string, text []byte, cause error) error {
	if cause != nil {
		return fmt.Errorf("expected %s but got %.40q: %w", kind, text, cause)
	}
	return nil
}
