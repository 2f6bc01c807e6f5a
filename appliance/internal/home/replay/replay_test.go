package replay

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestOnlyAFailureOrAWaitIsAnError(t *testing.T) {
	for _, tt := range []struct {
		state    journal.State
		fails    bool
		withheld int
	}{
		{journal.Accepted, false, 0}, {journal.Refused, true, 0}, {journal.SetAside, true, 0}, {journal.Waiting, true, 0},
		{journal.Skipped, false, 1}, {journal.Superseded, false, 1}, {journal.Dropped, false, 1},
	} {
		// The result at another target does not count.
		all := At([]journal.Entry{{Targets: []journal.Target{{To: "other", State: journal.Refused}, {To: "chosen", State: tt.state}}}}, "chosen", time.Now())
		if err := Check(all); (err != nil) != tt.fails || Withheld(all) != tt.withheld {
			t.Errorf("%s: got %v and %d withheld; want an error = %v, and %d", tt.state, err, Withheld(all), tt.fails, tt.withheld)
		}
	}
}
