//go:build box && long

package test

import (
	"strings"
	"testing"
)

func TestMailMovesToAnotherDisk(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		deposit(t, b)
		b.run(t, "mkdir /root/disk /mnt/usb /mnt/small; mount --bind /root/disk /mnt/usb; mount -t tmpfs -o size=16k disk /mnt/small")

		// The mail does not fit, so it stays where it was.
		b.fails(t, "holdmail setup --data /mnt/small/holdmail", "No space left on device")
		b.fails(t, "holdmail setup --data /mnt/other/holdmail", "mount the disk first")
		b.run(t, selftest+"; test -z \"$(ls /mnt/small)\"")

		b.run(t, "holdmail setup --data /mnt/usb/holdmail; "+selftest+"; test -e /mnt/usb/holdmail/holdmail.db")
		b.fails(t, "holdmail setup --data /mnt/usb/holdmail", "is in /mnt/usb/holdmail already")

		// The disk is missing for a while, and another machine has given it to another user.
		b.run(t, "systemctl stop holdmail; umount /mnt/usb; chown -R 4242 /root/disk/holdmail")
		b.fails(t, "systemctl start holdmail", "exited with error code")
		b.await(t, recovery, tries)
		b.fails(t, "holdmail doctor", "the folder with the mail, /mnt/usb/holdmail, is missing")
		b.run(t, "test -z \"$(ls /mnt/usb)\"; mount --bind /root/disk /mnt/usb")
		b.await(t, recovery, selftest)

		// Only a purge forgets the disk, and it leaves the mail there.
		b.run(t, "cd /root/holdmail; sh install.sh --uninstall; sh install.sh")
		fetch(t, b, "")
		b.run(t, "cd /root/holdmail; sh install.sh --uninstall --purge; test -s /mnt/usb/holdmail/holdmail.db; test ! -e /etc/systemd/system/holdmail.service.d; test ! -e /var/lib/holdmail")

		checkMoves(t, b)
		checkRemedies(t, b)
	})
}

func TestTheHomeComputerPullsWithoutALogin(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	b.run(t, "useradd --create-home ann")
	out := b.runAs(t, "ann", unpackHere+"sh install.sh --pull")
	const program = "/home/ann/.local/bin/holdmail"
	if !strings.Contains(out, program+" pair --relay URL\n") {
		t.Errorf("the installer does not say how to make a setup code:\n%s", out)
	}
	code := b.runAs(t, "ann", program+" pair 2>hints; grep -q '"+program+" hook new' hints")
	b.run(t, "echo CONCH_RELAY_SETUP="+strings.TrimSpace(code)+" >>/etc/holdmail/holdmail.env; systemctl restart holdmail")

	// The error names the file with the missing settings, and the service starts once they are there.
	const missing = "HOLDMAIL_PULL_RELAY must be set in /home/ann/.config/holdmail/pull.env"
	b.fails(t, program+" setup --pull ann", "sudo journalctl -u holdmail-pull")
	b.await(t, recovery, "journalctl --unit holdmail-pull | grep '"+missing+"'")
	b.write(t, "home/ann/.config/holdmail/pull.env", "HOLDMAIL_PULL_RELAY=http://127.0.0.1:4236\nHOLDMAIL_PULL_TO=http://127.0.0.1:3000/{hook}\n")
	b.runAs(t, "ann", program+" hook new github")
	b.await(t, recovery, "systemctl status holdmail-pull | grep 'Status: \"waiting for deliveries\"'")
	b.run(t, `test "$(stat -c %U "/proc/$(systemctl show --value -p MainPID holdmail-pull)")" = ann`)

	// For root, doctor reads the settings of that service too.
	b.fails(t, program+" doctor home", "set HOLDMAIL_PULL_TO in /home/ann/.config/holdmail/pull.env")
}
