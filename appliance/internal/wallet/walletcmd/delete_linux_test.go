package walletcmd

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestDeletingAConversationAsksAtATerminal(t *testing.T) {
	ann, file := wallettest.SavedIdentity(t, "https://a.example")
	ben := wallettest.NewAddress(t, "https://b.example")
	party, _ := ann.DID().Party() // the address has its keys
	envelope, err := didcrypt.Authcrypt(didcrypt.Basic(ben.DID(), ann.DID(), "joke", time.Now()), wallet.SecretsOf(ben)[0], party)
	wallettest.WantError(t, err, "")
	mail := inbox.Inbox(wallet.MailOf(file))
	store := mail.Store()
	wallettest.WantError(t, store.Save(client.Message{Envelope: string(envelope)}), "")
	wallettest.WantError(t, store.Sync(), "")

	d := Delete{Which: []string{string(ben.DID())}}
	d.Identity, d.Contacts = file, filepath.Join(t.TempDir(), "contacts")
	for _, answer := range []string{"\n", "no\n", "y\n"} {
		shown := wallettest.AtTerminal(t, 80, answer, func() error { err = d.Run(t.Context()); return nil })
		wallettest.WantSaid(t, shown, "Messages from "+string(ben.DID())+": 1 (1 new)")
		if isYes := answer == "y\n"; mail.HasNew() == isYes || (err == nil) != isYes || strings.Contains(shown, "1 deleted") != isYes {
			t.Errorf("after the answer %q: got %q and %v, and the message stays: %v", answer, shown, err, mail.HasNew())
		}
	}
}
