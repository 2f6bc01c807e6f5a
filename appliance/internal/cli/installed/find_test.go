//go:build linux

package installed

import (
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// situation is a row of the table.
type situation struct{ caller, installed, running, given string }

// arrange builds the machine, and returns the values of --env-file and --socket.
func (s situation) arrange(t *testing.T) (m testMachine, file, socket string) {
	m, file = newTestMachine(t, s.caller), DefaultFile
	var relays []testRelay
	for _, r := range []testRelay{m.system, m.own} {
		switch s.installed {
		case r.name + "-service", "both-services":
			m.installService(t, r)
		case r.name + "-file", "both-files":
			r.socket = r.data + "/control.sock"
			r.install(t)
		default:
			continue
		}
		relays = append(relays, r)
	}
	switch s.given {
	case "--env-file":
		file = Root + m.named.file
		t.Setenv(relayfile.SettingsVariable, file) // some commands lack that flag
		m.named.install(t)
		relays = append(relays, m.named)
	case "--socket":
		socket = Root + m.elsewhere.socket
		m.elsewhere.run(t)
	case "HOLDMAIL_DATA":
		t.Setenv(s.given, Root+m.elsewhere.data)
		m.elsewhere.install(t)
		relays = append(relays, m.elsewhere)
	case "ARCHON_DIDCOMM_PORT":
		t.Setenv(s.given, fmt.Sprint(m.elsewhere.port))
	}
	switch s.running {
	case "yes":
		for _, r := range relays {
			r.run(t)
		}
	case "by-hand":
		m.byHand.install(t)
		m.byHand.run(t)
	}
	return m, file, socket
}

func TestTheTakeoverIsNamedOnlyIfAUserHasTheOnlyService(t *testing.T) {
	for _, tt := range []struct {
		caller, installed string
		want              bool
	}{
		{"user", "own-service", true},
		{"sudo", "own-service", true},
		{"user", "nothing", false},
		{"user", "system-service", false},
		{"user", "both-services", false},
		{"sudo", "both-services", false},
	} {
		t.Run(tt.caller+" "+tt.installed, func(t *testing.T) {
			situation{caller: tt.caller, installed: tt.installed}.arrange(t)
			if err := Find("", stores).CheckTakenOver(); (err != nil) != tt.want {
				t.Errorf("CheckTakenOver = %v, want an error: %t", err, tt.want)
			}
		})
	}
}
