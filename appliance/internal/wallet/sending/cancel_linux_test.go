package sending

import (
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestACancellationThatCannotBeSavedIsNotReportedAsDone(t *testing.T) {
	u, next := newUploading(t, 1), Draft{Text: "next"}
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, Draft{Text: "hi"}), true)
	wallettest.WantTemporary(t, u.send(t, next), true)
	u.take()
	var once sync.Once
	u.answerWith(func(request) (given answer) {
		once.Do(func() {
			e := u.retrier().entries()[0]
			t.Cleanup(e.box.Stop(e.ID))
			wallettest.WantError(t, os.Remove(e.box.Files(e.ID)[0]+".lock"), "") // its slot then refuses to write
			given = relayOff
		})
		return given
	})

	said := u.read(t)
	wallettest.WantSaid(t, said, "stays in the outbox until the command that cancels it has removed it")
	if strings.Contains(said, "has been cancelled") {
		t.Errorf("read says %q, although the letter still waits", said)
	}
	u.want(t, "tt", next)
}
