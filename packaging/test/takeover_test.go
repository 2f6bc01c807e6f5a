//go:build box && long

package test

import (
	"strings"
	"testing"
)

const (
	// inAnnsRelease begins a script of ann, who has the release in her home and may use sudo.
	inAnnsRelease = "cd holdmail; PATH=$HOME/.local/bin:$PATH; "
	// annsRelayIsAlone succeeds if ann's relay runs and is enabled, and the machine has none.
	annsRelayIsAlone = `systemctl --user is-active holdmail; systemctl --user is-enabled holdmail; holdmail status | grep -q 4300
test ! -L ~/.local/bin/holdmail; test ! -e /usr/local/bin/holdmail; test ! -e /etc/holdmail; test ! -e /etc/systemd/system/holdmail.service`
)

// installForAnn gives ann a closed relay on port 4300, with a message.
func installForAnn(t *testing.T, b box) {
	t.Helper()
	b.run(t, "useradd --create-home ann; echo ann ALL=NOPASSWD:ALL >/etc/sudoers.d/ann; loginctl enable-linger ann")
	b.runAs(t, "ann", unpackHere+`sh install.sh; PATH=$HOME/.local/bin:$PATH
holdmail identity new --relay http://localhost:4300; holdmail identity show >~/family
printf 'ARCHON_DIDCOMM_PORT=4300\nHOLDMAIL_MAILBOXES=~/family\nLD_PRELOAD=/home/ann/none.so\n' >>~/.config/holdmail/holdmail.env
systemctl --user restart holdmail; echo kept >~/.local/state/holdmail/note
holdmail send "$(holdmail identity show)" "Hello, me"`)
}

// annSees runs a script as ann, and looks for texts in its output.
func annSees(t *testing.T, b box, script string, want ...string) string {
	t.Helper()
	out := b.runAs(t, "ann", inAnnsRelease+script)
	for _, text := range want {
		if !strings.Contains(out, text) {
			t.Errorf("%s: %s does not print %q:\n%s", b.release, script, text, out)
		}
	}
	return out
}

func TestSudoTakesOverTheRelayOfAUser(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		installForAnn(t, b)
		for _, command := range []string{"tor --write", "setup --backups /mnt", "setup --data /mnt/mail", "backup --nightly"} {
			annSees(t, b, "! holdmail "+command, "sudo sh install.sh")
			annSees(t, b, "! sudo ~/.local/bin/holdmail "+command, "sudo sh install.sh")
		}
		annSees(t, b, "mv ~/.config/systemd/user/default.target.wants ~/wants; holdmail doctor || true; mv ~/wants ~/.config/systemd/user/default.target.wants",
			"will not start at boot, because its service is disabled")
		failTakeovers(t, b)

		t.Log(annSees(t, b, "sudo sh install.sh", "PASS\n", ":4300\n", "not taken over: the setting LD_PRELOAD", "sudo holdmail setup\n"))
		b.run(t, `cd /var/lib/holdmail; cmp owners /home/ann/family; grep kept note; test -s /home/ann/.local/state/holdmail/holdmail.db
grep HOLDMAIL_MAILBOXES=/var/lib/holdmail/owners `+settingsFile+`; test -z "$(grep LD_PRELOAD `+settingsFile+`)"`)
		annSees(t, b, "! sh install.sh", "upgrade it with sudo sh install.sh")
		out := annSees(t, b, "sudo holdmail config set HOLDMAIL_PUBLIC_URL=http://localhost:4300 >/dev/null; "+newer+"sudo sh install.sh", "set up backups, alerts:")
		if strings.Count(out, "\n") > 8 || strings.Contains(out, "second relay") {
			t.Errorf("the upgrade prints more than a few lines, or names the old copy:\n%s", out)
		}
		t.Log(out)
		b.run(t, "systemctl restart user@$(id -u ann)")
		out = annSees(t, b, `test "$(systemctl --user is-active holdmail)" = inactive; cmp holdmail ~/.local/bin/holdmail
holdmail status; holdmail doctor || true; sudo holdmail doctor || true; holdmail read`, "Hello, me", "ok    the relay is closed")
		if strings.Count(out, "WRONG") != strings.Count(out, "WRONG the clock") || strings.Contains(out, "at boot") {
			t.Errorf("doctor finds a problem after the takeover:\n%s", out)
		}

		annSees(t, b, "sudo sh install.sh --uninstall; holdmail version; sh install.sh; systemctl --user stop holdmail", ":4300\n")
		annSees(t, b, "sudo sh install.sh", "ann has a second relay")
	})
}

// failTakeovers checks that ann keeps her relay, and the machine its files, if a takeover is refused or fails.
func failTakeovers(t *testing.T, b box) {
	t.Helper()
	const dropIns = "/etc/systemd/system/holdmail.service.d"
	for _, tt := range []struct{ name, prepare, want, repair string }{
		{"a service that does not start", `mkdir ` + dropIns + `; printf '[Service]\nExecStartPre=false\n' >` + dropIns + "/fail.conf",
			"does not start", "rm -r " + dropIns},
		{"a full disk", "mount -t tmpfs -o size=2m small /mnt; cp -a /var/lib/systemd /mnt; cat /dev/zero >/mnt/full 2>&1 || true; mount --bind /mnt /var/lib; umount /mnt",
			"no space left on device", "umount /var/lib"},
		{"a link to a file of root", "ln -s /etc/shadow /home/ann/.local/state/holdmail/link",
			"permission denied", "rm /home/ann/.local/state/holdmail/link"},
		{"settings in the unit", `cd /home/ann/.config/systemd/user; mkdir -p holdmail.service.d; printf '[Service]\nEnvironment=HOLDMAIL_LOG_LEVEL=warn\n' >holdmail.service.d/own.conf`,
			"own.conf has settings", "rm /home/ann/.config/systemd/user/holdmail.service.d/own.conf"},
	} {
		before := b.run(t, tt.prepare+"; "+files+" | grep -v ^/var/lib/sudo")
		annSees(t, b, "if sudo sh install.sh; then exit 1; fi; "+annsRelayIsAlone, tt.want)
		if after := b.run(t, files+" | grep -v ^/var/lib/sudo"); after != before {
			t.Errorf("%s: %s: the files differ: %q", b.release, tt.name, differingLines(before, after))
		}
		b.run(t, tt.repair)
	}
}

// differingLines returns the lines that only one of two texts has.
func differingLines(a, b string) (lines []string) {
	count := map[string]int{}
	for line := range strings.Lines(a + b) {
		count[line]++
	}
	for line, n := range count {
		if n == 1 {
			lines = append(lines, line)
		}
	}
	return lines
}

// The machine has an empty relay, as after an installation by root itself. A first takeover is killed while it copies.
func TestATakeoverNeedsNoSessionAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	installForAnn(t, b)
	b.run(t, "loginctl disable-linger ann")
	annSees(t, b, "holdmail doctor || true", "runs only while ann is logged in")
	b.run(t, "systemctl stop user@$(id -u ann)")
	if out := install(t, b); !strings.Contains(out, "/home/ann has a second relay") {
		t.Errorf("root's installation does not name the relay of ann:\n%s", out)
	}
	const takeOver = "SUDO_USER=ann sh /root/holdmail/install.sh"
	// The takeover calls sync with an argument once the copy is complete.
	b.write(t, "root/tools/sync", "#!/bin/sh\n[ $# -eq 0 ] || kill -$SIGNAL $PPID\n")
	const withSignal = "chmod +x /root/tools/sync; PATH=/root/tools:$PATH SIGNAL="
	b.fails(t, withSignal+"TERM "+takeOver, "everything is as before")
	b.run(t, selftest)
	b.fails(t, withSignal+"KILL "+takeOver, "run this command again")
	b.fails(t, "systemctl start holdmail", "ssert")
	t.Log(b.run(t, takeOver+"; cd /var/lib; ls; test \"$(ls -d holdmail* | xargs)\" = 'holdmail holdmail-records'"))
	annSees(t, b, `test "$(systemctl --user is-active holdmail)" = inactive; holdmail read`, "Hello, me")
}
