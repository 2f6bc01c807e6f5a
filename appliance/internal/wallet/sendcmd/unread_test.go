package sendcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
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

func TestAPipeBesideATextIsReportedAndNotRead(t *testing.T) {
	for _, tt := range []struct {
		name, waiting string
		isClosed      bool
		warns         bool
	}{
		{"data", "a\nb\n", false, true},
		{"data from a program that has ended", "a\nb\n", true, true},
		{"silent", "", false, false},
		{"at its end", "", true, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUser(t)
			u.receive(t, u.meet(t, "ben"), "id", true)
			r, w := pipeWith(t, tt.waiting)
			if tt.isClosed {
				w.Close()
			}
			for name, command := range map[string]func() error{
				"send":  func() error { return Send{"ben", new("hello"), u.MessageFlags}.Run(t.Context()) },
				"reply": func() error { return Reply{1, new("yes"), u.MessageFlags}.Run(t.Context()) },
			} {
				if said := saidWith(t, r, command); strings.Contains(said, unreadWarning) != tt.warns {
					t.Errorf("%s has said %q; want a warning: %v", name, said, tt.warns)
				}
			}
			w.Close()
			if left, _ := io.ReadAll(r); string(left) != tt.waiting {
				t.Errorf("the pipe has %q left, want %q", left, tt.waiting)
			}
		})
	}
}

func TestDataThatArrivesDuringTheSendIsReported(t *testing.T) {
	r, w := pipeWith(t, "")
	relay := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
		w.WriteString("the dump")
		response.WriteHeader(http.StatusAccepted)
	}))
	defer relay.Close()
	u, ben := newUser(t), wallettest.NewAddress(t, relay.URL+"/didcomm")
	wallettest.WantError(t, contacts.Replace(u.Contacts, contacts.Contact{Name: "ben", DID: ben.DID(), Private: true}), "")
	wallettest.WantSaid(t, saidWith(t, r, func() error { return Send{"ben", new("hello"), u.MessageFlags}.Run(t.Context()) }), unreadWarning)
}

func TestTheLookAtAPipeWaitsForItsWriter(t *testing.T) {
	for _, text := range []string{"the archive", ""} {
		r, w := pipeWith(t, "")
		slow := time.AfterFunc(50*time.Millisecond, func() { w.WriteString(text); w.Close() })
		defer slow.Stop()
		if got := pipeHasData(r, time.Hour); got != (text != "") {
			t.Errorf("pipeHasData = %v for a program that writes %q", got, text)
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
