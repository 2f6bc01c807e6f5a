//go:build box && long

package test

import (
	"strings"
	"testing"
)

const (
	addAnn = "useradd --create-home ann; echo ann ALL=NOPASSWD:ALL >/etc/sudoers.d/ann; loginctl enable-linger ann"
	// hookWorks waits for pull, which may have just started.
	hookWorks = "for try in $(seq 30); do holdmail hook test site && break; test $try != 30; sleep 1; done"
)

// startAnnsPull pairs ann with the relay of the box, and starts her user service with a hook.
func startAnnsPull(t *testing.T, b box, sudo string) {
	t.Helper()
	annSees(t, b, sudo+` holdmail setup --home "$(holdmail pair --relay http://localhost:4236)"
holdmail hook new site --to /bin/true; holdmail setup --pull; `+hookWorks)
}

func TestTheCallersPullFollowsTheRelayToAnotherPort(t *testing.T) {
	t.Parallel()
	b := bootWithPebble(t)
	b.run(t, addAnn+"; mkdir /home/ann/holdmail")
	startAnnsPull(t, b, "sudo")
	guided := annSees(t, b, "while echo && sleep 0.2; do :; done | script -qc 'sudo holdmail setup' /dev/null")
	if _, home, _ := strings.Cut(guided, "$ holdmail doctor home"); !strings.Contains(home, "\nok ") || strings.Contains(home, "WRONG") {
		t.Errorf("want doctor home in the guided set-up, without a problem:\n%s", guided)
	}
	const (
		move  = "sudo holdmail setup --https mail.example.org --accept-terms --port "
		saved = "; grep ^HOLDMAIL_PULL_RELAY ~/.config/holdmail/pull.env"
	)
	annSees(t, b, "if "+move+"8000; then exit 1; fi"+saved, "the old settings are back", "=http://localhost:4236\n")
	for _, tt := range []struct {
		name, prepare, port, check, wantPort string
		warns                                bool
	}{
		{"a user's service", ":", "443", hookWorks + "; holdmail doctor home; holdmail hook list | grep https://mail.example.org/hooks/", "443", false},
		{"a stopped service", "systemctl --user stop holdmail-pull", "8001", noPullRuns, "8001", false},
		{"the machine's service", "sudo holdmail setup --pull", "8002", hookWorks, "8002", false},
		{"started by hand", "sudo systemctl stop holdmail-pull; holdmail pull >/dev/null 2>&1 & " + hookWorks, "8003", "kill $!; wait", "8003", true},
		{"a folder that ann may not write", "chmod 500 ~/.config/holdmail", "8004", "chmod 700 ~/.config/holdmail", "8003", true},
		{"another relay", ":", "8005", ":", "8003", true},
		{"a key that the relay lacks", "rm ~/.config/holdmail/relay.json; holdmail pair --relay http://localhost:8005", "8006", ":", "8006", true},
	} {
		out := annSees(t, b, tt.prepare+"; "+move+tt.port+saved+"; "+tt.check, "=http://localhost:"+tt.wantPort+"\n")
		if strings.Contains(out, "is closed now") != tt.warns {
			t.Errorf("%s: want a warning of the closed port: %t\n%s", tt.name, tt.warns, out)
		}
	}
	b.run(t, `test -z "$(find /home/ann/.config ! -user ann)"`)
}
