package sending

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

func TestBacklogsTakeOnlyTheWarningsThatLettersWait(t *testing.T) {
	down := &net.OpError{Op: "proxyconnect", Err: errors.New("refused")}
	to := func(name string) entry {
		return entry{Letter: outbox.Letter{ID: strings.Repeat("a", 64), To: did.ID("did:web:" + name), Name: name, Since: time.Now()}, cause: down}
	}
	ben, may := to("Ben"), to("May")
	paused := checkPause(outbox.Letter{Since: time.Now(), NextTry: time.Now().Add(time.Hour)}, time.Now())
	for _, tt := range []struct {
		warning string
		isTaken bool
		cause   string // for Ben
	}{
		{delay{left: queue{ben}, cause: errors.New("full")}.String(), true, "full"},
		{delay{left: queue{ben, ben}, cause: errors.New("busy")}.String(), true, "busy"},
		{delay{left: queue{ben}, cause: paused}.String(), true, ""},
		{outageText([]delay{{left: queue{ben}}, {left: queue{may}}}), true, ""},
		{Retrier{}.interruptionText(ben), false, ""},
	} {
		b := NewBacklogs(wallet.CorrespondentFlags{})
		if isTaken, cause := b.Takes(tt.warning), b.causes["Ben"].text; isTaken != tt.isTaken || cause != tt.cause {
			t.Errorf("%q: got %v with the cause %q, want %v with %q", tt.warning, isTaken, cause, tt.isTaken, tt.cause)
		}
	}
}
