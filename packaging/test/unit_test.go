//go:build box && long

package test

import (
	"testing"
)

// tries succeeds once systemd has restarted the relay more often than its default limit allows.
const tries = `test "$(systemctl show --value -p NRestarts holdmail)" -ge 5`

func TestTheRelayMayBeRestartedOften(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.run(t, "for i in 1 2 3 4 5 6 7 8; do systemctl restart holdmail; done; "+selftest)
	})
}

func TestACorrectedSettingStartsTheRelayAtOnce(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.write(t, "etc/holdmail/holdmail.env", "ARCHON_DIDCOMM_PORT=no\n")
		for range 8 {
			b.fails(t, "systemctl restart holdmail", "exited with error code")
		}
		state := b.run(t, "systemctl show -p ActiveState -p ExecMainStatus -p NRestarts holdmail")
		if want := "NRestarts=0\nExecMainStatus=78\nActiveState=failed\n"; state != want {
			t.Errorf("after a wrong setting the service is %q, want %q", state, want)
		}
		b.await(t, recovery, `journalctl --unit holdmail | grep -F 'ARCHON_DIDCOMM_PORT (--port) is "no"'`)
		b.write(t, "etc/holdmail/holdmail.env", "ARCHON_DIDCOMM_PORT=4236\n")
		b.run(t, "systemctl start holdmail; "+selftest)
	})
}

func TestTheRelayWaitsForAPortThatIsInUseForAMinute(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.run(t, "systemctl stop holdmail")
		b.run(t, "systemd-run --unit other systemd-socket-activate -l 4236 cat")
		b.await(t, recovery, "ss -lnt | grep -q :4236")
		b.fails(t, "systemctl start holdmail", "exited with error code")
		b.run(t, "sleep 60; systemctl stop other")
		b.await(t, recovery, selftest)
	})
}

func TestTheRelayWaitsForItsAddress(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.write(t, "etc/holdmail/holdmail.env", "ARCHON_BIND_ADDRESS=192.0.2.7\n")
		b.fails(t, "systemctl restart holdmail", "exited with error code")
		b.await(t, recovery, tries)
		b.run(t, "ip address add 192.0.2.7/32 dev lo")
		b.await(t, recovery, selftest+" http://192.0.2.7:4236")
	})
}

func TestTheRelaySurvivesAFullDisk(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.run(t, "systemctl stop holdmail; rm -r /var/lib/holdmail/*")
		b.run(t, "mount -t tmpfs -o size=200m disk /var/lib/holdmail")
		const fill = "cat /dev/zero >/var/lib/holdmail/zeros 2>&1 || true; "

		// A new relay cannot make its database.
		b.fails(t, fill+"systemctl start holdmail", "exited with error code")
		b.await(t, recovery, tries)
		b.run(t, "rm /var/lib/holdmail/zeros")
		b.await(t, recovery, selftest)

		// A relay that has one starts on a full disk.
		b.run(t, fill+"systemctl restart holdmail; rm /var/lib/holdmail/zeros; "+selftest)
	})
}
