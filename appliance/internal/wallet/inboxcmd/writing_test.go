package inboxcmd

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestATokenIsSentOnceInTheThreadOfItsMessage(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	id := o.get(ben.key, "lunch?", func(m *didcrypt.Message) { m.ID = "thread" })
	token := wallettest.Ask[ticket](t, o.page, "prepare", draft{ReplyTo: id, Text: "-"}).Token
	want(t, "messages before submit", len(ben.got), 0)
	var repeats sync.WaitGroup
	for range 3 {
		repeats.Go(func() { want(t, "state", o.submit(token, nil).State, sent.Sent) })
	}
	repeats.Wait()
	want(t, "end", o.end(token), sent.Sent)
	if len(ben.got) != 1 {
		t.Fatalf("ben has %d messages, want 1", len(ben.got))
	}
	want(t, "thread", (<-ben.got).Thread, "thread")
	want(t, "turns", o.turns(ben.DID(), 9), "-:sent lunch?*")
}

func TestTheSameTextWaitsTwiceAndLeavesTheOutboxByItself(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	ben.status.Store(http.StatusServiceUnavailable)
	for range 2 {
		want(t, "state", o.send(draft{Contact: "ben", Text: "ok"}), sent.Waiting)
	}
	want(t, "turns", o.turns(ben.DID(), 9), "ok:waiting ok:waiting")
	ben.status.Store(http.StatusAccepted)
	await(t, "the outbox", func() bool { return o.turns(ben.DID(), 9) == "ok:sent ok:sent" })
	want(t, "messages", len(ben.got), 2)
}

func TestADraftThatNeitherArrivesNorWaitsIsNotSent(t *testing.T) {
	for reason, spoil := range map[string]func(*owner, *friend, *draft){
		"too large": func(_ *owner, f *friend, _ *draft) { f.status.Store(http.StatusRequestEntityTooLarge) },
		"16 MiB":    func(_ *owner, _ *friend, d *draft) { d.Files = []draftFile{{"a", sending.MaxWholeBytes - 1, 0}} },
		"neither":   func(_ *owner, _ *friend, d *draft) { d.Contact = "nobody" },
		"empty":     func(_ *owner, _ *friend, d *draft) { d.Text = " \n" },
		"--offline": func(*owner, *friend, *draft) {},
		"not proved": func(o *owner, f *friend, d *draft) {
			d.ReplyTo = o.get(anonymous, "hi", func(m *didcrypt.Message) { m.From = string(f.DID()) })
		},
		"cannot wait in the outbox": func(o *owner, f *friend, _ *draft) {
			f.status.Store(http.StatusTooManyRequests)
			must(o.t, os.MkdirAll(string(o.mail), 0o700))
			must(o.t, os.WriteFile(filepath.Join(string(o.mail), "outbox"), nil, 0o600))
		},
	} {
		t.Run(reason, func(t *testing.T) {
			o := newOwner(t, func(f *receiving.FetchFlags) { f.Offline = reason == "--offline" })
			ben, d := o.meet("ben"), draft{Contact: "ben", Text: "ok"}
			spoil(o, ben, &d)
			want(t, "state", o.send(d), sent.NotSent)
			wallettest.WantSaid(t, o.awaitNotice("was not sent:").Text, reason)
			want(t, "messages", len(ben.got), 0)
		})
	}
}

func TestADraftThatMayHaveArrivedAndCannotWaitIsInDoubt(t *testing.T) {
	o := newOwner(t)
	o.meet("ben").status.Store(http.StatusBadGateway)
	must(t, os.MkdirAll(string(o.mail), 0o700))
	must(t, os.WriteFile(filepath.Join(string(o.mail), "outbox"), nil, 0o600))
	want(t, "state", o.send(draft{Contact: "ben", Text: "ok"}), sent.Unknown)
}

func TestThePageKeepsNoCopyIfSendKeepsNone(t *testing.T) {
	t.Setenv("HOLDMAIL_SEND_NO_COPY", "on")
	o := newOwner(t)
	ben := o.meet("ben")
	want(t, "state", o.send(draft{Contact: "ben", Text: "ok"}), sent.Sent)
	want(t, "turns", o.turns(ben.DID(), 9), "")
}

func TestFilesNeedNoText(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	if state := o.send(draft{Contact: "ben"}, photo); state != sent.Sent {
		t.Fatalf("the message is %s", state)
	}
	got := (<-ben.got).Attachments[0]
	want(t, "file", [3]string{got.Filename, got.MediaType, string(got.Content)}, [3]string{"0.jpg", "image/jpeg", photo})
}

func TestCancellingTakesOneMessageOrSaysThatItHasGone(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	ben.status.Store(http.StatusServiceUnavailable)
	for range 2 {
		o.send(draft{Contact: "ben", Text: "ok"})
	}
	turns := o.conversation(conversationQuery{With: ben.DID(), Count: 9}).Turns
	wallettest.Ask[none](t, o.page, "withdraw", turns[1].Own.Letter)
	ben.status.Store(http.StatusAccepted)
	await(t, "the outbox", func() bool { return o.turns(ben.DID(), 9) == "ok:sent ok:cancelled" })
	want(t, "messages", len(ben.got), 1)
	wallettest.Ask[none](t, o.page, "withdraw", turns[0].Own.Letter)
	o.awaitNotice("cannot be cancelled: it was sent")
}

func TestOnlyAProvedStrangerGetsANameAndOnlyAFreeOne(t *testing.T) {
	o := newOwner(t)
	old, ben := o.meet("Ben"), o.meet("Ben")
	id := o.get(wallet.SecretsOf(wallettest.NewAddress(t, "https://a.example"))[0], "stranger")
	for refusal, n := range map[string]naming{
		"choose another name": {id, "BEN"},
		"is not a name":       {id, "a # b"},
		"not proved":          {o.get(anonymous, "hi"), "Cleo"},
		"former DID":          {o.get(old.key, "hi"), "Cleo"},
		"your contact Ben":    {o.get(ben.key, "hi"), "Ben"},
	} {
		_, body := wallettest.Post(t, o.page, "name", n)
		wallettest.WantSaid(t, string(body), refusal)
		want(t, "it advises --replace", strings.Contains(string(body), "--replace"), false)
	}
	wallettest.Ask[none](t, o.page, "name", naming{id, " Bén "})
	want(t, "name", o.state("stranger").Rows[0].Name, "Bén")
}
