package sendcmd

import (
	"fmt"
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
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

func TestAPipeIsLimitedAlsoBesideLargeFiles(t *testing.T) {
	large := wallettest.WriteFile(t, "large", string(make([]byte, sending.MaxWholeBytes+1)))
	for size, want := range map[int]string{sending.MaxWholeBytes: "", sending.MaxWholeBytes + 1: "pipes are limited to 16 MiB"} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			w.Write(make([]byte, size))
			w.Close()
		}()
		_, err = readDraft(t.Context(), new("hi"), []string{large, fmt.Sprint("/dev/fd/", r.Fd())})
		r.Close()
		wallettest.WantError(t, err, want)
	}
}
