//go:build box && long

package test

import (
	"strings"
	"testing"
)

func TestADiskCanBeMountedAtTheDataFolder(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		b.run(t, "mkdir -p /root/disk/lost+found /var/lib/holdmail; mount --bind /root/disk /var/lib/holdmail")
		b.run(t, unpack+"sh install.sh; test -s /root/disk/holdmail.db; "+selftest)

		b.run(t, "cp -a /etc/holdmail /root/etc; mount -t tmpfs memory /etc/holdmail; cp -a /root/etc/. /etc/holdmail; systemctl restart holdmail")
		b.fails(t, "holdmail doctor relay", "WRONG a reboot loses the settings")
	})
}

func TestTheInstallerNamesAMissingDiskAndWhatAPurgeKeeps(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	b.run(t, `mkdir /srv/ssd /mnt/ssd /srv/backups; mount --bind /srv/ssd /mnt/ssd
holdmail setup --data /mnt/ssd/mail; holdmail setup --backups /srv/backups --same-disk; systemctl start holdmail-backup
systemctl stop holdmail; umount /mnt/ssd`)
	const script = "sh /root/holdmail/install.sh"
	b.fails(t, script, "/mnt/ssd/mail, is missing\n      1. mount")
	out := b.run(t, script+" --uninstall >/dev/null; "+script+" --uninstall --purge; test ! -e /var/lib/holdmail-backups")
	if !strings.Contains(out, "kept: /mnt/ssd/mail,") || !strings.Contains(out, "kept: the backups in /srv/backups\n") || strings.Count(out, "kept:") != 2 {
		t.Errorf("the purge prints\n%swant the folders of the mail and of the backups, and no other", out)
	}
}
