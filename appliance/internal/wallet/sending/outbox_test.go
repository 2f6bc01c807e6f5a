package sending

import (
	"net/http"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// sendOutbox does what outbox --send does, and checks whether a letter still waits. It returns all that the command has printed.
func sendOutbox(t *testing.T, f wallet.MailFlags, stillWaits bool) string {
	t.Helper()
	var err error
	stdout, stderr := wallettest.Printed(t, func() error {
		err = NewRetrier(wallet.CorrespondentFlags{MailFlags: f, Notify: notice.Print}).SendWaiting(t.Context())
		return nil
	})
	wallettest.WantTemporary(t, err, stillWaits)
	if !stillWaits {
		wallettest.WantError(t, err, "")
	}
	return stdout + stderr
}

func TestOutboxSendsUntilNothingWaits(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1, 2)
	wallettest.WantSaid(t, sendOutbox(t, p.MailFlags, true), "2 messages to")
	p.theirs.takePosts()
	p.theirs.answer.Store(stored)
	sendOutbox(t, p.MailFlags, false)
	wallettest.WantSaid(t, sendOutbox(t, p.MailFlags, false), "")
	p.wantPosts(t, 1, 2)
}

func TestOutboxDoesNotUploadALargeLetterDuringItsPause(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10)
	sendOutbox(t, p.MailFlags, true)
	p.wantPosts(t, 10)
}

func TestWhichLettersOutboxSends(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*outbox.Letter)
		waits  bool
	}{
		"one that pauses after a time-out": {func(l *outbox.Letter) { l.NextTry = time.Now().Add(time.Hour) }, true},
		"an interrupted one with --again":  {func(l *outbox.Letter) { l.State, l.Resumes = outbox.Started, true }, true},
		"an interrupted one":               {func(l *outbox.Letter) { l.State = outbox.Started }, false},
	} {
		t.Run(name, func(t *testing.T) {
			to, posts := answering(t, http.StatusServiceUnavailable, "")
			l, mail := waitingFor(to), t.TempDir()
			tt.change(&l)
			putLetter(t, Retrier{notify: notice.Print, mail: mail}, l)
			said := sendOutbox(t, wallet.MailFlags{Mail: mail}, tt.waits)
			if (posts.Load() > 0) != tt.waits || (said != "") != tt.waits {
				t.Errorf("said %q after %d posts; want a try and a warning: %v", said, posts.Load(), tt.waits)
			}
		})
	}
}

func TestOutboxFailsOnceForALetterThatItGivesUp(t *testing.T) {
	to, _ := answering(t, http.StatusServiceUnavailable, "")
	l, f := waitingFor(to), wallet.MailFlags{Mail: t.TempDir()}
	l.Since = time.Now().Add(-outbox.TTL - time.Hour)
	putLetter(t, Retrier{notify: notice.Print, mail: f.Mail}, l)
	var err error
	wallettest.Printed(t, func() error {
		err = NewRetrier(wallet.CorrespondentFlags{MailFlags: f, Notify: notice.Print}).SendWaiting(t.Context())
		return nil
	})
	wallettest.WantError(t, err, "given up")
	wallettest.WantTemporary(t, err, false)
	wallettest.WantSaid(t, sendOutbox(t, f, false), "")
}
