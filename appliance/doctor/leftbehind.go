package doctor

import (
	"time"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/status"
)

// leftBehind reports the stores that a change of the settings has led the relay away from, or that others have replaced.
func (f *findings) leftBehind(all []status.LeftBehind) {
	for _, l := range all {
		subject := "mail in "
		if l.Problem != "" { // to dismiss this must not hide mail that is found later
			subject = "no access to "
		}
		if l.Replaced { // one place may have had several stores
			subject = l.Since.UTC().Format(time.RFC3339Nano) + " "
		}
		f.wrong(kinds.LeftBehind, l.Remedy+". If you do not need that mail, run sudo holdmail doctor --dismiss", "%s", l.Summary()).about(subject + l.Store).lastAt(l.Since)
	}
}

// lostStore reports a new store in the place of the one that the relay had.
func (f *findings) lostStore(s status.Store) {
	if s.Lost == nil {
		return
	}
	place := s.File
	do := "if its disk is missing, stop the relay and mount the disk; otherwise restore the last backup with sudo holdmail restore"
	if s.Server != "" {
		place = s.Server
		do = "make Redis keep its data, as docs/redis.md says, and restore its last backup"
	}
	f.wrong(kinds.StoreLost, do+". Have the owners ask their senders to send again what is missing"+thenDismiss,
		"the store in %s is a new one since %s: the mail, webhook deliveries and policies of the one before are lost", place, s.Lost.Local().Format(minute)).lastAt(*s.Lost)
}
