package relaycmd

import (
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestStatusTextHasALineForEachLoss(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, tt := range []struct {
		name   string
		losses *status.AllLosses
		want   string
	}{
		{"an older relay", nil, ""},
		{"only mail that was fetched and left", &status.AllLosses{Mail: status.Losses{Left: status.Loss{Count: 4, Last: now}}}, ""},
		{"each kind", &status.AllLosses{
			Mail:             status.Losses{Expired: status.Loss{Count: 3, Last: now.Add(-50 * time.Hour)}},
			Webhooks:         status.Losses{Refused: status.Loss{Count: 5, Last: now.Add(-time.Minute)}},
			OpenPayload:      status.Losses{Expired: status.Loss{Count: 1}},
			ExpiringWebhooks: status.Expiring{Count: 2, SecondsLeft: 5 * 3600},
			Problem:          "the store does not answer",
		}, `expiring     webhooks: 2 not fetched, the first has 5h left
losses       mail: 3 expired unfetched, the last 2d ago
losses       webhooks: 5 refused for lack of room, the last 1m ago
losses       OpenPayload: 1 expired unfetched
losses       the counts are incomplete: the store does not answer
`},
	} {
		before, after, _ := strings.Cut(statusText(status.Snapshot{Time: now}, ""), "clock ")
		want := before + tt.want + "clock " + after
		if got := statusText(status.Snapshot{Time: now, Losses: tt.losses}, ""); got != want {
			t.Errorf("%s: got\n%swant\n%s", tt.name, got, want)
		}
	}
}
