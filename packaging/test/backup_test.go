//go:build box && long

package test

import "testing"

func TestTheTimerKeepsTheLastSevenBackups(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		install(t, b)
		b.run(t, "systemctl enable --now holdmail-backup.timer; systemctl is-active holdmail-backup.timer")
		const backup = "systemctl reset-failed holdmail-backup; systemctl start holdmail-backup; " // more often than systemd allows
		b.run(t, "for i in 1 2 3 4 5 6 7 8; do "+backup+"done; holdmail status | grep 'last backup  20'")
		const (
			list = "ls /var/lib/holdmail-backups"
			want = "holdmail-0002.db\nholdmail-0003.db\nholdmail-0004.db\nholdmail-0005.db\nholdmail-0006.db\nholdmail-0007.db\nholdmail-0008.db\n"
		)
		if got := b.run(t, list); got != want {
			t.Errorf("%s: after eight backups there are\n%s", b.release, got)
		}
		// A relay that is stopped has backups as well, and takes one back.
		b.run(t, "systemctl stop holdmail; "+backup+"holdmail restore /var/lib/holdmail-backups/holdmail-0009.db")
		b.run(t, "systemctl start holdmail; "+selftest+"; "+backup+list+" | grep 0010")
		doctorFollowsTheTimer(t, b)
	})
}

// doctorFollowsTheTimer needs a relay with a timer that is on, and whose last backup has succeeded.
func doctorFollowsTheTimer(t *testing.T, b box) {
	t.Helper()
	const (
		doctor   = "; holdmail doctor relay"
		well     = "; " + backupsAreWell
		override = "etc/systemd/system/holdmail-backup.service.d/override.conf"
		run      = again + "systemctl daemon-reload; systemctl start holdmail-backup || true"
	)
	b.fails(t, "systemctl stop holdmail-backup.timer"+doctor, "their timer is off (stopped)")
	b.says(t, "holdmail status", "the timer is stopped")
	b.fails(t, "systemctl disable holdmail-backup.timer"+doctor, "their timer is off (disabled)")
	b.run(t, "systemctl enable --now holdmail-backup.timer"+well)

	// The backup waits for a relay that is paused, and is interrupted.
	b.run(t, again+`systemctl kill -s STOP holdmail; systemctl start --no-block holdmail-backup; sleep 1
systemctl stop --no-block holdmail-backup; sleep 1; systemctl kill -s CONT holdmail; systemctl stop holdmail-backup`+well)

	// The results do not depend on the first data folder, and a backup by hand hides no failure.
	b.run(t, again+"holdmail setup --data /srv/mail; rm -r /var/lib/holdmail")
	b.write(t, override, "[Service]\nExecStart=\nExecStart=holdmail backup --keep 7 /mnt/missing\n")
	b.fails(t, run+"; holdmail backup --keep 7 /root"+doctor, "the last nightly backup has failed: --keep needs a folder")
	b.write(t, override, "[Service]\nExecStart=\nExecStart=/missing/holdmail backup\n")
	b.fails(t, run+doctor, "names a program that does not exist")
	b.run(t, "rm /"+override+"; "+run+well)

	// These are the commands of docs/backup.md.
	b.run(t, `systemctl disable --now holdmail-backup.timer; systemctl clean --what=state holdmail-backup.timer
systemctl revert holdmail-backup`+well)
}
