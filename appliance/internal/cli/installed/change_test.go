//go:build linux

package installed

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// fakeSystemctl records its commands. Its relay does not start at the port 2999, and says why.
const fakeSystemctl = `#!/bin/sh
root=${0%/usr/bin/systemctl}
echo "$1" >>"$root/told"
grep -q =2999 "$root/etc/holdmail/holdmail.env" || exit 0
case $1 in
restart) exit 1 ;;
show) printf 'Result=exit-code\nStatusText=the port is in use\nSubState=failed\n' ;;
esac
`

// newService returns the machine's service, which has a drop-in for its data.
func newService(t *testing.T) Relay {
	m := newTestMachine(t, "root")
	m.installService(t, m.system)
	put(t, "/usr/bin/systemctl", fakeSystemctl)
	put(t, "/told", "")
	put(t, "/etc/systemd/system/holdmail.service.d/data.conf", "old")
	return Find("", stores).Installation()
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// dropInsOf returns the drop-ins of a relay as name=text, with the first word of each text.
func dropInsOf(t *testing.T, r Relay) string {
	t.Helper()
	files, err := filepath.Glob(r.Service().DropInFile("*"))
	if err != nil {
		t.Fatal(err)
	}
	for i, file := range files {
		files[i] = filepath.Base(file) + "=" + strings.Fields(read(t, file))[0]
	}
	return strings.Join(files, " ")
}

func TestApplyMakesAllOfAChangeOrNothing(t *testing.T) {
	refusal := errors.New("refused")
	for _, tt := range []struct {
		name, port  string
		check, test error
		want        error
		dropIns     string
		told        string
	}{
		{name: "the relay starts", port: "2500", dropIns: "tor.conf=new", told: "daemon-reload restart"},
		{name: "a low port", port: "443", dropIns: "ports.conf=# tor.conf=new", told: "daemon-reload restart"},
		{name: "a wrong value", port: "many", want: config.ErrInvalid, dropIns: "data.conf=old"},
		{name: "the check refuses", port: "2500", check: refusal, want: refusal, dropIns: "data.conf=old"},
		{name: "the relay does not start", port: "2999", want: ErrUndone, dropIns: "data.conf=old", told: "daemon-reload restart show daemon-reload restart"},
		{name: "the test fails", port: "443", test: refusal, want: ErrUndone, dropIns: "data.conf=old", told: "daemon-reload restart daemon-reload restart"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newService(t)
			settings := read(t, r.File)
			_, err := r.Apply(t.Context(), Change{
				Set:     map[string]string{"ARCHON_DIDCOMM_PORT": tt.port},
				DropIns: map[DropIn]string{DataDropIn: "", TorDropIn: "new"},
				Check:   func(_, _ config.Loaded) error { return tt.check },
				Test:    func(context.Context, config.Config) error { return tt.test },
			})
			if !errors.Is(err, tt.want) {
				t.Fatalf("Apply = %v, want %v", err, tt.want)
			}
			if tt.port == "2999" && !strings.Contains(err.Error(), "the port is in use") {
				t.Errorf("the error lacks the relay's reason: %v", err)
			}
			if err == nil {
				settings = strings.Replace(settings, "PORT=2001", "PORT="+tt.port, 1)
			}
			if got := read(t, r.File); got != settings {
				t.Errorf("the settings are %q, want %q", got, settings)
			}
			if got := dropInsOf(t, r); got != tt.dropIns {
				t.Errorf("the drop-ins are %q, want %q", got, tt.dropIns)
			}
			if got := strings.Join(strings.Fields(read(t, Root+"/told")), " "); got != tt.told {
				t.Errorf("systemctl was told %q, want %q", got, tt.told)
			}
		})
	}
}

func TestOnlyRootChangesTheServiceOfTheMachine(t *testing.T) {
	for _, tt := range []struct{ caller, installed, want string }{
		{"root", "system-service", ""},
		{"sudo", "both-services", ""},
		{"user", "own-service", ""},
		{"user", "system-service", "as root"},
		{"sudo", "own-service", "without sudo"},
	} {
		t.Run(tt.caller+" "+tt.installed, func(t *testing.T) {
			situation{caller: tt.caller, installed: tt.installed}.arrange(t)
			err := Find("", stores).Installation().MayChange()
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("MayChange = %v, want %q", err, tt.want)
			}
		})
	}
}

func TestTheFolderOfANewDropInIsNotPrivate(t *testing.T) {
	useTemporaryMachine(t)
	unit := SystemUnit("holdmail-backup")
	if err := unit.WriteDropIn(NightlyDropIn, "text"); err != nil {
		t.Fatal(err)
	}
	usual := filepath.Join(Root, "usual") // has what the umask leaves
	if err := os.Mkdir(usual, 0o755); err != nil {
		t.Fatal(err)
	}
	got, errGot := os.Stat(Root + "/etc/systemd/system/holdmail-backup.service.d")
	want, errWant := os.Stat(usual)
	if err := errors.Join(errGot, errWant); err != nil {
		t.Fatal(err)
	}
	if got.Mode() != want.Mode() {
		t.Errorf("the folder has the mode %v, want %v", got.Mode(), want.Mode())
	}
	for range 2 {
		if err := unit.WriteDropIn(NightlyDropIn, ""); err != nil || paths.Exists(unit.DropInFile(NightlyDropIn)) {
			t.Errorf("the drop-in was not removed; error: %v", err)
		}
	}
}

func TestTheInstallerRemovesExactlyTheListedDropIns(t *testing.T) {
	script := strings.ReplaceAll(read(t, "../../../../install.sh"), "\\\n", " ")
	names := func(text string) (all []DropIn) {
		for _, m := range regexp.MustCompile(`/([0-9a-z-]+\.conf)"`).FindAllStringSubmatch(text, -1) {
			all = append(all, DropIn(m[1]))
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	want := slices.Sorted(maps.Keys(dropIns))
	if got := names(script); !slices.Equal(got, want) {
		t.Errorf("install.sh names %q, want %q", got, want)
	}
	removals := strings.Join(regexp.MustCompile(`change rm .*`).FindAllString(script, -1), "\n")
	if got := names(removals); !slices.Equal(got, want) {
		t.Errorf("install.sh removes %q, want %q", got, want)
	}
}
