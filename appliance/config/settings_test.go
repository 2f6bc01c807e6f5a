package config

import (
	"crypto/sha256"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

func TestNamesOfSettingsAreUnique(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range settings(new(Config)) {
		if seen[s.env] || seen[s.flag] {
			t.Errorf("%s is in the table twice", s)
		}
		seen[s.env], seen[s.flag] = true, true
	}
	if got, want := reflect.TypeOf(NewFlags().Plugins[0]).Elem().NumField(), len(settings(new(Config))); got != want {
		t.Errorf("%d flags, want %d", got, want)
	}
}

// systemd/holdmail.env is installed as the settings file of the service. If it changed, dpkg would stop each upgrade of a
// relay with settings of its own, and offer to replace them. Its lines behind a # must stay true.
func TestTheInstalledSettingsFileStaysAsItWasReleased(t *testing.T) {
	text, err := os.ReadFile("../../systemd/holdmail.env")
	if sum := fmt.Sprintf("%x", sha256.Sum256(text)); err != nil || sum != "a03f2897e642f97161e7e91b282aaf0a942ee761de138f8d73ed5981031c534a" {
		t.Errorf("the file has the SHA-256 %s (%v), not that of release 2", sum, err)
	}
	for _, variable := range envfile.Variables(strings.ReplaceAll(string(text), "\n#ARCHON", "\nARCHON")) {
		name, value, _ := strings.Cut(variable, "=")
		if s, _ := find(name); s.defaultValue != value {
			t.Errorf("the file has %s, but the default is %q", variable, s.defaultValue)
		}
	}
}
