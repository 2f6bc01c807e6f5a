package wallet

import (
	"os"
	"path/filepath"
	"testing"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestReplaceWaitsForASend(t *testing.T) {
	mail := filepath.Join(t.TempDir(), "identity.mail")
	slot, err := outbox.In(mail).Lock(uuid.NewV4().String())
	if err != nil {
		t.Fatal(err)
	}
	_, err = lockMail(mail, 0)
	wallettest.WantError(t, err, "a send or a read")
	slot.Unlock()
	unlock, err := lockMail(mail, 0)
	if err != nil {
		t.Fatal(err)
	}
	unlock()
}

func TestReplaceChangesNothingWhileTheMailFolderIsOpen(t *testing.T) {
	owner, file := wallettest.SavedIdentity(t, "")
	wallettest.WantError(t, os.Mkdir(MailOf(file), 0o700), "")
	folder, err := os.Open(MailOf(file))
	if err != nil {
		t.Fatal(err)
	}
	defer folder.Close()
	wallettest.WantError(t, ReplaceIdentity(wallettest.NewIdentity(t), file), "close the programs that use "+MailOf(file))
	if kept, err := identity.Open(file); err != nil || kept.DID() != owner.DID() || len(AsidesOf(file)) > 0 {
		t.Errorf("the identity is not back in its place: %v", err)
	}
}

func TestAsidesAreFoundUnderANameInAnotherCase(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	wallettest.WantError(t, ReplaceIdentity(wallettest.NewIdentity(t), file), "")
	if got := AsidesOf(filepath.Join(filepath.Dir(file), "Identity.json")); len(got) != 1 {
		t.Errorf("found %v, want one", got)
	}
}
