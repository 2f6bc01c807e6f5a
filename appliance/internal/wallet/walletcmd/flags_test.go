package walletcmd

import (
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

type commands struct {
	Remove Remove `cmd:""`
	Delete Delete `cmd:""`
}

func TestCommandLines(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"remove --older-than 7d", ""},
		{"remove --older-than 6m", "write 6min or 180d"},
		{"delete --older-than 1m15d", "write 1min15d or 45d"},
		{"delete --older-than 6min", ""},
		{"delete --older-than 1h30m", ""},
		{"remove https://a.example", "either the ids"},
		{"remove id --all", "either the ids"},
		{"remove --all --older-than 7d", "either the ids"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[commands](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestIDsAmongTheArgumentsOfRemove(t *testing.T) {
	for _, tt := range []struct {
		line string
		want []string
	}{
		{"remove a", []string{"a"}},
		{"remove a b", []string{"a", "b"}},
		{"remove https://relay.example a b", []string{"a", "b"}},
		{"remove https://relay.example --all", nil},
	} {
		c, err := wallettest.Parse[commands](t, tt.line)
		if err != nil || !slices.Equal(c.Remove.ids(), tt.want) {
			t.Errorf("%s: ids = %q, %v; want %q", tt.line, c.Remove.ids(), err, tt.want)
		}
	}
}

func TestSpellingsOfATTL(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90": 90 * time.Second, "1h30m": 90 * time.Minute, "1.5h": 90 * time.Minute, "2d": 48 * time.Hour,
		"0": 0, "0s": 0, "-5": 0, "soon": 0, "": 0, // refused
	} {
		var got ttl
		err := got.UnmarshalText([]byte(text))
		if time.Duration(got) != want || (err != nil) != (want == 0) {
			t.Errorf("%q = %v, %v; want %v", text, time.Duration(got), err, want)
		}
	}
}
