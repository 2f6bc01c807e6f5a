package identitycmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestRecoveringKeepsTheIdentityThatIsThere(t *testing.T) {
	const relay = "https://relay.example/didcomm"
	lost, _ := savedWithPhrase(t, relay)
	other, file := savedWithPhrase(t, relay)
	wallettest.WantError(t, os.MkdirAll(filepath.Join(wallet.MailOf(file), "seen"), 0o700), "")
	recovery := identityImport{Relay: new(relay), Key: wallettest.WriteFile(t, "phrase", lost.Phrase()), File: file}
	for range 2 { // the second changes nothing
		printed, said := wallettest.Printed(t, func() error { return recovery.Run(t.Context()) })
		if printed != string(lost.DID())+"\n" || !strings.Contains(said, "the first to read takes the mail") || !strings.Contains(said, "read --archive") {
			t.Errorf("printed %q and %q, want the DID, and how two computers read", printed, said)
		}
		present, err := identity.Open(file)
		old := wallet.AsidesOf(file)
		if err != nil || present.DID() != lost.DID() || len(old) != 1 || old[0].DID() != other.DID() {
			t.Fatalf("the file has %v, %v, beside %v; want the recovered identity beside the other", present, err, old)
		}
		_, err = os.Stat(filepath.Join(wallet.MailOf(old[0].File), "seen"))
		wallettest.WantError(t, err, "")
	}
}

func TestAWalletsPhraseGivesItsIdentityTheKeyThatWasMissing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "identity.json")
	for _, key := range []string{strings.Repeat("1", 64), strings.Repeat("abandon ", 11) + "about"} {
		wallettest.WantError(t, identityImport{DID: "did:cid:ann", Key: wallettest.WriteFile(t, "key", key), File: file}.Run(t.Context()), "")
	}
	_, err := wallet.OpenAddress(file, notice.Print)
	wallettest.WantError(t, err, "")
}
