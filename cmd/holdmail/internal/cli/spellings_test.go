package cli

import (
	"testing"

	"github.com/alecthomas/kong"
)

func TestSwitchesAndChoicesHaveAllSpellings(t *testing.T) {
	type flags struct {
		A, B, C bool
		D       bool   `env:"HOLDMAIL_TEST_SWITCH"`
		What    string `arg:"" enum:"relay,home"`
		Name    string
	}
	t.Setenv("HOLDMAIL_TEST_SWITCH", "ON")
	var got flags
	parser := kong.Must(&got, Spellings())
	_, err := parser.Parse([]string{"--a", "HOME", "--b=on", "--c=Off", "--name=Ann"})
	if want := (flags{A: true, B: true, D: true, What: "home", Name: "Ann"}); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for _, args := range [][]string{{"home", "--a=maybe"}, {"house"}} {
		if _, err := parser.Parse(args); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}
