package sendcmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestOnlyAFileBesideAnAttachedOneIsAttached(t *testing.T) {
	t.Chdir(tree(t, "a", "b", "c", "ann", "sub/d", "sub/e"))
	const same, ambiguous = "", "ambiguous"
	for line, want := range map[string]string{
		"ann --attach a b c":                      "ann --attach a --attach=b --attach=c",
		"ann --attach=a ./b hi":                   "ann --attach=a --attach=./b hi",
		"--again ann --attach sub/d sub/e -- a":   "--again ann --attach sub/d --attach=sub/e -- a",
		"ann --attach a b --attach sub/d sub/e -": "ann --attach a --attach=b --attach sub/d --attach=sub/e -",

		"--attach a ann":            same,
		"--tag x --attach a ann b":  same,
		"ann b --attach a":          same,
		"ann --attach a -- b":       same,
		"ann --attach a hi b":       same,
		"ann --attach a --again b":  same,
		"ann --attach a --tag b":    same,
		"ann --attach - hi":         same,
		"ann --tag=--attach a":      same,
		"ann -- --attach a b":       same,
		"ann --attach a sub":        ambiguous,
		"ann --attach a sub/d":      ambiguous,
		"ann --attach sub/d a":      ambiguous,
		"ann --attach sub a":        ambiguous,
		"ann --attach - a":          ambiguous,
		"ann hi --attach a b sub c": ambiguous,
	} {
		l, err := ReadLine(strings.Fields("send "+line), func(flag string) bool { return flag != "--again" })
		if want == ambiguous {
			wallettest.WantError(t, err, ambiguous)
			continue
		}
		if want == same {
			want = line
		}
		if got := strings.Join(l.Words, " "); got != "send "+want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestTooManyFilesAreRefusedBeforeTheParser(t *testing.T) {
	for count, want := range map[int]string{1000: "", 4000: fmt.Sprint("this one has ", 4000)} {
		args := append([]string{"send", "ann"}, slices.Repeat([]string{"--attach", "a"}, count)...)
		_, err := ReadLine(args, func(string) bool { return true })
		wallettest.WantError(t, err, want)
	}
}
