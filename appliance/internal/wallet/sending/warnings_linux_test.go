package sending

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAPersonAtATerminalIsToldWhatSendWaitsFor(t *testing.T) {
	var w Writer
	w.Notify = notice.Print
	wait := func() error { return w.pause(t.Context(), time.Millisecond, errors.New("the relay is off")) }
	wallettest.WantSaid(t, wallettest.AtTerminal(t, 80, "", wait), "the relay is off; retrying in 1ms")
	_, logged := wallettest.Printed(t, wait)
	wallettest.WantSaid(t, logged, "")
}

func TestASentLetterThatStaysInTheOutboxIsNamed(t *testing.T) {
	mail, theirs := t.TempDir(), newStandIn(t, stored)
	// A command changes no letter once its lock is gone.
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if theirs.answer.Load() == stored {
			locks, _ := filepath.Glob(filepath.Join(mail, "outbox", "*.lock"))
			for _, lock := range locks {
				wallettest.WantError(t, os.Remove(lock), "")
			}
		}
		theirs.ServeHTTP(w, r)
	}))
	defer relay.Close()
	p := penPals{newSend(t, onionEndpoint, relay.URL), theirs}
	p.Mail = mail
	_, said := wallettest.Printed(t, func() error { return p.letter(1).Run(t.Context()) })
	wallettest.WantSaid(t, said, "the message stays in the outbox, so the same text would count as a retry of it")

	theirs.answer.Store(relayOff)
	p.sendLater(t, 2)
	theirs.answer.Store(stored)
	wallettest.WantSaid(t, p.read(t), "stays in the outbox; another try cannot show it twice")
}

func TestAnExpiredLetterThatCannotBeRemovedIsNamed(t *testing.T) {
	p := Retrier{notify: notice.Print, mail: t.TempDir()}
	e := putLetter(t, p, outbox.Letter{State: outbox.Sent, Since: time.Now().AddDate(0, 0, -8), To: "did:x:bob"})
	wallettest.WantError(t, os.Mkdir(filepath.Join(string(e.box), e.ID+".lock"), 0o700), "")
	_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), false); return nil })
	wallettest.WantSaid(t, said, "has expired, and cannot be removed from the outbox")
}

func TestACopyThatKeepsAWrongStateIsNamed(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1)
	e := p.retrier().entries()[0]
	copies, err := sent.In(p.Mail).List(e.Identity, did.ID(p.To))
	if err != nil || len(copies) != 1 {
		t.Fatalf("the copies are %v, %v; want one", copies, err)
	}
	nextName := filepath.Join(string(sent.In(p.Mail)), copies[0].Name+"-sent")
	wallettest.WantError(t, os.Mkdir(nextName, 0o700), "")
	p.theirs.answer.Store(stored)
	_, said := wallettest.Printed(t, func() error { return p.letter(1).Run(t.Context()) })
	wallettest.WantSaid(t, said, "your copy of a message may show a wrong state")
}

func TestOnlyAPersonIsRemindedOfLettersThatWereGivenUp(t *testing.T) {
	p := Retrier{notify: notice.Print, mail: t.TempDir()}
	read := func() string {
		_, said := wallettest.Printed(t, func() error { p.RetryAll(t.Context(), true); return nil })
		return said
	}
	put := func(n byte, state outbox.State, daysAgo int) {
		slot, err := outbox.In(p.mail).Lock(idOf(n))
		wallettest.WantError(t, err, "")
		defer slot.Unlock()
		wallettest.WantError(t, slot.Save(outbox.Letter{State: state, Since: time.Now().AddDate(0, 0, -daysAgo), To: "did:x:bob"}, []byte("{}")), "")
	}
	put(1, outbox.GivenUp, 6)
	wallettest.WantSaid(t, read(), "")
	p.Attended = true
	wallettest.WantSaid(t, read(), "a message to did:x:bob was given up")

	put(2, outbox.GivenUp, 8)
	put(3, outbox.Sent, 0)
	put(4, outbox.GivenUp, 0)
	put(5, outbox.GivenUp, 0)
	if said := read(); strings.Count(said, "\n") != 1 || !strings.Contains(said, "3 messages") || !strings.Contains(said, "--cancel given-up --mail ") {
		t.Errorf("said %q, want one line that counts and cancels three messages", said)
	}

	// The advice spares what the user sends again, also while the command runs.
	put(4, outbox.Waiting, 0)
	listed := p.entries()
	put(5, outbox.Waiting, 0)
	wallettest.WantError(t, cancel(t.Context(), listed, []string{"given-up"}), "05000000 stays")
	if got, want := statesIn(p), outbox.Sent+outbox.Waiting+outbox.Waiting; got != want {
		t.Errorf("the states are %q, want %q", got, want)
	}
}
