package doctor

import (
	"strings"
	"testing"
)

func TestTheHintOfADismissedCheckSaysSo(t *testing.T) {
	problem := []Finding{{Text: "a check fails", Do: "mend it", Optional: true}}
	if got := Dismiss(problem).Apply(problem)[0]; got.Wrong() || !strings.HasPrefix(got.Hint, "you have dismissed this problem") {
		t.Errorf("got %+v, want a hint about the dismissal", got)
	}
}
