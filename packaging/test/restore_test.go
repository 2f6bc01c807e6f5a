//go:build box && long

package test

import (
	"os/exec"
	"strings"
	"testing"
)

const (
	// plug mounts a disk for backups, whose files outlive the box.
	plug = "mkdir -p /root/usb /mnt/usb; mount --bind /root/usb /mnt/usb; "
	// again lets a script start units more often than systemd allows.
	again   = "systemctl reset-failed; "
	restore = again + "holdmail restore /mnt/usb/backups </root/key"
	// stranger prints the status of a deposit for somebody who is not on the list.
	stranger = `curl -so /dev/null -w '%{http_code}' 127.0.0.1:$port/api/v1/messages -d '{"protected":"e30","ciphertext":"c2VhbGVk","recipients":[{"header":{"kid":"did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK#k"}}]}'`
	// backupsAreWell fails if doctor finds anything wrong with the backups.
	backupsAreWell = "holdmail doctor relay >/root/found || true; grep '^ok.*last backup' /root/found; ! grep 'WRONG.*backup' /root/found"
	// stopTor keeps doctor from waiting for the onion address, which has no network.
	stopTor = "systemctl stop tor@default; "
	// home is the start of a script for the owner's computer.
	home = "export HOME=/root port=443 HOLDMAIL_PULL_RELAY=http://127.0.0.1:443; "
)

// says runs a script that must succeed, with each of want in its output.
func (b box) says(t *testing.T, script string, want ...string) string {
	t.Helper()
	out := b.run(t, script)
	for _, w := range want {
		if !strings.Contains(out, w) {
			t.Errorf("%s: %s: want %q in\n%s", b.release, script, w, out)
		}
	}
	return out
}

// The old machine has Debian 12 and install.sh, and the new one Debian 13 and the package. So their users and groups have
// other numbers.
func TestOneBackupBringsTheWholeRelayBack(t *testing.T) {
	t.Parallel()
	old, fresh := boot(t, "bookworm", "tor"), boot(t, "trixie", "tor")
	onion := setUpFamilyRelay(t, old)
	setUpBackups(t, old)
	// The disk, the recovery key and the home computer are all that is left.
	old.run(t, "systemctl stop holdmail tor@default; "+again+"systemctl start holdmail-backup")
	if out, err := exec.Command("cp", "-a", old.path("root/usb"), old.path("root/key"), old.path("root/.config"), fresh.path("root")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	fresh.run(t, home+plug+"dpkg -i $DIST/holdmail_amd64.deb; holdmail pair --adopt") // the box plays the home computer too
	fresh.says(t, restore, "PASS", "the onion address is "+onion, "only for the owners on its list", "the drop-in override.conf", "nightly backups continue in /mnt/usb/backups")
	isFamilyRelay(t, fresh, onion)
	fresh.run(t, "grep -x HOLDMAIL_LOG_LEVEL=debug /etc/holdmail/holdmail.env; "+stopTor+backupsAreWell)
	fresh.says(t, "systemctl show -p MemoryMax -p Nice holdmail", "MemoryMax=1073741824", "Nice=0")

	// The new machine's backups push out none of the old one's.
	fresh.run(t, "systemctl is-active holdmail-backup.timer; for i in 1 2 3; do "+again+"systemctl start holdmail-backup; done")
	fresh.fails(t, "umount /mnt/usb; "+again+"systemctl start holdmail-backup || { "+plug+"holdmail doctor relay; }", "the last nightly backup has failed")
	fresh.says(t, "ls /mnt/usb/backups | cut -c 10-13 | xargs", "0003 0004 0006 0007\n")
	fresh.fails(t, restore, "backups of 2 installations")
	fresh.run(t, "rm /mnt/usb/backups/holdmail-000[67]*")

	restoreWithoutTor(t, old, onion)
	restoreWithDataDisk(t, fresh)
}

// setUpFamilyRelay installs a closed relay with an onion address, a policy and a home computer. Mail and a webhook wait.
func setUpFamilyRelay(t *testing.T, b box) (onion string) {
	t.Helper()
	install(t, b)
	deposit(t, b)
	b.write(t, "etc/systemd/system/holdmail.service.d/override.conf", `[Service]
ExecStart=
ExecStart=holdmail serve --mailboxes /etc/family
LoadCredential=relay-setup:/root/setup
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
PrivateUsers=no
Environment=HOLDMAIL_LOG_LEVEL=debug
MemoryMax=1G
Nice=1
`)
	b.run(t, home+`holdmail identity show >/etc/family; holdmail pair >/root/setup
echo ARCHON_DIDCOMM_PORT=443 >>/etc/holdmail/holdmail.env; systemctl daemon-reload; systemctl restart holdmail`)
	b.fails(t, "holdmail tor --write --wait 3", "this machine has no network")
	b.run(t, home+`holdmail policy refuse --tag ads
holdmail hook new github >/root/.config/hook; holdmail pull --once --exec /bin/true
curl -fsS -d 'the waiting webhook' "$(cat /root/.config/hook)"`)
	return strings.TrimSpace(b.run(t, "cat /var/lib/tor/holdmail/hostname"))
}

func setUpBackups(t *testing.T, b box) {
	t.Helper()
	b.run(t, stopTor)
	b.fails(t, "mkdir /mnt/usb; holdmail doctor relay", "is in no backup")
	b.fails(t, "systemctl enable holdmail-backup.timer; holdmail doctor relay", "none has ever succeeded")
	// A drop-in for the other kind of installation keeps the program from running. The new one overrides it.
	b.write(t, "etc/systemd/system/holdmail-backup.service.d/override.conf", "[Service]\nExecStart=\nExecStart=/usr/bin/holdmail backup /mnt/usb\n")
	b.fails(t, "systemctl daemon-reload; systemctl start holdmail-backup || holdmail doctor relay", "names a program that does not exist")
	b.fails(t, "holdmail setup --backups /mnt/usb/backups", "mount another disk first")
	b.says(t, plug+"holdmail setup --backups /mnt/usb/backups --keep 2 | tee /root/key", "AGE-SECRET-KEY-1", "the recovery key opens it", ".onion")
	if out := b.says(t, "holdmail setup --backups /mnt/usb/backups", "The recovery key stays", "is verified"); strings.Contains(out, "AGE-SECRET") {
		t.Errorf("the second run shows a key:\n%s", out)
	}
	b.run(t, "grep -o 'AGE-.*' /root/key >/root/secret; ! grep -r -D skip -f /root/secret /etc /var/lib/holdmail /var/log || exit 1")

	b.says(t, "systemctl show -p After holdmail-backup", "holdmail.service", "mnt-usb.mount")

	// Without its disk the backup fails, even if the folder is there.
	b.fails(t, "umount /mnt/usb; mkdir /mnt/usb/backups; "+again+"systemctl start holdmail-backup", "failed")
	b.fails(t, "holdmail doctor relay", "the last nightly backup has failed")
	b.run(t, "rmdir /mnt/usb/backups; "+plug+"systemctl start holdmail-backup; "+backupsAreWell)
}

// isFamilyRelay checks all that setUpFamilyRelay has made.
func isFamilyRelay(t *testing.T, b box, onion string) {
	t.Helper()
	// Tor works out the name from the key.
	b.run(t, "systemctl stop tor@default; rm /var/lib/tor/holdmail/hostname; systemctl start tor@default")
	b.await(t, recovery, "grep -x "+onion+" /var/lib/tor/holdmail/hostname")
	b.says(t, "holdmail status; stat -c %G /run/holdmail/onion.sock", onion, "debian-tor")
	b.says(t, home+stranger, "403")
	b.says(t, home+"holdmail policy show", "ads")
	fetch(t, b, "http://127.0.0.1:443")
	b.write(t, "root/program", "#!/bin/sh\ncat >/root/arrived\n")
	b.says(t, home+"chmod +x /root/program; holdmail pull --once --exec /root/program; cat /root/arrived", "the waiting webhook")
}

// restoreWithoutTor restores on a fresh installation by install.sh, is killed, and runs again. Tor comes later.
func restoreWithoutTor(t *testing.T, b box, onion string) {
	t.Helper()
	b.run(t, `cd /root/holdmail; sh install.sh --uninstall --purge; rm -rf /etc/systemd/system/holdmail*.d /etc/family /root/setup /var/lib/tor
mkdir /root/tor; mv /usr/bin/tor /root/tor; sh install.sh`)

	// The restore is killed at its second call of daemon-reload, when the files are written.
	b.write(t, "root/fatal/systemctl", "#!/bin/sh\n[ $1 != daemon-reload ] || mkdir /root/once 2>/dev/null || exec kill -KILL $PPID\nexec /bin/systemctl \"$@\"\n")
	b.fails(t, "chmod +x /root/fatal/systemctl; PATH=/root/fatal:$PATH; "+restore, "writing the files")
	b.fails(t, "systemctl start holdmail", "Assertion failed")
	b.fails(t, "holdmail doctor relay", "a restore is not finished")
	b.says(t, restore, "PASS", "Tor is not installed", "sudo apt install tor && sudo holdmail tor --write")
	b.says(t, "cat /etc/holdmail/holdmail.env.replaced-1; ls -A /var/lib/holdmail/", "holdmail.db.replaced-1")

	b.run(t, "mv /root/tor/tor /usr/bin; chown debian-tor: /var/lib/tor") // as the package of Tor does
	b.fails(t, again+"holdmail tor --write --wait 3", "name      "+onion)
	isFamilyRelay(t, b, onion)

	// A backup of the mail alone gives the files that root has copied to the relay.
	b.says(t, again+`systemctl stop holdmail; holdmail backup /root/mail.db; chown root: /var/lib/holdmail/owners
holdmail restore /root/mail.db; systemctl start holdmail`, "gave /var/lib/holdmail/owners to the relay's user")
}

// restoreWithDataDisk restores a relay that had its mail on another disk: with that disk, and without it.
func restoreWithDataDisk(t *testing.T, b box) {
	t.Helper()
	const (
		reinstall = again + "dpkg --purge holdmail; dpkg -i $DIST/holdmail_amd64.deb; "
		mail      = `echo '{"protected":"e30","ciphertext":"c2VhbGVk","recipients":[{"header":{"kid":"'$(holdmail identity show --kid)'"}}]}' | holdmail deposit; `
	)
	b.run(t, home+again+`mkdir /root/ssd /mnt/ssd; mount --bind /root/ssd /mnt/ssd; holdmail setup --data /mnt/ssd/mail
rm /mnt/usb/backups/*; systemctl start holdmail-backup; `+mail)
	b.says(t, reinstall+restore, "/mnt/ssd/mail has survived", "PASS")
	fetch(t, b, "http://127.0.0.1:443") // which is newer than the backup

	b.says(t, "systemctl stop holdmail; umount /mnt/ssd; "+reinstall+restore, "its disk is not mounted", "PASS")
	b.says(t, home+`test -z "$(ls /mnt/ssd)"; `+stranger, "403")
}
