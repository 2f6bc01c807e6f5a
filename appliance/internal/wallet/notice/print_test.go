package notice_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestPrintChoosesTheStreamAndThePrefix(t *testing.T) {
	for kind, want := range map[notice.Kind]struct{ stdout, stderr string }{
		notice.Warning:      {"", "holdmail: warning: x\n"},
		notice.IdentityFile: {"", "holdmail: warning: x\n"},
		notice.Waiting:      {"", "holdmail: warning: x\n"},
		notice.Undelivered:  {"", "holdmail: warning: x\n"},
		notice.News:         {"", "holdmail: x\n"},
		notice.Outbox:       {"", "holdmail: x\n"},
		notice.NothingNew:   {"", "x\n"},
		notice.Pause:        {},
		notice.Sent:         {"sent to x\n", ""},
		notice.Cancelled:    {"cancelled x\n", ""},
	} {
		stdout, stderr := wallettest.Printed(t, func() error { return notice.Print(notice.Notice{Kind: kind, Text: "x"}) })
		if stdout != want.stdout || stderr != want.stderr {
			t.Errorf("kind %d: printed %q and %q, want %q", kind, stdout, stderr, want)
		}
	}
}
