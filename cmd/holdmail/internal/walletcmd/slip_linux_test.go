package walletcmd

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sendcmd"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

// identityWithMail saves an identity in the default folder. It has shown count messages, at a time in seconds.
func identityWithMail(t *testing.T, name string, count int, shown int64) inbox.Inbox {
	t.Helper()
	file, errFile := cli.DefaultFile("", name)
	self, from := wallettest.NewAddress(t, "http://127.0.0.1:1"), wallettest.NewAddress(t, "http://127.0.0.1:1")
	to, err := self.DID().Party()
	wallettest.WantError(t, cmp.Or(errFile, err, os.MkdirAll(filepath.Dir(file), 0o700), self.Save(file)), "")
	mail := inbox.Inbox(wallet.MailOf(file))
	store := mail.Store()
	for range count {
		envelope, err := didcrypt.Authcrypt(didcrypt.Basic(from.DID(), to.ID, "hello", time.Now()), wallet.SecretsOf(from)[0], to)
		wallettest.WantError(t, cmp.Or(err, store.Save(client.Message{Envelope: string(envelope), Received: time.Unix(1, 0)}), store.Sync()), "")
	}
	wallettest.WantError(t, mail.ShowNew(t.Context(), func(inbox.Entry) error { return nil }), "")
	wallettest.WantError(t, os.Chtimes(filepath.Join(string(mail), "shown"), time.Time{}, time.Unix(shown, 0)), "")
	return mail
}

func TestAPersonHasTenSecondsToStopASlip(t *testing.T) {
	const inTime = 9 * time.Second
	for _, tt := range []struct {
		line    string
		piped   bool
		ctrlC   time.Duration
		warning string
		left    int
	}{
		{"delete 2 1", false, inTime, "identity-old-1.json", 2},
		{"delete 1", true, inTime, "", 1},
		{"delete 2", false, inTime, "", 1},
		{"delete 1 --identity identity.json", false, inTime, "", 1},
		{"delete 1 --mail identity.mail", false, inTime, "", 1},
		{"reply 1 yes --retry 0", false, inTime, "identity-old-1.json", 2},
		{"contact add ben 1", false, inTime, "identity-old-1.json", 2},
	} {
		t.Run(tt.line, func(t *testing.T) {
			t.Setenv("XDG_CONFIG_HOME", t.TempDir())
			identityWithMail(t, "identity-old-2.json", 2, 100)
			mail := identityWithMail(t, "identity.json", 2, 200)
			identityWithMail(t, "identity-old-1.json", 1, 300)
			t.Chdir(filepath.Dir(string(mail)))
			parsed, err := wallettest.Parse[struct {
				Delete  Delete        `cmd:""`
				Reply   sendcmd.Reply `cmd:""`
				Contact Contacts      `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, "")
			command := parsed.Delete.Run
			if parsed.Reply.Number > 0 {
				command = parsed.Reply.Run
			}
			if parsed.Contact.Add.Name != "" {
				command = parsed.Contact.Add.Run
			}
			run := func() error {
				synctest.Test(t, func(t *testing.T) {
					ctx, stop := context.WithTimeout(t.Context(), tt.ctrlC)
					defer stop()
					err = command(ctx)
				})
				return nil
			}
			var said string
			if tt.piped {
				_, said = wallettest.Printed(t, run)
			} else {
				said = wallettest.AtTerminal(t, 80, "", run)
			}
			if !strings.Contains(said, tt.warning) || strings.Contains(said, "Ctrl-C") != (tt.warning != "") {
				t.Errorf("said %q, want the warning %q", said, tt.warning)
			}
			if left, _ := mail.Seen(); len(left) != tt.left || errors.Is(err, context.DeadlineExceeded) != (tt.left == 2) {
				t.Errorf("%d messages are left, with the error %v; want %d", len(left), err, tt.left)
			}
			if sending.HasOpenLetters("identity.json") {
				t.Error("the outbox has a letter, want none")
			}
			if paths.Exists("contacts") {
				t.Error("a contact was added")
			}
		})
	}
}
