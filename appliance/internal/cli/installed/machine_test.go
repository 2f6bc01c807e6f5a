//go:build linux

package installed

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// useTemporaryMachine points Root and the user's folders to an empty folder until the test ends.
func useTemporaryMachine(t *testing.T) {
	Root = t.TempDir()
	t.Cleanup(func() { Root = "" })
	t.Setenv("HOME", Root+"/home")
	for _, name := range []string{"XDG_CONFIG_HOME", "XDG_STATE_HOME", "RUNTIME_DIRECTORY", "SUDO_USER"} {
		t.Setenv(name, "")
	}
}

// put writes a file below Root.
func put(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(Root+path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(Root+path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

func TestWithoutARootThePathsMatchTheInstaller(t *testing.T) {
	got := []string{SystemFile(), SystemUnit("holdmail").File(), RuntimeFolder(), StateFolder(), PrivateFolder(), OnionFolder(), systemctlProgram()}
	want := []string{
		"/etc/holdmail/holdmail.env", "/etc/systemd/system/holdmail.service", "/run/holdmail", "/var/lib/holdmail",
		"/var/lib/private/holdmail", "/var/lib/tor/holdmail", "systemctl",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheServiceIsFoundBelowRoot(t *testing.T) {
	useTemporaryMachine(t)
	put(t, "/etc/holdmail/holdmail.env", "ARCHON_DIDCOMM_PORT=1234\n")
	put(t, "/etc/systemd/system/holdmail.service", "")
	if Find("", stores).Installation().HasService() {
		t.Error("there is a service, although systemd does not run")
	}
	put(t, "/run/systemd/system/any.service", "")
	for _, file := range []string{"", DefaultFile, SystemFile()} {
		r := Find(file, stores).Installation()
		if r.Kind != OfSystem || r.File != Root+DefaultFile || !r.HasService() {
			t.Fatalf("Find(%q) has the kind %d and the file %s, want the service below %s", file, r.Kind, r.File, Root)
		}
		loaded, err := r.WithoutCallerEnv().Load()
		c := loaded.Config
		if err != nil || c.Port != 1234 || c.DataFolder != Root+"/var/lib/holdmail" || c.ControlSocket != Root+"/run/holdmail/control.sock" {
			t.Errorf("Find(%q) has the port %d, the data in %s and the socket %s; error: %v", file, c.Port, c.DataFolder, c.ControlSocket, err)
		}
	}
}

func TestSystemctlIsTheProgramBelowRoot(t *testing.T) {
	useTemporaryMachine(t)
	put(t, "/usr/bin/systemctl", "#!/bin/sh\necho \"got $*\"\n")
	got, err := SystemUnit("holdmail").systemctl(t.Context(), "--version")
	if got != "got --version\n" || err != nil {
		t.Errorf("got %q, %v; want the answer of the program below Root", got, err)
	}
}

func TestTheHomeOfTheCallerOfSudoIsBelowRoot(t *testing.T) {
	useTemporaryMachine(t)
	caller, err := user.LookupId("0")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("SUDO_USER", caller.Username)
	if got, ok := SudoHome(); !ok || got != Root+caller.HomeDir {
		t.Errorf("got %q, %t; want %s below %s", got, ok, caller.HomeDir, Root)
	}
}

func TestAContainerKeepsItsFilesInTheVolumeUnlessItHasThemElsewhere(t *testing.T) {
	const inVolume, mounted = "/data/holdmail.env", "/.config/holdmail/holdmail.env"
	const keyInVolume, mountedKey = "/data/config/relay.json", "/.config/holdmail/relay.json"
	for _, tt := range []struct {
		name, caller, variable, files string
		settings, key                 string
	}{
		{"new", "user", "", "", inVolume, keyInVolume},
		{"new, as root", "root", "", "", inVolume, keyInVolume},
		{"a list of owners in /etc", "user", "", "/etc/holdmail/owners", inVolume, keyInVolume},
		{"root with a folder in /etc", "root", "", "/etc/holdmail/owners", DefaultFile, keyInVolume},
		{"root with settings in /etc", "root", "", DefaultFile + " " + inVolume, DefaultFile, keyInVolume},
		{"a user with settings in /etc, which serve does not read", "user", "", DefaultFile + " " + inVolume, inVolume, keyInVolume},
		{"a user with settings only in /etc", "user", "", DefaultFile, DefaultFile, keyInVolume},
		{"a user who names the settings in /etc", "user", "HOLDMAIL_ENV_FILE=" + DefaultFile, DefaultFile + " " + inVolume, DefaultFile, keyInVolume},
		{"a later home folder", "user", "HOME=/ann", "/.dockerenv " + inVolume, inVolume, "/ann" + mountedKey},
		{"root with a home folder", "root", "HOME=/root", "/run/.containerenv " + inVolume, inVolume, "/root" + mountedKey},
		{"settings in a home folder", "user", "HOME=/ann", "/.dockerenv /ann" + mounted + " " + inVolume, "/ann" + mounted, "/ann" + mountedKey},
		{"no container", "user", "HOME=/ann", inVolume, "/ann" + mounted, "/ann" + mountedKey},
		{"an empty mount", "user", "", "/.config/any", mounted, mountedKey},
		{"a mount with files", "user", "", mounted + " " + mountedKey + " " + inVolume + " " + keyInVolume, mounted, mountedKey},
		{"a later mount", "user", "", "/.config/any " + inVolume + " " + keyInVolume, inVolume, keyInVolume},
		{"a home folder", "user", "HOME=/data", "", "/data" + mounted, "/data" + mountedKey},
		{"another folder", "user", "XDG_CONFIG_HOME=/own", "", "/own/holdmail/holdmail.env", "/own/holdmail/relay.json"},
		{"systemd", "user", "", "/run/systemd/system/any", mounted, mountedKey},
	} {
		t.Run(tt.name, func(t *testing.T) {
			newTestMachine(t, tt.caller)
			t.Setenv("HOME", Root+"/")
			t.Setenv("HOLDMAIL_DATA", Root+"/data")
			if name, value, ok := strings.Cut(tt.variable, "="); ok {
				t.Setenv(name, Root+value)
			}
			for file := range strings.FieldsSeq(tt.files) {
				put(t, file, "")
			}
			if got := SettingsFile(); got != Root+tt.settings {
				t.Errorf("the settings are in %s, want %s", got, tt.settings)
			}
			folder, _ := os.UserConfigDir() // HOME is set
			if got := InVolume(filepath.Join(folder, "holdmail/relay.json"), "config/relay.json"); got != Root+tt.key {
				t.Errorf("the key is in %s, want %s", got, tt.key)
			}
		})
	}
}

func TestOnlyAContainerHasUnreadFiles(t *testing.T) {
	newTestMachine(t, "user")
	t.Setenv("HOME", Root+"/ann")
	t.Setenv("HOLDMAIL_DATA", Root+"/data")
	for _, folder := range []string{"/etc/holdmail", "/data", "/ann/.config/holdmail"} {
		put(t, folder+"/holdmail.env", "")
	}
	if got := UnreadFiles(FileForServe()); got != nil {
		t.Errorf("outside a container: got %q, want none", got)
	}
	put(t, "/.dockerenv", "")
	if got, want := UnreadFiles(FileForServe()), []string{SystemFile(), Root + "/data/holdmail.env"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
