package doctor

import (
	"slices"
	"strings"
	"testing"
)

func TestTheHintOfADismissedCheckSaysSo(t *testing.T) {
	problem := []Finding{{Text: "a check fails", Do: "mend it", Optional: true}}
	if got := Dismiss(problem).Apply(problem)[0]; got.Wrong() || !strings.HasPrefix(got.Hint, "you have dismissed this problem") {
		t.Errorf("got %+v, want a hint about the dismissal", got)
	}
}

func TestAdviceExplainsTargetAndNamesTheSettings(t *testing.T) {
	const advice = "set HOLDMAIL_PULL_TO, or run holdmail hook set a --to TARGET"
	const whole = advice + "; TARGET is a script, a port or a URL (settings: pull.env)"
	f := findings{{Do: advice}, {Hint: advice}, {Do: "start it"}}
	f.explainTarget()
	if got, want := InFile("pull.env", f), []Finding{{Do: whole}, {Hint: whole}, {Do: "start it"}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
