package systemd_test

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/systemd"
)

func TestThePullServiceOfTheMachineRunsAsTheUser(t *testing.T) {
	unit := systemd.PullService("ann", "/home/ann/100%/holdmail")
	for _, want := range []string{"\n[Service]\nUser=ann\n", "\nExecStart=/home/ann/100%%/holdmail pull\n", "\nWantedBy=multi-user.target\n"} {
		if !strings.Contains(unit, want) {
			t.Errorf("the unit has no %q:\n%s", want, unit)
		}
	}
}

func TestThePullServiceOfAUserNamesNoUser(t *testing.T) {
	unit := systemd.PullService("", "/opt/holdmail")
	if strings.Contains(unit, "User=") || !strings.Contains(unit, "\nExecStart=/opt/holdmail pull\n") || !strings.Contains(unit, "\nWantedBy=default.target\n") {
		t.Errorf("got\n%s\nwant a user's unit that runs /opt/holdmail", unit)
	}
}
