//go:build box && long

package test

import (
	"strings"
	"testing"
)

const installPackage = "dpkg -i --force-confold $DIST/holdmail_amd64.deb"

// runs returns a script that succeeds if a unit runs the file that is at a path now.
func runs(unit, path string) string {
	return `test "$(readlink "/proc/$(systemctl show --value -p MainPID ` + unit + `)/exe")" = ` + path
}

func TestThePackageRefusesToHideBehindTheScriptsRelay(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		deposit(t, b)
		b.fails(t, installPackage, `Run "sudo sh install.sh --uninstall"`)
		b.run(t, "dpkg --purge holdmail; test ! -e /usr/bin/holdmail; "+selftest)

		b.run(t, "sh /root/holdmail/install.sh --uninstall; "+installPackage+"; "+runs("holdmail", "/usr/bin/holdmail"))

		// Earlier packages did not refuse, so a machine may have both.
		b.run(t, "cd /root/holdmail; cp holdmail /usr/local/bin; cp systemd/holdmail.service /etc/systemd/system; systemctl daemon-reload; systemctl restart holdmail")
		b.fails(t, installPackage, "was installed by install.sh")
		b.fails(t, "sh /root/holdmail/install.sh --uninstall --purge", "use apt")
		b.run(t, "sh /root/holdmail/install.sh --uninstall; "+installPackage+"; systemctl is-enabled holdmail; "+runs("holdmail", "/usr/bin/holdmail"))
		fetch(t, b, "")
	})
}

func TestThePackageRefusesWhileTheRelayOfAUserHasItsPort(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	b.run(t, "useradd --create-home ann; loginctl enable-linger ann")
	b.runAs(t, "ann", unpackHere+"sh install.sh")
	b.fails(t, installPackage, "a relay for the user ann")
	b.runAs(t, "ann", "echo ARCHON_DIDCOMM_PORT=4300 >>.config/holdmail/holdmail.env; systemctl --user restart holdmail")
	b.run(t, installPackage+"; holdmail selftest; "+runs("holdmail", "/usr/bin/holdmail"))
}

func TestAnUpgradeRestartsPull(t *testing.T) {
	t.Parallel()
	const program, upgrade = "/home/ann/.local/bin/holdmail", "cd holdmail; " + newer + "sh install.sh --pull"
	b := boot(t, "bookworm")
	install(t, b)
	b.run(t, "useradd --create-home ann; loginctl enable-linger ann")
	b.runAs(t, "ann", unpackHere+"sh install.sh --pull")
	code := b.runAs(t, "ann", program+" pair 2>hints")
	b.run(t, "echo CONCH_RELAY_SETUP="+strings.TrimSpace(code)+" >>/etc/holdmail/holdmail.env; systemctl restart holdmail")
	b.write(t, "home/ann/.config/holdmail/pull.env", "HOLDMAIL_PULL_RELAY=http://127.0.0.1:4236\nHOLDMAIL_PULL_TO=http://127.0.0.1:3000/{hook}\n")
	b.runAs(t, "ann", program+" hook new github; systemctl --user start holdmail-pull")
	b.runAs(t, "ann", upgrade+"; "+runs("--user holdmail-pull", program))

	// A service that was stopped stays so.
	b.runAs(t, "ann", "systemctl --user stop holdmail-pull; "+upgrade+"; ! systemctl --user is-active holdmail-pull")

	// A service of the machine needs sudo.
	b.run(t, program+" setup --pull ann")
	if out, err := b.script(t, upgrade, "--user", "ann"); err == nil || !strings.Contains(out, "run sudo systemctl restart holdmail-pull") {
		t.Errorf("without sudo: %v, want an error that names the command\n%s", err, out)
	}
	b.write(t, "etc/sudoers.d/ann", "ann ALL=NOPASSWD:ALL\n")
	b.runAs(t, "ann", upgrade)
	b.run(t, runs("holdmail-pull", program))
}

// The kernel and the system only say that they are those of a board.
func TestTheProgramHasTheWidthOfTheSystem(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	serve(t, b)
	pretend := func(kernel, bits string) {
		b.write(t, "usr/local/bin/uname", "#!/bin/sh\necho "+kernel+"\n")
		b.write(t, "usr/local/bin/getconf", "#!/bin/sh\necho "+bits+"\n")
		b.run(t, "chmod +x /usr/local/bin/*")
	}
	for _, tt := range []struct{ kernel, bits, want string }{
		{"aarch64", "64", "arm64"}, {"aarch64", "32", "armv7"}, {"armv7l", "32", "armv7"}, {"armv6l", "32", "armv6"},
	} {
		pretend(tt.kernel, tt.bits)
		b.run(t, "sh $DIST/install.sh --prefix /opt; tar -xzOf $DIST/holdmail-linux-"+tt.want+".tar.gz holdmail/holdmail | cmp - /opt/bin/holdmail")
	}
	pretend("aarch64", "32")
	b.fails(t, "tar -xzf $DIST/holdmail-linux-arm64.tar.gz -C /root; sh /root/holdmail/install.sh", "use holdmail-linux-armv7.tar.gz")

	// A 64-bit Go builds for the system too.
	built := outside(t, `PATH=$1:$PATH sh install.sh --prefix "$2" >&2; go version -m "$2/bin/holdmail"`, b.path("usr/local/bin"), t.TempDir())
	if !strings.Contains(built, "GOARCH=arm\n") {
		t.Errorf("a checkout builds\n%s\nwant GOARCH=arm", built)
	}
}
