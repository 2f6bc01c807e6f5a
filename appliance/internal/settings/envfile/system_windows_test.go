package envfile_test

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

func TestPathsOfWindows(t *testing.T) {
	t.Setenv("USERPROFILE", `C:\Users\Jö Lee`)
	t.Setenv("LocalAppData", `D:\local`)
	for line, want := range map[string]string{
		`A=C:\Users\ann\state`:     `C:\Users\ann\state`,
		`A=C:\Ann Lee\new # why`:   `C:\Ann Lee\new`,
		`A=C:\state\`:              `C:\state\`,
		`A="C:\Ann Lee\$1\"`:       `C:\Ann Lee\$1\`,
		`A="\\nas\share\state"`:    `\\nas\share\state`,
		`a=\\nas\share`:            `\\nas\share`,
		`A=~/state`:                `C:\Users\Jö Lee\state`,
		`A=~\state`:                `C:\Users\Jö Lee\state`,
		`A=%LOCALAPPDATA%\state`:   `D:\local\state`,
		`A=C:\100% or 50%\state`:   `C:\100% or 50%\state`,
		`A=C:\Users\%NOBODY%\s`:    "does not set: write the full path",
		`A=$env:LocalAppData\mine`: "are expanded: write the full path",
	} {
		f, err := envfile.Parse("f", []byte(line+"\r\nB=1\r\n"))
		if err != nil || len(f.Entries) != 2 || f.Problems != nil {
			t.Errorf("%s: %+v, %v; want two entries", line, f, err)
		}
		e, _ := f.Lookup("A")
		if got, err := f.Path(e); err == nil && got != want || err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %s, %v; want %s", line, got, err, want)
		}
	}
}

func TestAnEditIgnoresTheCaseOfAName(t *testing.T) {
	if got := envfile.SetVariable("relay=0\r\nB=C:\\", "RELAY", "http://[::1]"); got != "RELAY=\"http://[::1]\"\nB=C:\\\n" {
		t.Errorf("got %q", got)
	}
}
