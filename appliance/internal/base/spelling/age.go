package spelling

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

const (
	daysPerMonth = 30
	// clearMinutes is the lowest number that nobody means as months.
	clearMinutes = 25
)

// ErrMonths means that the unit of an age is ambiguous.
var ErrMonths = errors.New("m can mean minutes or months")

// leadingM matches a number with the unit m that stands alone or before a larger unit: 6m and 1m15d, but not 1h30m or 1m30s.
var leadingM = lazy.Regexp(`^\+?([0-9.]+)[\s\p{Zs}]*[mM](?:[\s\p{Zs}]*([0-9.]+[\s\p{Zs}]*(?i:[hdw]).*))?$`)

// UnambiguousAge checks an age after which something is deleted. If its m may mean months, as in 6m, UnambiguousAge
// returns those months in days, rounded up, and ErrMonths with both spellings. It returns any other text unchanged.
func UnambiguousAge(text string) (string, error) {
	found := leadingM().FindStringSubmatch(strings.TrimSpace(text))
	if found == nil {
		return text, nil
	}
	count, errCount := strconv.ParseFloat(found[1], 64)
	rest, errRest := sum(found[2])
	if errCount != nil || errRest != nil || count == 0 || count >= clearMinutes {
		return text, nil
	}
	days := fmt.Sprintf("%.0fd", math.Ceil(count*daysPerMonth+rest.Hours()/24))
	minutes := strconv.FormatFloat(count, 'f', -1, 64) + "min" + found[2]
	return days, fmt.Errorf("%w: write %s or %s", ErrMonths, minutes, days)
}
