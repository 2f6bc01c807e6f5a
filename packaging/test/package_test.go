//go:build box && long

package test

import "testing"

func TestANewerPackageKeepsACopyOfTheDatabase(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		const (
			data  = "/var/lib/holdmail"
			saved = data + "/holdmail.db.backup"
			pid   = "$(systemctl show --value -p MainPID holdmail)"
			next  = "dpkg -i --force-confold /root/"
		)
		b.run(t, `cd /root; dpkg-deb -R $DIST/holdmail_amd64.deb files
for n in 1 2 3; do sed -i "s/^Version:.*/Version: 9000.$n/" files/DEBIAN/control; dpkg-deb -Znone -b files $n.deb; done`)
		b.run(t, installPackage+"; holdmail selftest; test ! -e "+saved)
		deposit(t, b)

		// The copy goes through no link, and a relay that runs without being enabled runs again.
		b.run(t, "echo unchanged >/etc/victim; ln -s /etc/victim "+saved+"; ln -s /etc/victim "+saved+".new; systemctl disable holdmail")
		b.run(t, next+"1.deb; holdmail selftest; grep -x unchanged /etc/victim; systemctl enable holdmail")
		b.run(t, `test "$(stat -c %u.%a `+saved+`)" = "$(stat -c %u.%a `+data+`/holdmail.db)"; cp `+saved+` /root/copy
holdmail check /root/copy | grep '^messages: 1 '`)

		// The same version and an older one leave the way back alone.
		b.run(t, next+"1.deb; "+installPackage+"; cmp /root/copy "+saved)
		fetch(t, b, "")

		// Without room on the disk that has the mail, the old relay keeps running.
		fillTheDisk(t, b)
		b.run(t, "echo "+pid+" >/root/pid")
		b.fails(t, next+"2.deb", "has no room for a copy")
		b.run(t, `test `+pid+` = "$(cat /root/pid)"; `+keptTheCopy)
		b.run(t, "rm /srv/disk/filler; dpkg --configure holdmail; holdmail check "+saved+"; "+runs("holdmail", "/usr/bin/holdmail"))

		// The copy follows the mail, also into an installation after a removal.
		b.run(t, "holdmail setup --data /srv/mail; rm -f /srv/mail/holdmail.db.backup; dpkg --remove holdmail")
		b.run(t, next+"3.deb; test -s /srv/mail/holdmail.db.backup; holdmail selftest")
	})
}

func TestEachFileOfAReleaseHasTheLicencesOfItsModules(t *testing.T) {
	t.Parallel()
	outside(t, `for board in amd64 arm64 armv7 armv6; do
	mkdir "$1/$board"; tar -xzf dist/holdmail-linux-$board.tar.gz -C "$1/$board" --strip-components 1
	go version -m "$1/$board/holdmail" | awk 'NR == 1 { print "Go", $2 } $1 == "dep" { print $2, $3 }' | sort >"$1/linked"
	sed -n 's/^======== \(.*\): .*/\1/p' "$1/$board/NOTICES" | sort -u | diff "$1/linked" -
done
for pair in amd64:amd64 arm64:arm64 armhf:armv6; do
	dpkg-deb --fsys-tarfile dist/holdmail_${pair%:*}.deb | tar -xO ./usr/share/doc/holdmail/NOTICES.gz | zcat | cmp - "$1/${pair#*:}/NOTICES"
done`, t.TempDir())
}
