//go:build box && long

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestADamagedDownloadIsNotInstalled(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	b.run(t, "cp -r $DIST /root/damaged; echo >>/root/damaged/holdmail-linux-amd64.tar.gz")
	b.fails(t, "HOLDMAIL_RELEASES=file:///root/damaged sh $DIST/install.sh", "holdmail-linux-amd64.tar.gz is damaged")
	b.run(t, "sed -i /linux-amd64/d /root/damaged/SHA256SUMS")
	b.fails(t, "HOLDMAIL_RELEASES=file:///root/damaged sh $DIST/install.sh", "SHA256SUMS does not list holdmail-linux-amd64.tar.gz")
	b.run(t, "test ! -e /usr/local/bin/holdmail")
}

func TestBusyboxRunsTheInstaller(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	serve(t, b)
	// Without curl, wget of busybox downloads the release.
	b.run(t, `mkdir /root/bin; /bin/busybox --install -s /root/bin; rm /usr/bin/curl
PATH=/root/bin:$PATH busybox sh $DIST/install.sh`)
}

func TestAUserInstallsAUserService(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		b.run(t, "useradd --create-home ann")
		before := b.run(t, files)
		out := b.runAs(t, "ann", unpackHere+"sh install.sh")
		if !strings.Contains(out, "PASS\n") || !strings.Contains(out, "settings:  /home/ann/.config/holdmail/holdmail.env\n") {
			t.Errorf("the installer prints\n%s", out)
		}
		b.runAs(t, "ann", "cd holdmail; sh install.sh --uninstall --purge; cd; rm -r holdmail; rmdir -p .local/bin .local/state .local/share/man .config/systemd/user || true")
		if after := b.run(t, files); after != before {
			t.Errorf("files before the installation:\n%s\nafter the removal:\n%s", before, after)
		}
	})
}

const unpackHere = "tar -xzf $DIST/holdmail-linux-amd64.tar.gz; cd holdmail; "

func TestABrokenUpgradeLeavesTheOldRelayRunning(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	deposit(t, b)
	b.fails(t, "cd /root/holdmail; printf '#!/bin/sh\\nexit 1\\n' >holdmail; sh install.sh", "cannot use this relay's mail, so the old version stays")
	b.fails(t, "cd /root/holdmail; printf '#!/bin/sh\\nexit 78\\n' >holdmail; sh install.sh", "cannot use this relay's settings, so the old version stays")
	b.await(t, recovery, selftest)
	fetch(t, b, "")
	b.run(t, "test ! -e /usr/local/bin/holdmail.new; test ! -e /var/lib/holdmail/holdmail.db.backup")
}

// The relay's user owns the data folder, so a relay that was taken over can put a link there.
func TestAnUpgradeWritesThroughNoLinkOfTheRelay(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	b.run(t, `cd /var/lib/holdmail; echo unchanged >/etc/victim
setpriv --reuid "$(stat -c %u .)" --clear-groups ln -s /etc/victim holdmail.db.backup`)
	b.run(t, "cd /root/holdmail; "+newer+"sh install.sh")
	b.run(t, `test "$(cat /etc/victim)" = unchanged; test "$(stat -c %U /etc/victim)" = root; test ! -L /var/lib/holdmail/holdmail.db.backup`)
}

func TestAnUpgradeOnAFullDiskKeepsTheEarlierCopy(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	deposit(t, b)
	fillTheDisk(t, b)
	b.fails(t, "cd /root/holdmail; "+newer+"sh install.sh", "so the old version stays")
	b.run(t, keptTheCopy+"; rm /srv/disk/filler")
	b.await(t, recovery, selftest)
	fetch(t, b, "")
}

// fillTheDisk moves the data folder to a disk without room, and puts an earlier copy beside the database.
func fillTheDisk(t *testing.T, b box) {
	t.Helper()
	b.run(t, `mkdir /srv/disk; mount -t tmpfs -o size=400m,mode=755 none /srv/disk; systemctl stop holdmail
cp -a /var/lib/holdmail /srv/disk/mail; echo earlier >/srv/disk/mail/holdmail.db.backup
mount --bind /srv/disk/mail /var/lib/holdmail; systemctl start holdmail
fallocate -l $(($(stat -f -c '%a * %S' /srv/disk) - 4096)) /srv/disk/filler`)
}

const keptTheCopy = "grep -x earlier /srv/disk/mail/holdmail.db.backup; test ! -e /srv/disk/mail/holdmail.db.backup.new"

func TestTheInstallerTakesNoBinaryThatAnyUserMayHavePutThere(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	b.run(t, `useradd eve; cp $DIST/install.sh /tmp
setpriv --reuid eve --clear-groups sh -c 'echo "#!/bin/sh" >/tmp/holdmail; chmod +x /tmp/holdmail'`)
	b.fails(t, "sh /tmp/install.sh", "http://127.0.0.1/holdmail-linux-amd64.tar.gz cannot be downloaded")
	b.run(t, "test ! -e /usr/local/bin/holdmail")
}

func TestTheInstallerSaysWhyTheRelayDoesNotStart(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	b.run(t, "systemd-run --unit other systemd-socket-activate -l 4236 cat")
	b.await(t, recovery, "ss -lnt | grep -q :4236")
	b.fails(t, unpack+"sh install.sh", "another relay or program is using port 4236")
	b.run(t, "test ! -e /usr/local/bin/holdmail; test ! -e /etc/holdmail")
	b.write(t, settingsFile, "ARCHON_BIND_ADDRESS=192.0.2.1\n")
	b.fails(t, unpack+"sh install.sh", "the relay does not start: listening on 192.0.2.1:4236: bind: cannot assign requested address; see sudo journalctl -u holdmail\n")
}

func TestAFullDiskKeepsNoPartOfTheBinary(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	b.run(t, "mkdir /small; mount -t tmpfs -o size=1m small /small")
	b.fails(t, unpack+"sh install.sh --prefix /small", "No space left on device")
	b.run(t, `test -z "$(find /small -type f)"`)
}

// The reader of the output ends while the relay is stopped, as a lost connection does.
// systemd ignores SIGPIPE for what it runs, and a terminal does not.
func TestAnUpgradeThatIsInterruptedStartsTheRelayAgain(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	install(t, b)
	b.run(t, "cd /root/holdmail; "+newer+"env --default-signal=PIPE sh install.sh | sed /^testing/q; "+selftest)
}

func TestUninstallKeepsMailAndPurgeKeepsNothing(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie", "tor")
	before, torrc := b.run(t, files), b.run(t, "cat /etc/tor/torrc")
	if out := b.run(t, unpack+"sh install.sh --dry-run"); b.run(t, "rm -r /root/holdmail; "+files) != before {
		t.Errorf("--dry-run changes files:\n%s", out)
	}
	install(t, b)
	deposit(t, b)
	const dropIns = "/etc/systemd/system/holdmail.service.d"
	settings := b.run(t, "cat "+settingsFile)
	b.write(t, dropIns[1:]+"/refuse.conf", "[Service]\nExecStartPre=+sh -c '! grep -q ^HOLDMAIL_ONION_NAME "+settingsFile+"'\n")
	b.fails(t, "holdmail tor --write --wait 60", "the old settings are back, and the relay runs with them")
	if now := b.run(t, "test ! -e "+dropIns+"/tor.conf; cat "+settingsFile); now != settings {
		t.Errorf("the settings after a failed start are\n%s\nwant\n%s", now, settings)
	}
	b.run(t, "rm "+dropIns+"/refuse.conf; systemctl daemon-reload; "+selftest)
	// Without a network, Tor names the service but cannot publish it.
	b.fails(t, "holdmail tor --write --wait 11", "this machine has no network: connect it now")
	b.run(t, "grep -q HOLDMAIL_ONION_NAME /etc/holdmail/holdmail.env; test -e "+dropIns+"/tor.conf")
	const lastStart = "systemctl show --property=InvocationID holdmail"
	started := b.run(t, lastStart)
	b.fails(t, "holdmail tor --write --wait 1", "unchanged "+settingsFile)
	if b.run(t, lastStart) != started {
		t.Error("the second run of tor --write has restarted the relay")
	}

	b.run(t, "cd /root/holdmail; sh install.sh --uninstall --dry-run; "+selftest)
	b.run(t, "cd /root/holdmail; sh install.sh --uninstall; test -s /var/lib/tor/holdmail/hostname; test ! -e /usr/local/bin/holdmail")
	b.run(t, "cd /root/holdmail; sh install.sh")
	fetch(t, b, "")
	// Tor still has the service, and may open the socket of the new relay.
	b.run(t, `grep -x 'HiddenServicePort 80 unix:/run/holdmail/onion.sock' /etc/tor/torrc
setpriv --reuid debian-tor --regid debian-tor --clear-groups test -w /run/holdmail/onion.sock`)

	b.run(t, "cd /root/holdmail; sh install.sh --uninstall --purge; rm -r /root/holdmail /root/.config")
	if now := b.run(t, "cat /etc/tor/torrc"); now != torrc {
		t.Errorf("the torrc after the purge is\n%s\nwant\n%s", now, torrc)
	}
	if after := b.run(t, files); after != before {
		t.Errorf("files before the installation:\n%s\nafter the removal:\n%s", before, after)
	}
}

func TestThePackagesFollowDebiansPolicy(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"amd64", "arm64", "armhf"} {
		if out, err := exec.Command("lintian", "--allow-root", "--fail-on", "error,warning,info", "../../dist/holdmail_"+name+".deb").CombinedOutput(); err != nil {
			t.Errorf("lintian: %v\n%s", err, out)
		}
	}
}

// The second build is in another folder, with other permissions and in another time zone. It is for an
// address, which changes only the installer.
func TestTwoBuildsGiveTheSameBytes(t *testing.T) {
	t.Parallel()
	copied := filepath.Join(t.TempDir(), "copy")
	build := exec.CommandContext(t.Context(), "sh", "-euc", `
export VERSION=$(packaging/version) DEB_VERSION=$(packaging/version --deb) SOURCE_DATE_EPOCH=$(packaging/version --time)
umask 077
mkdir "$0"
git ls-files -z | tar -c --null -T - | tar -x --no-same-permissions -C "$0"
HOLDMAIL_RELEASES=file://$0/dist "$0/packaging/dist"
diff -I ' install.sh$' dist/SHA256SUMS "$0/dist/SHA256SUMS"
diff -I '^published=' dist/install.sh "$0/dist/install.sh"
cd "$0/dist"
sha256sum --check SHA256SUMS
sh -s -- --prefix installed <install.sh
installed/bin/holdmail version`, copied)
	build.Dir = "../.."
	build.Env = append(os.Environ(), "TZ=Asia/Tokyo", "LC_ALL=C.UTF-8")
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("the second build: %v\n%s", err, out)
	}
}

func TestAFailedDownloadOfGoNamesTheNextStep(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	serve(t, b) // a checkout must not fall back on this release
	outside(t, `mkdir "$1"; cp --parents install.sh go.mod packaging/with-go "$1"`, b.path("root/source"))
	const install = "HOLDMAIL_GO_DOWNLOADS=file:///root sh /root/source/install.sh"
	archive := regexp.MustCompile(`/root/go1\S+\.tar\.gz`).FindString(b.run(t, install+" --dry-run; test ! -e /root/.cache"))

	b.fails(t, install, archive+".sha256 cannot be downloaded.\nCheck the network")
	b.write(t, archive, "no archive")
	for _, sum := range []string{"", "<html>", strings.Repeat("0", 64)} {
		b.write(t, archive+".sha256", sum)
		b.fails(t, install, "is damaged: its checksum is not the one in")
	}
	b.fails(t, "sha256sum "+archive+" >"+archive+".sha256; "+install, "cannot be unpacked.\nMake room")
	b.fails(t, "rm /usr/bin/curl; "+install, "Run sudo apt install curl ca-certificates, or install Go 1.27 in /usr/local/go")
	b.fails(t, "chmod o+w /root/source; "+install, "run chmod -R o-w")
	b.run(t, `test ! -e /usr/local/bin/holdmail; test -z "$(ls /root/.cache/holdmail)"`)
}

func TestAnUpgradeSaysThatTheRelayRefusesTheInternetAndGoesOn(t *testing.T) {
	for name, way := range map[string]struct{ first, again string }{
		"script":  {unpack + "sh install.sh", "cd /root/holdmail; " + newer + "sh install.sh"},
		"package": {installPackage, installPackage},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := boot(t, "bookworm")
			b.run(t, way.first)
			b.run(t, "printf 'HOLDMAIL_ONION_NAME=p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion\\nHOLDMAIL_TRUSTED_PROXIES=127.0.0.1\\n' >>"+settingsFile)
			for _, want := range []int{1, 0} {
				if out := b.run(t, way.again); strings.Count(out, "warning: the relay refuses mail from the Internet") != want {
					t.Errorf("the upgrade printed:\n%s\nwant %d warnings", out, want)
				}
				b.run(t, "holdmail selftest; holdmail doctor relay --dismiss || true")
			}
		})
	}
}

func TestAnUpgradeLeavesARetiredRelayOff(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	const (
		retire  = "systemctl disable --now holdmail; "
		upgrade = "cd /root/holdmail; " + newer + "sh install.sh; "
		state   = "echo is $(systemctl is-enabled holdmail) $(systemctl is-active holdmail)"
		on, off = "is enabled active", "is disabled inactive"
	)
	// An installation that has ended half way has not retired anything.
	b.says(t, unpack+"rm systemd/holdmail-backup.timer; sh install.sh || "+state, off)
	b.says(t, unpack+"sh install.sh; "+state, on)
	b.says(t, "systemctl stop holdmail; "+upgrade+state, on)
	b.says(t, "systemctl disable holdmail; "+upgrade+state, on)
	b.says(t, retire+upgrade+"cmp holdmail /usr/local/bin/holdmail; "+state, off, "backup: ", "sudo systemctl enable --now holdmail")
	b.says(t, "cd /root/holdmail; echo exit 1 >copy-database; "+newer+"sh install.sh || "+state, off)
	b.says(t, "cd /root/holdmail; sh install.sh --uninstall; sh install.sh; "+state, on)

	b.says(t, retire+"sh /root/holdmail/install.sh --uninstall; "+installPackage+"; "+state, on)
	b.says(t, retire+`cd /root; dpkg-deb -R $DIST/holdmail_amd64.deb files; sed -i 's/^Version:.*/Version: 9000/' files/DEBIAN/control
dpkg-deb -Znone -b files new.deb; dpkg -i --force-confold new.deb; `+state, off, "backup: ")
}
