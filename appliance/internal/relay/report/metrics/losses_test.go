package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestFormatHasTheLosses(t *testing.T) {
	got := string(format(status.Snapshot{Losses: someLosses()}))
	for _, want := range []string{
		`holdmail_losses_complete 1`,
		"# TYPE holdmail_expired_total counter\n" + `holdmail_expired_total{of="mail"} 3`,
		`holdmail_expired_total{of="openpayload"} 0`,
		`holdmail_last_expired_time_seconds{of="mail"} 1700000000`,
		`holdmail_refused_for_room_total{of="webhooks"} 5`,
		`holdmail_last_refused_for_room_time_seconds{of="webhooks"} 1700000001`,
		`holdmail_expired_after_fetch_total{of="mail"} 7`,
		`holdmail_expiring{of="mail"} 0`,
		`holdmail_expiring{of="webhooks"} 2`,
		`holdmail_expiring_first_seconds{of="webhooks"} 600`,
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("the text does not contain %s", want)
		}
	}
	if strings.Contains(got, `holdmail_last_expired_time_seconds{of="webhooks"}`) {
		t.Errorf("the text has a time for what never happened:\n%s", got)
	}
}

func TestUnreadLossesAreNotZero(t *testing.T) {
	got := string(format(status.Snapshot{Losses: &status.AllLosses{Problem: "down"}}))
	if !strings.Contains(got, "holdmail_losses_complete 0\n") || strings.Contains(got, "holdmail_expired_total{") {
		t.Errorf("want incomplete losses without a counter, got:\n%s", got)
	}
}

func someLosses() *status.AllLosses {
	return &status.AllLosses{
		Mail:             status.Losses{Expired: status.Loss{Count: 3, Last: time.Unix(1_700_000_000, 0)}, Left: status.Loss{Count: 7}},
		Webhooks:         status.Losses{Refused: status.Loss{Count: 5, Last: time.Unix(1_700_000_001, 0)}},
		ExpiringWebhooks: status.Expiring{Count: 2, SecondsLeft: 600},
	}
}
