package upgrade

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"
)

func day(t *testing.T, text string) time.Time {
	t.Helper()
	date, err := time.Parse(time.DateOnly, text)
	if err != nil {
		t.Fatal(err)
	}
	return date
}

func create(t *testing.T, path string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestTheHintBeginsAYearAfterTheBestKnownDate(t *testing.T) {
	const pseudo, seconds = "v0.0.0-20270301000000-48ad6e313660", "1803859200" // both are 2027-03-01
	module := func(version string) debug.BuildInfo { return debug.BuildInfo{Main: debug.Module{Version: version}} }
	checkout := module("v1.2.0")
	checkout.Settings = []debug.BuildSetting{{Key: "vcs.time", Value: "2027-03-01T00:00:00Z"}}
	for _, tt := range []struct {
		name    string
		linked  Linked
		build   debug.BuildInfo
		written string // the date of the file
		want    string // "" if there is never a hint
	}{
		{"a script, before the first tag", Linked{Version: pseudo}, module("(devel)"), "2028-01-01", "version"},
		{"a script, with changes after a tag", Linked{Version: "v1.2.1-0.20270301000000-abcdef012345+dirty"}, module(""), "2028-01-01", "version"},
		{"a script, at a tag", Linked{"v1.2.0", seconds}, module("(devel)"), "2028-01-01", "version"},
		{"go build at a tag", Linked{}, checkout, "2028-01-01", "version"},
		{"go install of a commit", Linked{}, module(pseudo), "2028-01-01", "version"},
		{"go install of a tag", Linked{}, module("v1.2.0"), "2027-03-01", "copy"},
		{"go build without git", Linked{}, module("(devel)"), "2027-03-01", "copy"},
		{"a file from a clock that was behind", Linked{}, module("(devel)"), "2024-07-04", ""},
		{"placeholders", Linked{"v1.2.0", "315532800"}, module("v0.0.0-00010101000000-000000000000"), "1980-01-01", ""},
		{"no dates", Linked{"v0.0.0-20279999000000-48ad6e313660", "soon"}, module(""), "1980-01-01", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := program{Linked: tt.linked, build: tt.build, system: "darwin", path: create(t, filepath.Join(t.TempDir(), "holdmail"))}
			if err := os.Chtimes(p.path, time.Time{}, day(t, tt.written)); err != nil {
				t.Fatal(err)
			}
			for _, early := range []string{"1970-01-01", "2027-03-01", "2028-02-29"} {
				if got := p.hint(day(t, early)); got != nil {
					t.Errorf("on %s: got %+v, want no hint", early, got)
				}
			}
			got := p.hint(day(t, "2028-03-01"))
			if tt.want == "" {
				if got != nil {
					t.Errorf("got %+v, want no hint", got)
				}
				return
			}
			want := "this " + tt.want + " of holdmail is from 2027-03-01, so it is at least a year old by this machine's clock (2028-03-01)"
			if len(got) != 1 || !strings.HasPrefix(got[0].Text, want) || got[0].Hint == "" || got[0].Wrong() {
				t.Errorf("got %+v, want one hint that begins with %q", got, want)
			}
		})
	}
}

func TestTheStepsFitTheInstallation(t *testing.T) {
	for _, tt := range []struct {
		name, system, path string
		file, token, sum   string
		want               string
		removal            string // by default, the owner deletes the file
	}{
		{name: "the machine's relay", path: "usr/local/bin/holdmail", file: "etc/holdmail/holdmail.env", want: "run sudo sh install.sh there", removal: "run sudo sh install.sh --uninstall"},
		{name: "a machine without a relay", path: "usr/local/bin/holdmail", want: "run sudo sh install.sh --prefix /usr/local there", removal: "run sudo sh install.sh --uninstall"},
		{name: "a user's relay", path: "ann/.local/bin/holdmail", file: "xdg/holdmail.env", want: "run sh install.sh there", removal: "run sh install.sh --uninstall"},
		{name: "a user's relay, under sudo", path: "ann/.local/bin/holdmail", file: "ann/.config/holdmail/holdmail.env", want: "run sh install.sh there", removal: "run sh install.sh --uninstall"},
		{name: "a home computer", path: "ann/.local/bin/holdmail", want: "run sh install.sh --pull there", removal: "run sh install.sh --uninstall"},
		{name: "a prefix", path: "opt/bin/holdmail", file: "opt/share/man/man1/holdmail.1", want: "run sh install.sh --prefix "},
		{name: "Debian", path: "usr/bin/holdmail", file: "var/lib/dpkg/info/holdmail.list", want: "sudo apt install ./holdmail_armhf.deb", removal: "sudo apt remove holdmail"},
		{name: "Home Assistant", path: "usr/bin/holdmail", token: "set", want: "Home Assistant", removal: "Home Assistant"},
		{name: "Docker", path: "holdmail", want: "docker compose up", removal: "docker compose down;"},
		{name: "YunoHost", path: "var/www/holdmail__2/holdmail", file: "etc/yunohost/apps/holdmail__2/settings.yml", want: "yunohost app upgrade holdmail__2", removal: "app remove holdmail__2"},
		{name: "go install", path: "ann/go/bin/holdmail", sum: "h1:x", want: "run " + goInstall},
		{name: "make build", path: "ann/holdmail/bin/holdmail", want: "with a newer build"},
		{name: "a Mac", system: "darwin", path: "usr/local/bin/holdmail", want: "holdmail-macos-arm.tar.gz"},
		{name: "Windows", system: "windows", path: "holdmail.exe", want: "holdmail-windows-arm.zip"},
		{name: "go install on Windows", system: "windows", path: "holdmail.exe", sum: "h1:x", want: "off if it runs, run " + goInstall},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			p := program{
				system: "linux", processor: "arm", root: root, path: filepath.Join(root, tt.path),
				userSettings: filepath.Join(root, "xdg", "holdmail.env"), getenv: func(string) string { return tt.token },
			}
			p.build.Main.Sum = tt.sum
			if tt.system != "" {
				p.system = tt.system
			}
			if tt.file != "" {
				create(t, filepath.Join(root, tt.file))
			}
			upgrade, removal := p.steps()
			if !strings.Contains(upgrade, tt.want) {
				t.Errorf("got %q, want it to contain %q", upgrade, tt.want)
			}
			if want := cmp.Or(tt.removal, "delete "+p.path); !strings.Contains(removal, want) {
				t.Errorf("got %q, want it to contain %q", removal, want)
			}
		})
	}
}
