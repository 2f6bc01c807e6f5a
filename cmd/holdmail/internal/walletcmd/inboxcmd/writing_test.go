package inboxcmd

import (
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/receiving"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestATokenIsSentOnceInTheThreadOfItsMessage(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	id := o.get(ben.key, "lunch?", func(m *didcrypt.Message) { m.ID = "thread" })
	var clicks sync.WaitGroup
	for range 3 {
		clicks.Go(func() { want(t, "state", o.send(draft{Token: "1", ReplyTo: id, Text: "-"}), sent.Sent) })
	}
	clicks.Wait()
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
	for _, token := range []string{"1", "2"} {
		want(t, "state", o.send(draft{Token: token, Contact: "ben", Text: "ok"}), sent.Waiting)
	}
	want(t, "turns", o.turns(ben.DID(), 9), "ok:waiting ok:waiting")
	o.awaitNotice("in the outbox")
	ben.status.Store(http.StatusAccepted)
	await(t, "the outbox", func() bool { return o.turns(ben.DID(), 9) == "ok:sent ok:sent" })
	want(t, "messages", len(ben.got), 2)
}

func TestADraftThatNeitherArrivesNorWaitsIsNotSent(t *testing.T) {
	for reason, spoil := range map[string]func(*owner, *friend, *draft){
		"too large": func(_ *owner, f *friend, _ *draft) { f.status.Store(http.StatusRequestEntityTooLarge) },
		"neither":   func(_ *owner, _ *friend, d *draft) { d.Contact = "nobody" },
		"empty":     func(_ *owner, _ *friend, d *draft) { d.Text = " \n" },
		"--offline": func(*owner, *friend, *draft) {},
		"not proved": func(o *owner, f *friend, d *draft) {
			d.ReplyTo = o.get(anonymous, "hi", func(m *didcrypt.Message) { m.From = string(f.DID()) })
		},
		"cannot wait in the outbox": func(o *owner, f *friend, _ *draft) {
			f.status.Store(http.StatusServiceUnavailable)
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

func TestThePageKeepsNoCopyIfSendKeepsNone(t *testing.T) {
	t.Setenv("HOLDMAIL_SEND_NO_COPY", "on")
	o := newOwner(t)
	ben := o.meet("ben")
	want(t, "state", o.send(draft{Contact: "ben", Text: "ok"}), sent.Sent)
	want(t, "turns", o.turns(ben.DID(), 9), "")
}
