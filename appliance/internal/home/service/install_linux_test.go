package service

import (
	"os/user"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/systemd"
)

func TestANewUnitKeepsTheUmaskOfTheServiceThatItReplaces(t *testing.T) {
	const earlier, later = "User=ann\nUMask=0077\n", "User=ann\nUMask=0022\n"
	for _, tt := range []struct {
		name        string
		system, own pullService
		want        string
	}{
		{"a new installation", pullService{}, pullService{}, "0022"},
		{"an earlier release", pullService{text: earlier, enabled: true}, pullService{umask: "0022"}, "0077"},
		{"the same, turned off", pullService{text: earlier}, pullService{}, "0077"},
		{"a second time", pullService{text: later, enabled: true}, pullService{}, "0022"},
		{"the service of another user", pullService{text: "User=bob\nUMask=0077\n", enabled: true}, pullService{}, "0022"},
		{"the user's own service", pullService{text: later}, pullService{umask: "0077", enabled: true}, "0077"},
		{"a new one of the user", pullService{}, pullService{umask: "0022", enabled: true}, "0022"},
		{"a user who is logged out", pullService{}, pullService{enabled: true}, "0077"},
	} {
		got := keepUmask(systemd.PullService("ann", "/bin/holdmail"), &user.User{Username: "ann"}, tt.system, tt.own)
		if strings.Count(got, "UMask=") != 1 || !strings.Contains(got, "\nUMask="+tt.want+"\n") {
			t.Errorf("%s: got\n%s\nwant UMask=%s", tt.name, got, tt.want)
		}
	}
}
