//go:build box && long

package test

import (
	"os/exec"
	"testing"
)

// lateDisks mounts two disks from /etc/fstab, which fail to mount while /srv/away exists.
const lateDisks = `printf '#!/bin/sh\n[ ! -e /srv/away ] || exit 32\nexec mount --bind "$1" "$2"\n' >/usr/sbin/mount.late
chmod +x /usr/sbin/mount.late; mkdir /srv/ssd /srv/nas '/mnt/my ssd' /mnt/nas-1; ln -s /mnt/nas-1 /srv/link
printf '%s\n' '/srv/ssd /mnt/my\040ssd late nofail' '/srv/nas /mnt/nas-1 late nofail' >>/etc/fstab
systemctl daemon-reload; mount -a`

func TestAnUpgradeWaitsForTheDiskWithTheMail(t *testing.T) {
	t.Parallel()
	const newerPackage = `cd /root; dpkg-deb -R $DIST/holdmail_amd64.deb files; echo >>files/usr/bin/holdmail
sed -i 's/^Version:.*/Version: 9000/' files/DEBIAN/control; dpkg-deb -Znone -b files newer.deb`
	for _, tt := range []struct{ name, install, prepare, upgrade string }{
		{"script", unpack + "sh install.sh", "cd /root/holdmail; " + newer, "sh /root/holdmail/install.sh"},
		{"package", installPackage, newerPackage, "dpkg -i --force-confold /root/newer.deb"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := boot(t, "bookworm")
			b.run(t, tt.install+"; "+lateDisks+"; holdmail setup --data '/mnt/my ssd/mail'")
			b.run(t, tt.prepare)
			b.run(t, `sha256sum "$(command -v holdmail)" >/root/sum; systemctl stop holdmail; touch /srv/away; umount '/mnt/my ssd'`)
			b.fails(t, tt.upgrade, "/mnt/my ssd/mail/holdmail.db is missing")
			b.run(t, "sha256sum -c /root/sum; rm /srv/away; mount -a")
			b.run(t, tt.upgrade+"; test -s '/mnt/my ssd/mail/holdmail.db.backup'")
			b.await(t, recovery, "holdmail selftest")
		})
	}
}

func TestAfterAnUpgradeADiskThatComesLateIsUsed(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, release, install string }{
		{"script", "bookworm", unpack + "sh install.sh"},
		{"package", "trixie", installPackage},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			const dropIns = dataDropIn + " /etc/systemd/system/holdmail-backup.service.d/whole.conf"
			b := boot(t, tt.release)
			b.write(t, "root/push.pl", pushService)
			b.write(t, "etc/systemd/system/push.service", "[Unit]\nBefore=holdmail.service\n[Service]\nExecStart=perl /root/push.pl\n[Install]\nWantedBy=multi-user.target\n")
			b.run(t, tt.install+"; systemctl enable --now push; "+lateDisks)
			b.run(t, "holdmail setup --data '/mnt/my ssd/mail'; holdmail setup --backups /srv/link/backups; holdmail setup --alerts http://127.0.0.1:8080/topic")

			// These are the drop-ins of release 4.
			fresh := b.run(t, "cat "+dropIns)
			b.run(t, `sed -i '/^\[Unit]/,$d; /after-stop/d; s,"-/mnt,"/mnt,; s,=/var/lib/,&private/,' `+dataDropIn+"; sed -i /^Wants=/d "+dropIns+"; systemctl daemon-reload")
			b.run(t, tt.install)
			if got := b.run(t, "cat "+dropIns); got != fresh {
				t.Errorf("after the upgrade the drop-ins are\n%s\nwant\n%s", got, fresh)
			}

			b.run(t, "touch /srv/away")
			if out, err := exec.CommandContext(t.Context(), "./debian-box", "reboot", b.folder).CombinedOutput(); err != nil {
				t.Fatalf("rebooting: %v\n%s", err, out)
			}
			b.await(t, recovery, "grep 'the disk with /mnt/my ssd/mail is not mounted' /root/posts")
			b.run(t, `! systemctl start holdmail-backup`)
			b.run(t, `test -z "$(find '/mnt/my ssd' /mnt/nas-1 -mindepth 1)"; rm /srv/away`)
			b.await(t, recovery, "holdmail selftest")
			b.run(t, "systemctl start holdmail-backup; ls /srv/nas/backups/holdmail-0002-*")
		})
	}
}
