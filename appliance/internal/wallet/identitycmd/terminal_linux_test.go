package identitycmd

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestThePhraseAtATerminalComesWithAWarningAndItsRelay(t *testing.T) {
	_, file := savedWithPhrase(t, "https://relay.example/didcomm")
	shown := wallettest.AtTerminal(t, 80, "", identityShow{File: file, Phrase: true}.Run)
	wallettest.WantSaid(t, shown, "Whoever has these words can read your mail")
	wallettest.WantSaid(t, shown, "holdmail identity import --relay https://relay.example/didcomm\n")
}

func TestAQRCodeThatIsWiderThanTheTerminalIsNamed(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	for columns, want := range map[uint16]bool{20: true, 200: false} {
		shown := wallettest.AtTerminal(t, columns, "", identityShow{File: file, QR: true}.Run)
		if got := strings.Contains(shown, "make it wider"); got != want {
			t.Errorf("with %d columns, warned = %v, want %v", columns, got, want)
		}
	}
}

func TestOneLineHasBothRelays(t *testing.T) {
	owner, err := identityImport{DID: pairDID}.identityOf(t.Context(), []byte(pairPhrase))
	wallettest.WantError(t, err, "")
	shown := wallettest.AtTerminal(t, 80, "", func() error { return printPhrase(owner, "") })
	wallettest.WantSaid(t, shown, "holdmail identity import")
	wallettest.WantSaid(t, shown, pairLine+"\n")
}

func TestALinkAtATerminalComesWithWhatItsDIDTellsOfTheForm(t *testing.T) {
	const lan, domain, fallback = "http://192.168.1.5:4236/didcomm", "https://mail.example.org/didcomm", "https://friend.example/didcomm"
	for _, relays := range [][]string{{domain}, {"http://localhost:4236"}, {lan}, {domain, fallback}, {lan, fallback}, {domain, lan}} {
		owner, file := wallettest.NewAddress(t, relays[0], relays[1:]...), filepath.Join(t.TempDir(), "identity.json")
		wallettest.WantError(t, owner.Save(file), "")
		shown := wallettest.AtTerminal(t, 80, "", identityShow{File: file, Link: true}.Run)
		others, _ := strings.CutPrefix(shown, owner.DID().Invitation(relays[0])+"\n")
		if strings.Contains(others, "has no form") != (relays[0] == lan) || strings.Contains(others, "_oob") != slices.Contains(relays, fallback) {
			t.Errorf("%q: the terminal shows\n%s", relays, shown)
		}
	}
}
