//go:build box

package test

import (
	"regexp"
	"strings"
	"testing"
)

// Background jobs stand for the other terminals, and an empty /run hides systemd.
func TestTheExamplesOfTheREADMEWorkWithoutSystemd(t *testing.T) {
	t.Parallel()
	install, _, later := readmeCommands(t)
	named := regexp.MustCompile("restart the relay after `setup --home`: [^`]*`(.+?)`[^`]*`setup --pull`, run `(.+?)`").FindStringSubmatch(outside(t, "cat docs/install.md"))
	if named == nil {
		t.Fatal("docs/install.md does not say how to restart the relay, and to run pull, without systemd")
	}
	start := func(command string) string {
		return ": >~/log; " + command + " >>~/log 2>&1 &\nuntil grep -q 'open another terminal' ~/log; do kill -0 $!; sleep 0.2; done\n"
	}
	const addHome = `holdmail setup --home "$(holdmail pair --show)"`
	later = strings.NewReplacer(
		addHome, addHome+" >~/piped; kill $!; wait\n"+start(named[1]),
		"holdmail setup --pull", named[2]+" >/dev/null 2>&1 &\nuntil holdmail doctor home >/dev/null 2>&1; do kill -0 $!; sleep 0.2; done",
	).Replace(later)

	b := boot(t, "bookworm")
	b.write(t, "srv/typed", "set -eo pipefail; trap 'kill $(jobs -p)' EXIT; cd; tar -xzf "+b.dist+"/holdmail-linux-amd64.tar.gz; cd holdmail\n"+start(install)+later)
	wantOutputOfTheREADME(t, b.run(t, `useradd --create-home ann; echo a-secret-that-ann-has-made-up | timeout 300 unshare --mount sh -ec '
mount -t tmpfs empty /run; exec setpriv --reuid ann --regid ann --clear-groups --reset-env bash /srv/typed'; test -s /home/ann/deployed`))
	if last := b.run(t, "tail -n 1 /home/ann/piped"); !strings.Contains(last, "restart") {
		t.Errorf("the output of setup --home ends with %q, want the restart", last)
	}
}
