package relaydoctor

import (
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestADismissalLeavesOnlyWhatStillHolds(t *testing.T) {
	now := time.Now()
	once, open := status.Loss{Count: 1, Last: now}, &status.Access{Open: true}
	refused := status.Losses{Refused: once}
	for _, tt := range []struct {
		name, text string
		s          status.Snapshot
		remedy     string // in the hint that stays; "" if none does
	}{
		{"a full mailbox", "refused", status.Snapshot{Losses: &status.AllLosses{Mail: refused, NoRoom: once, Full: once}}, "have the owner fetch"},
		{"a full mailbox at an open relay", "refused", status.Snapshot{Access: open, Losses: &status.AllLosses{Mail: refused, FullUnlisted: once}}, "have the owner fetch"},
		{"the same after a restart", "may still be full", status.Snapshot{Access: open, Losses: &status.AllLosses{Mail: refused, MaybeFull: once}}, "have the owner fetch"},
		{"a failed nightly backup", "backup has failed", status.Snapshot{BackupResults: []status.BackupResult{{Kind: status.NightlyBackup, Failed: now}}}, "start holdmail-backup"},
		{"another failed backup", "backup has failed", status.Snapshot{BackupResults: []status.BackupResult{{Kind: "whole", Failed: now}}}, ""},
		{"daily backups that were ended", "every day", status.Snapshot{BackupResults: []status.BackupResult{{Kind: "whole", DailySince: now.AddDate(0, 0, -9), Succeeded: now.AddDate(0, 0, -5)}}}, ""},
		{"refused mail", "refused for lack of room", status.Snapshot{Losses: &status.AllLosses{NoRoom: once}}, ""},
		{"refused mail at an open relay", "refused for lack of room", status.Snapshot{Access: open, Losses: &status.AllLosses{Mail: refused}}, ""},
		{"expired junk", "expired", status.Snapshot{Losses: &status.AllLosses{Mail: status.Losses{Expired: once}}}, ""},
		{"failed writes", "has failed 1 times", status.Snapshot{Store: status.Store{WriteFailures: 1, LastFailure: &now}}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.s.Time = now
			check := func() (found []doctor.Finding) {
				for _, f := range Check(tt.s) {
					if strings.Contains(f.Text, tt.text) {
						found = append(found, f)
					}
				}
				return found
			}
			before := check()
			if len(before) != 1 {
				t.Fatalf("before the dismissal: %+v, want one finding", before)
			}
			tt.s.Dismissed = doctor.Dismiss(before)
			switch after := check(); {
			case tt.remedy == "" && len(after) == 0:
			case tt.remedy == "", len(after) != 1, !after[0].Lasting, !strings.Contains(after[0].Hint, tt.remedy), strings.Contains(after[0].Hint, "holdmail doctor"):
				t.Errorf("after the dismissal: %+v, want the remedy %q", after, tt.remedy)
			}
		})
	}
}

func TestDismissingAFullMailboxDismissesItsRefusals(t *testing.T) {
	once := status.Loss{Count: 1, Last: time.Now()}
	check := func(l status.AllLosses) []doctor.Finding {
		var f findings
		f.losses(status.Snapshot{Time: once.Last, Losses: &l})
		return f.Findings
	}
	dismissed := doctor.Dismiss(check(status.AllLosses{Full: once, NoRoom: once}))
	if got := dismissed.Apply(check(status.AllLosses{NoRoom: once})); len(got) != 0 {
		t.Errorf("once there is room: got %+v, want nothing", got)
	}
	if got := dismissed.Apply(check(status.AllLosses{NoRoom: status.Loss{Count: 2, Last: once.Last.Add(time.Second)}})); len(got) != 1 {
		t.Errorf("after another refusal: got %+v, want one problem", got)
	}
}

func TestRefusalsOfAYoungRelayCountSinceItsStart(t *testing.T) {
	for uptime, want := range map[int64]string{3599: "failed since the start because", 3600: "failed in the last hour because"} {
		var f findings
		f.internalErrors(status.Snapshot{UptimeSeconds: uptime, Refusals: []status.Refusal{{Status: 500, Count: 1}}})
		if got := f.Findings[0].Text; !strings.Contains(got, want) {
			t.Errorf("after %d seconds: %q, want %q", uptime, got, want)
		}
	}
}
