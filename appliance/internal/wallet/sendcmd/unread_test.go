package sendcmd

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const unreadWarning = "standard input is not sent"

// pipeWith returns both ends of a pipe in which a text waits.
func pipeWith(t *testing.T, text string) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	wallettest.WantError(t, err, "")
	t.Cleanup(func() { r.Close(); w.Close() })
	if text != "" {
		w.WriteString(text)
	}
	return r, w
}

// saidWith returns the warnings of a command that has a file as its standard input.
func saidWith(t *testing.T, input *os.File, command func() error) string {
	t.Helper()
	usual := os.Stdin
	os.Stdin = input
	defer func() { os.Stdin = usual }()
	_, said := wallettest.Printed(t, command)
	return said
}

// A hook's script has the event as its input. On Linux, others are refused such a pipe.
func TestAPipeBesideATextIsReportedAndNotRead(t *testing.T) {
	t.Setenv("HOLDMAIL_DELIVERY_ID", "1")
	for _, waiting := range []string{"a\nb\n", ""} {
		u := newUser(t)
		u.meet(t, "ben")
		r, w := pipeWith(t, waiting)
		if said := saidWith(t, r, func() error { return u.run(t, "send", "ben", "hello") }); strings.Contains(said, unreadWarning) != (waiting != "") {
			t.Errorf("send has said %q of a pipe with %q", said, waiting)
		}
		w.Close()
		if left, _ := io.ReadAll(r); string(left) != waiting {
			t.Errorf("the pipe has %q left, want %q", left, waiting)
		}
	}
}

func TestAFileBesideATextIsReportedUnlessItIsInUse(t *testing.T) {
	path := wallettest.WriteFile(t, "lines", "a\nb\n")
	for _, tt := range []struct {
		name, text string
		offset     int64
		attach     []string
		warns      bool
	}{
		{"unread", "hello", 0, nil, true},
		{"read by a loop", "a", 2, nil, false},
		{"attached", "hello", 0, []string{path}, false},
		{"without a text", "", 0, []string{wallettest.WriteFile(t, "photo", "x")}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUser(t)
			u.meet(t, "ben")
			u.Attach = tt.attach
			f, err := os.Open(path)
			wallettest.WantError(t, err, "")
			defer f.Close()
			f.Seek(tt.offset, io.SeekStart)
			said := saidWith(t, f, func() error { return Send{"ben", &tt.text, u.MessageFlags}.Run(t.Context()) })
			if offset, _ := f.Seek(0, io.SeekCurrent); strings.Contains(said, unreadWarning) != tt.warns || offset != tt.offset {
				t.Errorf("said %q, and left the file at %d; want it at %d, and a warning: %v", said, offset, tt.offset, tt.warns)
			}
		})
	}
}
