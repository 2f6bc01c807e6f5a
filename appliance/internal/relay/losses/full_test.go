package losses

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestAfterARestartAnUnlistedMailboxMayBeFullWhileTheStoreHasItsMail(t *testing.T) {
	w := newWorld(t, 20)
	before, after := w.clock.Now().Add(-time.Minute), w.clock.Now().Add(time.Minute)
	full := status.Store{Messages: 20, Oldest: &before}
	want := func(when string, store status.Store, count int64) {
		t.Helper()
		if got := w.MaybeFull(t.Context(), store).Count; got != count {
			t.Errorf("%s: got %d refusals, want %d", when, got, count)
		}
	}
	want("without a refusal", full, 0)
	w.MailRefused(ann)
	w.MailRefused(stranger)
	want("while the mailbox is watched", full, 0)
	w.restart()
	want("after a restart", full, 1)
	want("with an empty store", status.Store{}, 0)
	want("with little mail", status.Store{Messages: 3, Oldest: &before}, 0)
	want("with only newer mail", status.Store{Messages: 20, Oldest: &after}, 0)
	w.Caps.RecipientMessages = 40
	want("with a higher cap", full, 0)
}
