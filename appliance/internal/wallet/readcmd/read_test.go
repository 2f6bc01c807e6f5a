package readcmd

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestCommandLinesOfRead(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"read --last 2 --follow", ""},
		{"read --last=-1", "--last"},
		{"read --all --last 2", "either --all or --last"},
		{"read 1 --follow", "either numbers"},
		{"read ann --last 2 --follow --json", ""},
		{"read ann 1", "either numbers or one name"},
		{"read Aunt May", "in quotes"},
		{"read 99999999999999999999", "not the number of a message"},
		{"read --after 0 --follow --json", ""},
		{"read --after 0 ann", "--after cannot"},
		{"read --after 0 1", "--after cannot"},
		{"read --after 0 --all", "--after cannot"},
		{"read --after 0 --last 1", "--after cannot"},
		{"read --after=-1", "want a whole number"},
		{"read --after=", "want a whole number"},
		{"read --offline --look-up", "leave out --offline"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Read Read `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestMailIsPrintedBeforeTheOutboxIsTried(t *testing.T) {
	printed := make(chan []byte, 1)
	theirs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		text, _ := os.ReadFile(os.Stdout.Name())
		printed <- text
		w.WriteHeader(http.StatusAccepted)
	}))
	defer theirs.Close()
	own := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // one response suits all calls
		fmt.Fprintf(w, `{"challenge":%q,"audience":"http://%s","messages":[{"id":"1","message":"{}"}],"removed":1}`, strings.Repeat("c", 43), r.Host)
	}))
	defer own.Close()
	to, _ := wallettest.SavedIdentity(t, theirs.URL)
	r := Read{JSON: true, MaxAnswer: 1 << 20}
	_, r.Identity = wallettest.SavedIdentity(t, own.URL)
	r.Mail = t.TempDir()
	slot, err := outbox.In(r.Mail).Lock(uuid.NewV4().String())
	if err != nil {
		t.Fatal(err)
	}
	err = slot.Save(outbox.Letter{State: outbox.Waiting, Since: time.Now(), To: to.DID(), Options: outbox.Options{Anonymous: true, Private: true}}, []byte("{}"))
	slot.Unlock()
	wallettest.Printed(t, func() error { return cmp.Or(err, r.Run(t.Context())) })
	close(printed)
	if got := string(<-printed); !strings.Contains(got, `"number":1`) {
		t.Errorf("printed %q before the letter was tried, want the message", got)
	}
}

func TestDigitsMeanAMessage(t *testing.T) {
	r := newReader(t)
	r.get(r.meet("ann"), "first")
	r.get(r.meet("1"), "second")
	r.read(t, "")
	stdout := r.read(t, "1")
	wantCount(t, stdout, "| first", 1)
	wantCount(t, stdout, "| second", 0)
	wallettest.WantError(t, r.command(t, "bob").Run(t.Context()), `"bob" is neither a contact`)
}
