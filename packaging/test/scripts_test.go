//go:build box && long

package test

import (
	"strings"
	"testing"
)

func TestOnlySetupLiftsTheRestrictionsOnScripts(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm", "git")
	install(t, b)
	ann := pairAnn(t, b, unpackHere+"sh install.sh --pull")
	b.write(t, "home/ann/deploy", `#!/bin/sh
set -e
sudo -n true
git init --quiet --shared "$(mktemp -d)/site"
dd if=/dev/zero of=/dev/null bs=2000M count=1
touch "/home/ann/$(cat)"
`)
	b.run(t, "chmod +x /home/ann/deploy")
	url := ann("holdmail hook new site --to exec:/home/ann/deploy --timeout 5m 2>hints")
	push := func(name string) { ann("curl -s -d " + name + " " + url) }
	const dropIn = ".config/systemd/user/holdmail-pull.service.d/00-scripts.conf"
	const isRestricted = "; grep '^NoNewPrivs:.1' /proc/$(systemctl --user show --value -p MainPID holdmail-pull)/status"

	if said := ann("holdmail setup --pull"); !strings.Contains(said, dropIn) || !strings.Contains(said, "to keep them") {
		t.Errorf("setup has said:\n%s", said)
	}
	push("first")
	b.await(t, recovery, "test -e /home/ann/first")

	// The owner's choice stays, and so does the state of an earlier release at an upgrade.
	ann(": >" + dropIn + "; holdmail setup --pull" + isRestricted)
	ann("rm " + dropIn + "; sh holdmail/install.sh --pull" + isRestricted)
	push("second")
	b.await(t, recovery, "runuser -l ann -c '"+annsProgram+" doctor home 2>&1' >/tmp/found || true; grep 'setup --pull lifts that' /tmp/found")

	// The machine's service gets the drop-in too.
	ann("sudo " + annsProgram + " setup --pull")
	push("third")
	b.await(t, recovery, "test -e /home/ann/third")
}
