package receiving

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/status"
)

func TestTheRefusalsOfAMailboxHaveOneCause(t *testing.T) {
	r, causes := newReader(t), []string{}
	flags := r.command(t, "").FetchFlags
	flags.Notify = func(n notice.Notice) error {
		causes = append(causes, n.Cause)
		return nil
	}
	a := adviser{account: newAccount(flags, r.Identity, inbox.Inbox(r.mail()))}
	for _, refused := range []status.Loss{{Count: 1, Last: time.Unix(1e9, 0).UTC()}, {Count: 5, Last: time.Unix(1e9+300, 0).UTC()}} {
		a.warnOfNewLosses("https://own.example", status.Losses{Refused: refused}, true)
	}
	if len(causes) != 2 || causes[0] == "" || causes[0] != causes[1] {
		t.Errorf("got the causes %q, want the same one twice", causes)
	}
}
