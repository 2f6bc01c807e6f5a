package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/spelling"
)

// number accepts a whole number from min to max. T can hold both.
func number[T int | int64 | uint16](field *T, min, max int64) parser {
	return parser{
		want: fmt.Sprintf("a whole number from %d to %d", min, max),
		set: func(text string) bool {
			n, ok := parseDigits(strings.TrimSpace(text))
			*field = T(n)
			return ok && min <= n && n <= max
		},
		check: spelling.CheckSeparators,
	}
}

// parseDigits parses a decimal number without a sign or spaces.
func parseDigits(text string) (n int64, ok bool) {
	if strings.Trim(text, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}

// duration accepts a whole number of units above 0, up to max, which is whole days. A number alone counts in that unit.
func duration(field *time.Duration, unit, max time.Duration) parser {
	return amount(
		fmt.Sprintf("a duration above 0 and up to %dd, such as 12h or a number of %s", max/spelling.Day, spelling.UnitName(unit)),
		func(text string) (int64, error) { return spelling.Whole(text, unit) },
		func(n int64) bool {
			*field = time.Duration(n) * unit
			return 0 < *field && *field <= max
		})
}

// size accepts a size from min to max bytes.
func size(field *int64, min, max int64) parser {
	return amount(
		fmt.Sprintf("a size from %s to %s, such as 64mb or a number of bytes", sizeText(min), sizeText(max)),
		spelling.Size,
		func(n int64) bool {
			*field = n
			return min <= n && n <= max
		})
}

// amount accepts the texts that parse accepts, if keep accepts their value.
func amount(want string, parse func(text string) (int64, error), keep func(n int64) bool) parser {
	return parser{
		want: want,
		set: func(text string) bool {
			n, err := parse(text)
			return err == nil && keep(n)
		},
		check: func(text string) error {
			if _, err := parse(text); err != nil {
				return err
			}
			return spelling.CheckSeparators(text)
		},
	}
}

// sizeText returns a size in the largest unit that divides it.
func sizeText(bytes int64) string {
	units := []string{"", "kb", "mb", "gb", "tb"}
	for len(units) > 1 && bytes > 0 && bytes%1024 == 0 {
		bytes, units = bytes/1024, units[1:]
	}
	return fmt.Sprint(bytes, units[0])
}
