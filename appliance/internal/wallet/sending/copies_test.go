package sending

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// wantCopies fails the test unless the sender has copies in these states.
func (p penPals) wantCopies(t *testing.T, want ...sent.State) {
	t.Helper()
	self, err := identity.Open(p.Identity)
	wallettest.WantError(t, err, "")
	mail, _ := p.Inbox()
	entries, err := sent.In(string(mail)).List(self.DID(), did.ID(p.To))
	wallettest.WantError(t, err, "")
	var got []sent.State
	for _, e := range entries {
		got = append(got, e.State)
		if c, err := e.Open(wallet.SecretsOf(self)); err != nil || c.Text == "" || c.ID == "" {
			t.Errorf("a copy has the id %q, %d bytes of text and the error %v", c.ID, len(c.Text), err)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the copies are %q, want %q", got, want)
	}
}

// age makes the letters in the outbox older than any of their states lasts.
func (p penPals) age(t *testing.T) {
	editAll(t, p.Mail, func(l *outbox.Letter) { l.Since = l.Since.Add(-outbox.TTL - time.Hour) })
}

// try sends the same letter each time, to a relay that gives this answer.
func (p penPals) try(t *testing.T, a answer) error {
	p.theirs.answer.Store(a)
	return run(t, p.letter(1))
}

func (p penPals) cancelAll(t *testing.T) {
	wallettest.Printed(t, func() error { return p.retrier().Cancel(t.Context(), []string{"all"}) })
}

func TestARepeatedCommandHasOneCopy(t *testing.T) {
	p := newPenPals(t, stored)
	for _, step := range []struct {
		answer answer
		want   []sent.State
	}{
		{relayOff, []sent.State{sent.Waiting}},
		{relayOff, []sent.State{sent.Waiting}},
		{stored, []sent.State{sent.Sent}},
		{closed, []sent.State{sent.Sent, sent.Refused}},
		{relayOff, []sent.State{sent.Sent, sent.Refused, sent.Waiting}},
		{closed, []sent.State{sent.Sent, sent.Refused, sent.GivenUp}},
		{stored, []sent.State{sent.Sent, sent.Refused, sent.Sent}},
	} {
		p.try(t, step.answer)
		p.wantCopies(t, step.want...)
	}
}

func TestACopyKeepsItsStateAfterTheOutboxHasForgotten(t *testing.T) {
	for state, a := range map[sent.State]answer{sent.Sent: stored, sent.GivenUp: relayOff} {
		p := newPenPals(t, relayOff)
		p.sendLater(t, 1)
		p.age(t)
		p.wantCopies(t, sent.Expired)
		p.theirs.answer.Store(a)
		p.read(t)
		p.wantCopies(t, state)
		p.age(t)
		p.read(t)
		p.wantCopies(t, state)
	}
}

func TestATextThatTheOutboxHasSentGetsAnotherCopy(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1)
	p.theirs.answer.Store(stored)
	p.read(t)
	p.try(t, stored)
	p.wantCopies(t, sent.Sent, sent.Sent)
	if left, err := os.ReadDir(filepath.Join(string(sent.In(p.Mail)), "pending")); len(left) > 0 || err != nil {
		t.Errorf("the pending copies are %v, %v; want none", left, err)
	}
}

func TestACopyShowsThatItsLetterWasCancelled(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1)
	p.cancelAll(t)
	p.wantCopies(t, sent.Cancelled)
	p.try(t, relayOff)
	p.try(t, closed)
	p.cancelAll(t)
	p.wantCopies(t, sent.Cancelled, sent.GivenUp)
}

func TestACopyShowsThatItsSendWasInterrupted(t *testing.T) {
	p := newPenPals(t, relayOff)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for len(p.theirs.takePosts()) == 0 && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		cancel()
	}()
	s := p.letter(1)
	s.Retry = maxRetrySeconds
	wallettest.WantError(t, s.Run(ctx), "repeat the command")
	p.wantCopies(t, sent.Interrupted)
	p.try(t, closed)
	p.wantCopies(t, sent.Interrupted)
	p.try(t, stored)
	p.wantCopies(t, sent.Sent)
}

func TestTheCopyOfARepeatStaysWithAnIdentityThatWasReplaced(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.Mail = ""
	p.sendLater(t, 1)
	next := wallettest.NewAddress(t, onionEndpoint)
	wallettest.Printed(t, func() error { return wallet.ReplaceIdentity(next, p.Identity) })
	wallettest.WantError(t, p.try(t, stored), "")
	p.wantCopies(t)
	p.Identity = wallet.AsidesOf(p.Identity)[0].File
	p.wantCopies(t, sent.Sent)
}

func TestSomeFlagsKeepNoCopy(t *testing.T) {
	for flag, set := range map[string]func(*Send){
		"--anonymous": func(s *Send) { s.Anonymous = true },
		"--no-outbox": func(s *Send) { s.NoOutbox = true },
		"--no-copy":   func(s *Send) { s.NoCopy = true },
	} {
		p := newPenPals(t, stored)
		set(&p.Send)
		p.try(t, relayOff)
		wallettest.WantError(t, p.try(t, stored), "")
		if _, err := os.Stat(string(sent.In(p.Mail))); err == nil {
			t.Errorf("%s has made the folder for copies", flag)
		}
	}
}

func TestARepeatWithoutACopyUpdatesTheFirstOne(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1)
	p.NoOutbox = true
	p.try(t, relayOff)
	p.wantCopies(t, sent.Waiting)
	p.try(t, stored)
	p.wantCopies(t, sent.Sent)
}

func TestACopyThatFailsStopsNoLetter(t *testing.T) {
	p := newPenPals(t, stored)
	wallettest.WantError(t, os.WriteFile(string(sent.In(p.Mail)), nil, 0o600), "")
	_, said := wallettest.Printed(t, func() error { return p.letter(1).Run(t.Context()) })
	p.wantPosts(t, 1)
	if !strings.Contains(said, "no copy of this message is kept") {
		t.Errorf("send has said %q, want a warning", said)
	}
}

func TestAMessageThatMayHaveArrivedIsGivenUpAndItsRepeatArrivesOnce(t *testing.T) {
	u, d := newUploading(t, 1), album("pay", 2)
	u.Retry = 60
	u.answerWith(func(request) answer {
		return map[bool]answer{true: {status: -relayOff.status}, false: proxyLimit}[len(u.requests) == 1]
	})
	err := u.send(t, d)
	wallettest.WantError(t, err, "is given up, and may not have arrived")
	wallettest.WantTemporary(t, err, false)
	if copies, _ := sent.In(u.Mail).List(u.self(t), u.owner.DID()); len(copies) != 1 || copies[0].State != sent.GivenUp {
		t.Errorf("the copies are %+v, want one that is given up", copies)
	}
	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, d), "")
	u.wantOneEnvelope(t)
}

func TestARepeatWithoutTheOutboxLeavesTheCopyToTheNextRepeat(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1)
	editAll(t, p.Mail, func(l *outbox.Letter) { l.State = outbox.Started })
	p.NoOutbox = true
	p.try(t, relayOff)
	p.try(t, stored)
	p.wantCopies(t, sent.Sent)
}
