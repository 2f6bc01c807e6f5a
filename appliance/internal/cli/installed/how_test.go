//go:build linux

package installed

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestHowARelayIsInstalled(t *testing.T) {
	const (
		systemd = "/run/systemd/system/any "
		ownFile = "/ann/.config/holdmail/holdmail.env "
		system  = systemd + DefaultFile + " /etc/systemd/system/holdmail.service "
		user    = systemd + ownFile + "/ann/.config/systemd/user/holdmail.service "
	)
	for _, tt := range []struct {
		name, home, files                   string
		advised, atLoopback, asUnit, byHand status.Installation
	}{
		{"the machine's service", "/ann", system, "system", "system", "system", "hand"},
		{"settings beside that service", "/ann", system + ownFile, "system", "system", "", "hand"},
		{"a user's service", "/ann", user, "user", "user", "user", "hand"},
		{"a unit with another name", "/ann", systemd + DefaultFile, "", "", "", "hand"},
		{"no relay", "/ann", systemd, "", "", "", "hand"},
		{"no relay and no systemd", "/ann", "", "hand", "", "", "hand"},
		{"settings without a service", "/ann", systemd + ownFile, "hand", "", "", "hand"},
		{"a running relay without settings", "/ann", "/data/control.sock", "hand", "hand", "", "hand"},
		{"a relay's container", "/", "/data/control.sock", "container", "container", "container", "container"},
		{"a container of pull", "/", "", "container", "", "container", "container"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			newTestMachine(t, "user")
			t.Setenv("HOME", Root+tt.home)
			t.Setenv("HOLDMAIL_DATA", Root+"/data")
			for file := range strings.FieldsSeq(tt.files) {
				put(t, file, "")
			}
			got := [...]status.Installation{How(), HowAt("http://localhost:4236"), HowServed(SettingsFile(), true), HowServed("", false), HowAt("http://192.168.1.2:4236")}
			if want := [...]status.Installation{tt.advised, tt.atLoopback, tt.asUnit, tt.byHand, ""}; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
