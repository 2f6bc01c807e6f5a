package readcmd

import (
	"os"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestReadWarnsOnceOfAttachmentsThatOthersCanRead(t *testing.T) {
	photo := wallettest.WriteFile(t, "photo.jpg", "")
	must(t, os.Chmod(photo, 0o644)) // A disk without permissions gives each file such a mode.
	l := opening.Message{Attachments: []opening.Attachment{{Path: photo}, {Path: photo}}}
	_, said := wallettest.Printed(t, func() error { return Read{}.newPrinter().Show(l) })
	wallettest.WantSaid(t, said, "photo.jpg is readable by other users")
}

func TestASearchNamesTheNewMessagesThatItPipes(t *testing.T) {
	for arguments, want := range map[string]int{"--all": 1, "--last 1": 1, "ben --all": 1, "": 0, "--all --json": 0} {
		r := newReader(t)
		ben := r.meet("ben")
		r.get(ben, "old")
		r.read(t, "")
		r.get(ben, "one")
		r.get(ben, "two")
		out, in, err := os.Pipe()
		must(t, err)
		defer out.Close()
		defer in.Close()
		search := func() error {
			os.Stdout = in // the caller restores it
			return r.command(t, arguments+" --offline").Run(t.Context())
		}
		wantCount(t, wallettest.AtTerminal(t, 80, "", search), "now count as read: 2 3\n", want)
		wantCount(t, wallettest.AtTerminal(t, 80, "", search), "count as read", 0)

		r.get(ben, "for a script")
		_, said := wallettest.Printed(t, search)
		wantCount(t, said, "count as read", 0)
	}
}

func TestOnlyAReadAtATerminalRemindsOfAMessageThatWasGivenUp(t *testing.T) {
	read := newReader(t).command(t, "--offline")
	mail, err := read.Inbox()
	must(t, err)
	slot, err := outbox.In(string(mail)).Lock(uuid.NewV4().String())
	must(t, err)
	must(t, slot.Save(outbox.Letter{State: outbox.GivenUp, Since: time.Now(), To: "did:x:bob"}, nil))
	slot.Unlock()
	run := func() error { return read.Run(t.Context()) }
	wantCount(t, wallettest.AtTerminal(t, 80, "", run), "holdmail outbox --cancel given-up", 1)
	_, said := wallettest.Printed(t, run)
	wantCount(t, said, "outbox", 0)
}
