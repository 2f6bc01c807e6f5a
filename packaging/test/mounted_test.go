//go:build box && long

package test

import "testing"

func TestADiskAtTheDataFolderIsNamedWithItsRemedy(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		b.run(t, "mkdir -p /root/disk/lost+found /var/lib/holdmail /mnt/mail; mount --bind /root/disk /var/lib/holdmail")
		b.fails(t, unpack+"sh install.sh", "the relay does not start: a disk is mounted at /var/lib/holdmail")
		b.run(t, "umount /var/lib/holdmail; mount --bind /root/disk /mnt/mail")
		b.await(t, recovery, selftest)
		b.run(t, "holdmail setup --data /mnt/mail; test -s /root/disk/holdmail.db; "+selftest)

		b.run(t, "cp -a /etc/holdmail /root/etc; mount -t tmpfs memory /etc/holdmail; cp -a /root/etc/. /etc/holdmail; systemctl restart holdmail")
		b.fails(t, "holdmail doctor relay", "WRONG a reboot loses the settings")
	})
}
