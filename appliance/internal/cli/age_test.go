package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheErrorForMonthsAndYearsGivesTheDays(t *testing.T) {
	for text, want := range map[string]string{
		"6mo": "6mo, write 180d", "36M": "36M, write 1080d", "1.5 Months": "1.5 Months, write 45d", "2 years": "2 years, write 730d",
		"1y6mo": "", "6MB": "", "soon": "",
	} {
		err := new(Age).UnmarshalText([]byte(text))
		if _, got, _ := strings.Cut(fmt.Sprint(err), "; for "); err == nil || got != want {
			t.Errorf("%s: the error is %v, want one with the advice %q", text, err, want)
		}
	}
}
