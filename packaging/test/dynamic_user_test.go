//go:build box && long

package test

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// buildRelease13 returns a folder with the archive and the package of the last release that had a dynamic user.
func buildRelease13(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	build := exec.CommandContext(t.Context(), "sh", "-euc", `git -C ../.. archive f1012492 | tar -xC "$0"; cd "$0"
sed -i -E '/^(build|package) arm/d; /^for processor/,$d; s/^for board in [^;]*;/for board in amd64;/' packaging/dist; sh packaging/dist`, folder)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building release 13: %v\n%s", err, out)
	}
	return filepath.Join(folder, "dist")
}

func TestAnUpgradeTakesTheDataOutOfThePrivateFolderAndGoingBackWorks(t *testing.T) {
	t.Parallel()
	old := buildRelease13(t)
	const (
		script  = "rm -rf /root/holdmail; " + unpack + "sh install.sh"
		deb     = "dpkg -i --force-confold $DIST/holdmail_amd64.deb"
		isWell  = `; holdmail selftest; holdmail status --json | grep '"messages":1,' | grep -vE 'mail-left-behind|store-lost'`
		moved   = "test ! -L /var/lib/holdmail; test ! -e /var/lib/private/holdmail; test ! -e /etc/systemd/system/holdmail.service.d/private.conf"
		stayed  = `test "$(holdmail config get HOLDMAIL_DATA)" = /var/lib/private/holdmail; test -s /var/lib/private/holdmail/holdmail.db`
		ssd     = "mkdir /srv/ssd /mnt/ssd; mount --bind /srv/ssd /mnt/ssd; holdmail setup --data /mnt/ssd/mail"
		mounted = "systemctl stop holdmail; cp -a /var/lib/private/holdmail /srv/disk; mount --bind /srv/disk /var/lib/private/holdmail; systemctl start holdmail"
	)
	for _, tt := range []struct{ name, release, install, prepare, said, after string }{
		{"script", "bookworm", script, "holdmail setup --close $(HOME=/root holdmail identity show)", "", moved + "; " + holdsTheData},
		{"package", "trixie", deb, "true", "", moved + "; " + holdsTheData},
		{"another disk", "trixie", script, ssd, "", moved + "; test -s /mnt/ssd/mail/holdmail.db"},
		{"another disk, and no old copy", "bookworm", deb, ssd + "; rm -r /var/lib/private/holdmail", "", moved},
		{"a mount point", "bookworm", deb, mounted, "/var/lib/holdmail stays a link", stayed},
		{"a setting that names the folder", "trixie", script, "holdmail config set HOLDMAIL_LISTEN_UNIX=/var/lib/private/holdmail/http.sock",
			"/etc/holdmail/holdmail.env names it", stayed + "; holdmail config set HOLDMAIL_LISTEN_UNIX=/var/lib/holdmail/http.sock; " + script + "; " + moved},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := bootWith(t, tt.release, []string{old}, nil)
			release13 := again + "DIST=" + old + "; " + tt.install
			b.run(t, release13)
			deposit(t, b)
			b.run(t, tt.prepare)
			b.says(t, again+tt.install+isWell+"; "+tt.after, tt.said)
			b.run(t, again+"systemctl restart holdmail"+isWell)
			b.run(t, release13+isWell)
			if tt.prepare == mounted { // the user exists by now, and the new unit is in force before the move is tried
				b.fails(t, "rm /etc/systemd/system/holdmail.service.d/private.conf; dpkg --unpack $DIST/holdmail_amd64.deb; systemctl daemon-reload; systemctl restart holdmail", "Assertion failed")
			}
			b.run(t, again+tt.install+isWell)
			fetch(t, b, "")
		})
	}
}
