//go:build box && long

package test

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestNoConnectionIsRefusedWhileTheRelayRestarts(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.run(t, `cat >/root/client <<'END'
while true; do curl -sS -o /dev/null http://127.0.0.1:4236/health; done
END
systemd-run --quiet --unit client sh /root/client
for i in 1 2 3 4 5; do systemctl restart holdmail; done`)
		const errors = "journalctl --quiet --output cat --unit client _COMM=curl"
		if out := b.run(t, errors); out != "" {
			t.Errorf("%s: a client got no answer:\n%s", b.release, out)
		}
		// A killed relay cannot finish its requests, but new connections wait.
		b.run(t, "systemctl kill -s KILL holdmail")
		b.await(t, recovery, `test "$(systemctl show --value -p NRestarts holdmail)" = 1; `+selftest)
		if out := b.run(t, "systemctl stop client; "+errors); strings.Contains(out, "Failed to connect") {
			t.Errorf("%s: a client was refused:\n%s", b.release, out)
		}
		// A changed address or port is no reason to fail, and the old port is closed.
		b.run(t, `echo ARCHON_BIND_ADDRESS=127.0.0.1 >>/etc/holdmail/holdmail.env; systemctl restart holdmail; `+selftest)
		b.run(t, `echo ARCHON_DIDCOMM_PORT=4300 >>/etc/holdmail/holdmail.env; systemctl restart holdmail
`+selftest+` http://127.0.0.1:4300; test -z "$(ss -lnt | grep :4236)"; systemctl stop holdmail`)
		b.await(t, recovery, "! ss -lnt | grep :4300") // systemd closes the sockets that it keeps a moment after the stop
	})
}

func TestSystemctlStatusSaysHowTheRelayIs(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	install(t, b)
	deposit(t, b)
	b.await(t, recovery, "systemctl status holdmail | grep 'Status: \"[0-9]* bytes of 256 MiB, 1 of 500000 envelopes\"'")
	b.run(t, "echo ARCHON_BIND_ADDRESS=192.0.2.7 >>/etc/holdmail/holdmail.env")
	b.fails(t, "systemctl restart holdmail", "")
	// systemd forgets the status during each try.
	b.await(t, recovery, "systemctl status holdmail | grep 'Status: \"listening on 192.0.2.7:4236: .*cannot assign requested address\"'")
	b.await(t, recovery, "holdmail doctor | grep 'WRONG the service cannot start: listening on 192.0.2.7:4236: '")
	b.run(t, "echo ARCHON_DIDCOMM_PORT=no >>/etc/holdmail/holdmail.env")
	b.fails(t, "systemctl restart holdmail", "")
	b.run(t, "systemctl status holdmail | grep 'Status: \".*ARCHON_DIDCOMM_PORT'")
}

// watched makes the watchdog act soon.
const watched = "[Service]\nWatchdogSec=15\nTimeoutAbortSec=1\n"

func TestTheWatchdogRestartsARelayThatHangs(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm")
	b.write(t, "etc/systemd/system/holdmail.service.d/watched.conf", watched)
	install(t, b)
	b.run(t, "systemctl kill -s STOP holdmail")
	b.await(t, recovery, `systemctl show -p NRestarts holdmail | grep -v =0; `+selftest)
	b.await(t, recovery, "journalctl --unit holdmail | grep 'Watchdog timeout'")
}

// The relay goes on with reading after a failed sync. Only a restart shows what is on the disk.
func TestARelayRestartsAfterAFailedSync(t *testing.T) {
	t.Parallel()
	b := boot(t, "bookworm", "strace")
	b.write(t, "etc/systemd/system/holdmail.service.d/watched.conf", watched)
	install(t, b)
	deposit(t, b)
	b.run(t, `systemd-run --quiet --unit disk strace --quiet=all --output /root/calls --follow-forks --trace fdatasync \
	--inject fdatasync:error=EIO:syscall=getpid --attach "$(systemctl show --value -p MainPID holdmail)"`)
	b.await(t, recovery, "! "+selftest)
	b.await(t, recovery, "systemctl show -p NRestarts holdmail | grep -v =0; "+selftest)
	fetch(t, b, "")
	if log := b.run(t, "journalctl --unit holdmail"); strings.Contains(log, "Watchdog timeout") {
		t.Errorf("the relay did not stop in order:\n%s", log)
	}
}

func TestTheServiceHasFewRightsAndLittleMemory(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		out := b.run(t, "systemd-analyze security --no-pager holdmail")
		found := regexp.MustCompile(`Overall exposure level for holdmail.service: ([0-9.]+)`).FindStringSubmatch(out)
		if found == nil {
			t.Fatalf("systemd-analyze prints\n%s", out)
		}
		if level, err := strconv.ParseFloat(found[1], 64); err != nil || level > 1.4 {
			t.Errorf("%s: exposure level %s, want at most 1.4:\n%s", b.release, found[1], out)
		}
		// Without a memory control group, this is the only limit that the kernel enforces.
		b.run(t, `grep "Max data size *536870912" "/proc/$(systemctl show --value -p MainPID holdmail)/limits"`)
		// The ages of messages depend on this file.
		b.run(t, `relay=$(systemctl show --value -p MainPID holdmail)
nsenter --target "$relay" --mount setpriv --reuid "$(stat -c %u "/proc/$relay")" --clear-groups cat /proc/sys/kernel/random/boot_id`)
	})
}

// The drop-ins are those of docs/https.md and docs/status.md.
func TestADropInGivesTheServiceMoreRights(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	install(t, b)
	b.run(t, "useradd --create-home --groups adm ann; echo HOLDMAIL_CONTROL_GROUP=adm >>/etc/holdmail/holdmail.env; echo ARCHON_DIDCOMM_PORT=443 >>/etc/holdmail/holdmail.env")
	b.write(t, "etc/systemd/system/holdmail.service.d/rights.conf", `[Service]
SupplementaryGroups=adm
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
PrivateUsers=no
`)
	b.run(t, "systemctl daemon-reload; systemctl restart holdmail; "+selftest+" http://127.0.0.1:443")
	b.runAs(t, "ann", "/usr/local/bin/holdmail status")
}

func TestTheUserBehindSudoSeesTheStatusAndNoMail(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		b.run(t, "useradd --create-home ann; useradd --create-home eve; "+unpack+"SUDO_USER=ann sh install.sh; systemctl restart holdmail")
		b.runAs(t, "ann", "holdmail status")
		b.fails(t, "runuser -u ann holdmail backup /home/ann/mail.db", "only root and the user of the relay")
		b.fails(t, "SUDO_USER=eve sh /root/holdmail/install.sh; runuser -u eve holdmail status", "belongs to another user")
	})
}

// The relay makes some system calls only for these rare jobs.
func TestTheUnitAllowsRecoveryCompactionAndBackup(t *testing.T) {
	t.Parallel()
	for _, release := range releases() {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			// The mail is on a real disk. The box's own file system is an overlay.
			disk, err := os.MkdirTemp("/var/tmp", "holdmail-")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { os.RemoveAll(disk) })
			b := bootWith(t, release, []string{disk + ":/var/lib/holdmail"}, []string{"strace"})
			b.run(t, "mount -o remount,bind,rw /var/lib/holdmail")
			install(t, b)
			deposit(t, b)
			const logged = "journalctl --unit holdmail | grep "

			// By default, strace replaces the call with an invalid one. If strace ends at that moment, the relay gets the
			// EPERM of the unit's filter.
			b.run(t, `systemd-run --quiet --unit disk strace --quiet=all --output /root/calls --follow-forks --trace fdatasync \
	--inject fdatasync:error=EIO:syscall=getpid --attach "$(systemctl show --value -p MainPID holdmail)"`)
			b.await(t, recovery, `curl -s http://127.0.0.1:4236/api/v1/messages \
	-d '{"protected":"e30","ciphertext":"'$(date +%N)000'","recipients":[{"header":{"kid":"did:cid:bob#1"}}]}' | grep 'failed write'
pkill strace`)
			b.await(t, recovery, logged+"'writing continues'; "+selftest)
			b.run(t, "systemctl show -p NRestarts holdmail | grep -x NRestarts=0")

			// The file is mostly free, as after a flood.
			b.run(t, "systemctl stop holdmail; truncate --size +100M /var/lib/holdmail/holdmail.db; systemctl start holdmail")
			b.await(t, recovery, logged+"'returned the free space in the store'")

			b.run(t, "systemctl start holdmail-backup; holdmail check /var/lib/holdmail-backups/holdmail-0001.db")
			b.run(t, "! "+logged+"'not permitted'")
			fetch(t, b, "")
		})
	}
}
