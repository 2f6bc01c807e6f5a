package spelling

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestAnAgeThatMayMeanMonthsGetsBothSpellings(t *testing.T) {
	for _, tt := range []struct{ text, minutes, days string }{
		{"6m", "6min", "180d"}, {"1m", "1min", "30d"}, {"24m", "24min", "720d"}, {"6M", "6min", "180d"},
		{" 6 m ", "6min", "180d"}, {"6\u00a0m", "6min", "180d"}, {"+6m", "6min", "180d"}, {"06.m", "6min", "180d"},
		{"1.5m", "1.5min", "45d"}, {".5m", "0.5min", "15d"}, {"0.01m", "0.01min", "1d"},
		{"1m15d", "1min15d", "45d"}, {"1 m 2 Weeks", "1min2 Weeks", "44d"}, {"1m12h", "1min12h", "31d"},
	} {
		days, err := UnambiguousAge(tt.text)
		if days != tt.days || !errors.Is(err, ErrMonths) || !strings.HasSuffix(err.Error(), tt.minutes+" or "+tt.days) {
			t.Errorf("%q: got %q and %v, want %s and an error that also names %s", tt.text, days, err, tt.days, tt.minutes)
		}
		for _, advised := range []string{tt.minutes, tt.days} {
			_, ambiguous := UnambiguousAge(advised)
			if _, err := Duration(advised, 0); err != nil || ambiguous != nil {
				t.Errorf("%q: the advised %q is refused: %v, %v", tt.text, advised, err, ambiguous)
			}
		}
	}
}

func TestAnyOtherAgeStaysAsItIs(t *testing.T) {
	for _, text := range []string{
		"25m", "90m", "30m1d", "6min", "6 minutes", "6ms", "1h30m", "1d6m", "1m30s", (6 * time.Minute).String(), "180d", "6",
		"", "m", "0m", "-6m", "6mo", "1m15", "1m2dogs", "1.2.3m",
	} {
		if got, err := UnambiguousAge(text); got != text || err != nil {
			t.Errorf("%q: got %q and %v, want it unchanged", text, got, err)
		}
	}
}
