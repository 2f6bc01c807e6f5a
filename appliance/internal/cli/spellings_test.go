package cli

import (
	"errors"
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

func TestAnArgumentInAnotherEncodingIsRefused(t *testing.T) {
	var flags struct {
		Text   *string  `arg:"" optional:""`
		Attach []string `sep:"none"`
	}
	parser := kong.Must(&flags, Spellings())
	for _, args := range [][]string{{"Gr\xfc\xdfe"}, {"--attach", "caf\xe9"}, {"--attach=caf\xe9"}} {
		if _, err := parser.Parse(args); !errors.Is(err, ErrEncoding) {
			t.Errorf("%q: %v, want a refusal with the cause", args, err)
		}
	}
}
