//go:build box

package test

import (
	"strings"
	"testing"
	"time"
)

// unpack unpacks the release in /root/holdmail.
const unpack = "tar -xzf $DIST/holdmail-linux-amd64.tar.gz -C /root; cd /root/holdmail; "

// newer changes the unpacked binary to one that differs and works.
const newer = "echo >>holdmail; "

// install installs the relay as a service, with the binary of the release, and starts it.
func install(t *testing.T, b box) string {
	t.Helper()
	return b.run(t, unpack+"sh install.sh")
}

// files prints all files of the box that an installation may change.
const files = "find /etc /usr /opt /root /home /var/lib /mnt -path /var/lib/systemd -prune -o ! -name '.*lock' ! -name '*-' -print | sort"

// serve serves the release in the box, as the project's site does.
func serve(t *testing.T, b box) {
	t.Helper()
	b.run(t, "systemd-run --quiet /bin/busybox httpd -f -p 127.0.0.1:80 -h $DIST")
	b.await(t, recovery, "curl -fs -o /dev/null $HOLDMAIL_RELEASES/SHA256SUMS")
}

// deposit makes an identity, and deposits an envelope for it.
func deposit(t *testing.T, b box) {
	t.Helper()
	b.run(t, `export HOME=/root; holdmail identity new
kid=$(holdmail identity show --kid)
echo '{"protected":"e30","ciphertext":"c2VhbGVk","recipients":[{"header":{"kid":"'$kid'"}}]}' | holdmail deposit`)
}

// fetch fetches the envelope of deposit.
func fetch(t *testing.T, b box, relay string) {
	t.Helper()
	if out := b.run(t, "export HOME=/root; holdmail fetch "+relay); !strings.Contains(out, "c2VhbGVk") {
		t.Errorf("fetched %q, want the deposited envelope", out)
	}
}

func TestOneCommandInstallsTheRelease(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		serve(t, b)
		start := time.Now()
		out := b.run(t, "curl -fsSL $HOLDMAIL_RELEASES/install.sh | sh")
		t.Logf("%s: installed in %v", b.release, time.Since(start).Round(100*time.Millisecond))
		for _, want := range []string{
			"PASS\n", "address:   http://127.0.0.1:4236\n", "settings:  /etc/holdmail/holdmail.env\n",
			"set up an address for others, backups, alerts:  sudo holdmail setup\n", "/usr/local/bin/holdmail identity new --relay http://127.0.0.1:4236\n",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("the installer does not print %q:\n%s", want, out)
			}
		}
		b.fails(t, "env -u HOLDMAIL_RELEASES sh <$DIST/install.sh", "nothing to install") // it was built without an address
		if warnings := b.run(t, "systemd-analyze verify holdmail.service 2>&1; journalctl --quiet --grep 'Unknown [k]ey' || true"); warnings != "" {
			t.Errorf("%s warns about the unit:\n%s", b.release, warnings)
		}
	})
}

func TestAnUpgradeKeepsMailAndSettings(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		deposit(t, b)
		b.run(t, "echo ARCHON_DIDCOMM_PORT=4300 >>/etc/holdmail/holdmail.env; systemctl restart holdmail")
		settings := b.run(t, "cat /etc/holdmail/holdmail.env")

		out := b.run(t, "cd /root/holdmail; "+newer+"sh install.sh")
		for _, want := range []string{"messages: 1 (", "backup: /var/lib/holdmail/holdmail.db.backup\n", "address:   http://127.0.0.1:4300\n"} {
			if !strings.Contains(out, want) {
				t.Errorf("the upgrade does not print %q:\n%s", want, out)
			}
		}
		b.run(t, "cmp /usr/local/bin/holdmail /root/holdmail/holdmail; test -s /var/lib/holdmail/holdmail.db.backup")
		if now := b.run(t, "cat /etc/holdmail/holdmail.env"); now != settings {
			t.Errorf("the upgrade changed the settings to\n%s", now)
		}
		fetch(t, b, "http://127.0.0.1:4300")
		b.run(t, holdsTheData)
	})
}

// holdsTheData tests that a backup tool finds the mail in the folder that config get names, and that others do not.
const holdsTheData = `test "$(holdmail config get HOLDMAIL_DATA)" = /var/lib/holdmail; test -n "$(find /var/lib/holdmail -name holdmail.db)"
test "$(stat -c %U.%a /var/lib/holdmail /var/lib/holdmail-records | uniq)" = holdmail.700; test "$(stat -c %U /var/lib/holdmail/holdmail.db)" = holdmail`

func TestTheDebianPackage(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		before := b.run(t, files)
		b.run(t, "dpkg -i $DIST/holdmail_amd64.deb; holdmail selftest; systemctl is-enabled holdmail")
		if warnings := b.run(t, "systemd-analyze verify holdmail.service 2>&1"); warnings != "" {
			t.Errorf("%s warns about the unit:\n%s", b.release, warnings)
		}
		b.fails(t, "sh $DIST/install.sh", "use apt")
		deposit(t, b)
		b.run(t, "echo ARCHON_DIDCOMM_PORT=4300 >>/etc/holdmail/holdmail.env; dpkg -i $DIST/holdmail_amd64.deb")
		fetch(t, b, "http://127.0.0.1:4300")
		b.run(t, "dpkg --remove holdmail; grep -q 4300 /etc/holdmail/holdmail.env; test -s /var/lib/holdmail/holdmail.db; ! systemctl is-active holdmail")
		b.run(t, "dpkg --purge holdmail; rm -r /root/.config")
		if after := b.run(t, files); after != before {
			t.Errorf("files before the installation:\n%s\nafter the removal:\n%s", before, after)
		}
	})
}

// recovery is how long the relay may take to start after the problem is over. Two tries are
// at most a minute apart, and the rest is for a busy machine.
const recovery = 3 * time.Minute

// selftest tests that the relay accepts mail.
const selftest = "/usr/local/bin/holdmail selftest"

func TestAKilledRelayStartsAgain(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		for _, signal := range []string{"KILL", "TERM", "SEGV"} {
			before := strings.TrimSpace(b.run(t, "systemctl show --value -p MainPID holdmail"))
			b.run(t, "kill -s "+signal+" "+before)
			b.await(t, recovery, "test ! -e /proc/"+before+"; "+selftest)
		}
	})
}
