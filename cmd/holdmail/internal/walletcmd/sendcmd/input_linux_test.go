package sendcmd

import (
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestAPersonAtATerminalIsToldToType(t *testing.T) {
	var d sending.Draft
	shown := wallettest.AtTerminal(t, 80, "hello\n\x04", func() (err error) {
		d, err = readDraft(t.Context(), nil, nil)
		return err
	})
	wallettest.WantSaid(t, shown, "Type the message, and end it with Ctrl-D on a line of its own.")
	if d.Text != "hello" {
		t.Errorf("the text is %q, want hello", d.Text)
	}
}
