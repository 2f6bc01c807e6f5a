package relaydoctor

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

func (f *findings) space(s status.Store, how status.Installation) {
	before := len(f.Findings)
	const raise = "raise ARCHON_DIDCOMM_MAX_TOTAL_BYTES if the disk has space, or keep mail for fewer people: see HOLDMAIL_MAILBOXES"
	const raiseCount = "raise HOLDMAIL_MAX_MESSAGES, or keep mail for fewer people: see HOLDMAIL_MAILBOXES"
	// One cause shows in several figures, so only the most specific is reported.
	switch {
	case s.Redis != nil && s.Redis.Shortfall:
		f.Wrong(problemkind.StoreFails, ShortfallAdvice, "new mail is refused: %s", s.Problem)
	case s.Failing && s.Server != "":
		f.Wrong(problemkind.StoreFails, "check that the Redis server runs and is configured as docs/redis.md says", "new mail is refused: %s", s.Problem)
	case s.Failing:
		f.Wrong(problemkind.StoreFails, "check that its disk is connected and mounted, and look for errors in the output of sudo dmesg; run holdmail backup before you restart the relay or replace the disk",
			"new mail is refused, because %s cannot be written: %s", cmp.Or(s.File, "the store"), s.Problem)
	case s.Disk != nil && (s.Disk.FreeBytes <= s.Disk.FloorBytes || s.Full == problemkind.FullByDisk):
		when := ""
		if s.Problem == "" {
			when = " once the free space in that file is used up"
		}
		f.Wrong(problemkind.DiskFull, "delete files that you do not need, or move the mail to a larger disk with "+how.SetUp("setup --data FOLDER, which sets HOLDMAIL_DATA"),
			"the disk with %s is full, so new mail is refused%s", s.File, when)
	case s.Full == problemkind.FullByMemory:
		f.Wrong(problemkind.StoreFull, "raise maxmemory of the Redis server, or have the owners fetch and remove their mail, which still works", "new mail is refused: %s", s.Problem)
	case s.Full == problemkind.FullByLimit && isFullerByCount(s):
		f.Wrong(problemkind.StoreFull, raiseCount, "new mail is refused: %s", s.Problem)
	case s.Full != "":
		f.Wrong(problemkind.StoreFull, raise+"; the log of the relay says more", "new mail is refused: %s", s.Problem)
	case doctor.IsNearlyFull(s.Bytes, s.MaxBytes):
		f.Wrong(problemkind.BytesNearlyFull, raise, "mail takes %d%% of its limit; at 100%% the relay refuses new mail", percent(s.Bytes, s.MaxBytes))
	case doctor.IsNearlyFull(s.Messages, s.MaxMessages):
		f.Wrong(problemkind.CountNearlyFull, raiseCount, "the number of envelopes is at %d%% of its limit; at 100%% the relay refuses new mail", percent(s.Messages, s.MaxMessages))
	}
	if s.Damaged > 0 {
		f.Wrong(problemkind.Damaged, "check the disk, and see docs/backup.md: holdmail salvage copies what can be read",
			"some of the mail is damaged, and is not delivered; the log of the relay names it").Counting(int64(s.Damaged))
	}
	if s.Policies.Ignored > 0 {
		f.Wrong(problemkind.PoliciesDamaged, "have each owner run holdmail policy show, and set the policy again if it is damaged",
			"%d delivery policies are damaged and ignored, so their mail stays here", s.Policies.Ignored).Counting(int64(s.Policies.Ignored))
	}
	if s.LastFailure != nil && !s.Failing {
		f.Wrong(problemkind.WritesFailed, "look for disk errors in the output of sudo dmesg, make a backup with holdmail backup, and replace the disk",
			"writing to %s has failed %d times since the start", s.File, s.WriteFailures).Counting(int64(s.WriteFailures)).LastAt(*s.LastFailure)
	}
	if s.File == "" && s.Server == "" {
		f.Wrong(problemkind.InMemory, "set ARCHON_DIDCOMM_DB to bolt", "mail is kept in memory only, and lost when the relay stops")
	}
	if len(f.Findings) == before {
		f.OK("there is space for new mail")
	}
}

// isFullerByCount reports whether the number of messages is nearer to its limit than their size.
func isFullerByCount(s status.Store) bool {
	return s.MaxMessages > 0 && s.MaxBytes > 0 && percent(s.Messages, s.MaxMessages) > percent(s.Bytes, s.MaxBytes)
}

// percent returns used in percent of max, which must not be 0.
func percent(used, max int64) int64 { return int64(100 * float64(used) / float64(max)) }

// rewrite is a shell script that replaces the database $0 with a copy without copy-on-write. The relay removes a copy that
// is left under that name.
const rewrite = `n=$0.new-1; install -m 600 /dev/null "$n"; chattr +C "$n"; cp -p --reflink=never "$0" "$n"; sync "$n"; mv "$n" "$0"; sync -f "$0"`

func (f *findings) copyOnWrite(s status.Store, how status.Installation) {
	if s.Disk == nil || !s.Disk.CopyOnWrite {
		return
	}
	file := terminal.ShellWord(s.File)
	where := ""
	if how == status.Container {
		file, where = "FILE", " on the host with the path that the file has there"
	}
	// flock refuses while a relay has the file open.
	f.Hint("stop the relay, run this"+where+", and start it again: sudo flock --verbose -n "+file+" sh -ec '"+rewrite+"' "+file,
		"%s is on btrfs with copy-on-write, so mail cannot be removed while that disk is full", s.File)
}

// failover reports what Redis promises unless one of the risks has its URL, and the faults with which it still works.
func (f *findings) failover(s status.Store, risks []durable.Risk) {
	if s.Redis == nil {
		return
	}
	if s.Problem == "" && !slices.ContainsFunc(risks, func(r durable.Risk) bool { return strings.Contains(r.Path, "://") }) {
		f.OK("durability: %s", s.Durability)
	}
	for _, warning := range s.Redis.Warnings {
		fault, remedy, _ := strings.Cut(warning, ": ")
		f.Wrong(problemkind.RedisWarning, remedy, "%s", fault).About(fault)
	}
}

// leftBehind reports the stores that a change of the settings has led the relay away from, or that others have replaced.
func (f *findings) leftBehind(all []status.LeftBehind, how status.Installation) {
	for _, l := range all {
		subject := "mail in "
		if l.Problem != "" { // dismissing this problem must not hide mail that is found later
			subject = "no access to "
		}
		if l.Replaced { // one place may have had several stores
			subject = l.Since.UTC().Format(time.RFC3339Nano) + " "
		}
		f.Wrong(problemkind.LeftBehind, l.Remedy, "%s", l.Summary()).About(subject + l.Store).LastAt(l.Since).
			UntilDismissed(". If you do not need that mail, run " + how.Command("doctor --dismiss"))
	}
}

// lostStore reports a new store in the place of the one that the relay had.
func (f *findings) lostStore(s status.Store, how status.Installation) {
	if s.Lost == nil {
		return
	}
	place := s.File
	do := "if its disk is missing, stop the relay and mount the disk; otherwise restore the last backup with " + how.Command("restore")
	if s.Server != "" {
		place = s.Server
		do = "make Redis keep its data, as docs/redis.md says, and restore its last backup"
	}
	f.Wrong(problemkind.StoreLost, do+". Have the owners ask their senders to send again what is missing"+thenDismiss(how),
		"the store in %s is a new one since %s: the mail, webhook deliveries and policies of the one before are lost", place, s.Lost.Local().Format(doctor.Minute)).LastAt(*s.Lost)
}

// ShortfallAdvice says how to end a shortfall of replicas.
const ShortfallAdvice = "start the replicas, and allow the relay's user +wait. If one is gone for good, send SENTINEL RESET to each Sentinel, " +
	"or lower the number that you have set. HOLDMAIL_REDIS_REPLICAS=off accepts mail that a failover can lose"
