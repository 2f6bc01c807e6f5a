package identitycmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/cryptotest"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// The example of the manual.
const (
	keptRelay   = "https://mail.example.org/didcomm"
	keptPhrase  = "wolf disagree donkey arena pumpkin twenty crouch head cross slam rent amazing"
	keptWarning = "Whoever has these words can read your mail and write in your name. Keep them away from this computer, with this line:"
	keptLine    = "    holdmail identity import --relay " + keptRelay
)

func TestThePhraseIsAcceptedWithWhatOwnersAreToldToKeep(t *testing.T) {
	owner, _ := savedWithPhrase(t, keptRelay)
	phrase, columns := owner.Phrase(), ""
	for i, words := 0, strings.Fields(phrase); i < 6; i++ {
		columns += fmt.Sprintf("%d. %.4s\t%d. %.4s\n", i+1, words[i], i+7, words[i+6])
	}
	for name, text := range map[string]string{
		"the line after it":    phrase + "\n" + keptLine + "\n",
		"the line before it":   keptLine + "\r\n\r\n" + phrase,
		"all on one line":      phrase + keptLine,
		"the whole screen":     "pi$ holdmail identity show --phrase\n" + phrase + "\n" + keptWarning + "\n" + keptLine + "\npi$ ",
		"the set-up's screen":  "AGE-SECRET-KEY-1QQ8Z\nThe recovery phrase brings back your identity.\n" + phrase + "\n" + keptWarning + "\n" + keptLine,
		"a label and a date":   "Holdmail, 29.12.2026\nRecovery phrase: " + phrase + "\n" + keptLine + ".",
		"columns":              "My 12 words\n" + columns + keptLine,
		"a comment":            phrase + "\n#" + keptLine,
		"a quoted URL":         phrase + "\nholdmail identity import --relay='" + keptRelay + "'",
		"an editor's spelling": phrase + "\nHoldmail identity import –relay\n“mail.example.org”",
	} {
		for way, i := range map[string]identityImport{"alone": {}, "--relay": {Relay: new(keptRelay)}, "the DID": {DID: string(owner.DID())}} {
			if got, err := i.identityOf(t.Context(), []byte(text)); err != nil || got.DID() != owner.DID() {
				t.Errorf("%s, with %s: error = %v, want the identity", name, way, err)
			}
		}
	}
}

func TestATypedRelayWinsOverTheLine(t *testing.T) {
	text := keptPhrase + "\nholdmail identity import --relay ftp://wrong"
	_, err := identityImport{Relay: new(keptRelay)}.identityOf(t.Context(), []byte(text))
	wallettest.WantError(t, err, "")
}

func TestAMistakeInAKeptPhraseIsNamed(t *testing.T) {
	mistyped := strings.Replace(keptPhrase, "pumpkin", "bumpkin", 1)
	for text, want := range map[string]string{
		mistyped + "\n" + keptLine:                      "word 5 of the recovery phrase is mistyped",
		mistyped + "\n" + keptWarning + "\n" + keptLine: "leave out all other text",
		keptLine: "want a recovery phrase",
	} {
		_, err := identityImport{}.identityOf(t.Context(), []byte(text))
		wallettest.WantError(t, err, want)
	}
}

// An address with a fallback. Nothing listens at its ports.
const (
	pairPhrase = "jewel wood borrow smart over pistol night island attract captain raw visit"
	pairLine   = "holdmail identity import --relay http://127.0.0.1:1/didcomm --fallback http://127.0.0.1:2/x"
	pairDID    = "did:peer:2.Ez6LSefVDugdceFp6YLvH2RekZVw6uL9NtvpouEfT7JC7374W.Vz6Mkr2GJCS1EDVz8jAzX8cMjbPqrcsV1Tdb6D9rHWxfmDxGh" +
		".SeyJ0IjoiZG0iLCJzIjp7InVyaSI6Imh0dHA6Ly8xMjcuMC4wLjE6MS9kaWRjb21tIiwiYSI6WyJkaWRjb21tL3YyIl19fQ" +
		".SeyJ0IjoiZG0iLCJzIjp7InVyaSI6Imh0dHA6Ly8xMjcuMC4wLjE6Mi94IiwiYSI6WyJkaWRjb21tL3YyIl19fQ"
)

func TestThePhraseChecksBothRelaysInTheirOrder(t *testing.T) {
	first, second := new("localhost:1"), new("127.0.0.1:2/x")
	for name, tt := range map[string]struct {
		flags identityImport
		line  string
		want  error
	}{
		"both flags":           {flags: identityImport{Relay: first, Fallback: second}},
		"the DID":              {flags: identityImport{DID: pairDID}},
		"the line":             {line: pairLine + "."},
		"the line and --relay": {flags: identityImport{Relay: first}, line: pairLine},
		"an editor's line":     {line: "Holdmail identity import –relay “localhost:1”\r\n–fallback “localhost:2/x”"},
		"a forgotten fallback": {flags: identityImport{Relay: first}, want: identity.ErrOtherRelay},
		"a mistyped fallback":  {flags: identityImport{Relay: first, Fallback: new("127.0.0.1:2/y")}, want: identity.ErrOtherRelay},
		"the other order":      {flags: identityImport{Relay: second, Fallback: first}, want: identity.ErrOtherRelay},
	} {
		got, err := tt.flags.identityOf(t.Context(), []byte(pairPhrase+"\n"+tt.line))
		if !errors.Is(err, tt.want) || err == nil && (got.DID() != pairDID || len(got.Relays()) != 2) {
			t.Errorf("%s: error = %v, want %v, and otherwise the address with both relays", name, err, tt.want)
		}
	}
}

// A phrase that fits two spellings of its relays, and the seed with which it is the first to be drawn.
const (
	doublePhrase = "expand bright crop patch timber congress region miracle father puzzle front inch"
	doubleSeed   = 1272
)

var doubleRelays = [2][]string{{"http://127.0.0.1:1/didcomm", "http://127.0.0.1:2/x"}, {"http://127.0.0.1:1", "http://localhost:2"}}

func TestANewPhraseFitsOnlyOneSpellingOfItsRelays(t *testing.T) {
	cryptotest.SetGlobalRandom(t, doubleSeed)
	if first, err := identity.NewAddressAt(doubleRelays[0]); err != nil || first.Phrase() != doublePhrase {
		t.Fatalf("the seed does not draw the phrase that fits twice; error = %v", err)
	}
	cryptotest.SetGlobalRandom(t, doubleSeed)
	created, err := newAddress(doubleRelays[0])
	wallettest.WantError(t, err, "")
	if _, err := identity.RecoverAt([]byte(created.Phrase()), doubleRelays[1]); !errors.Is(err, identity.ErrOtherRelay) {
		t.Errorf("with the other spelling: error = %v, want %v", err, identity.ErrOtherRelay)
	}
}

func TestAnImportNamesTheOtherAddressOfAPhrase(t *testing.T) {
	for phrase, want := range map[string]string{doublePhrase: "import --relay " + strings.Join(doubleRelays[1], " --fallback "), pairPhrase: ""} {
		_, said := wallettest.Printed(t, func() error {
			_, err := identityImport{}.identityOf(t.Context(), []byte(phrase+"\n"+pairLine))
			return err
		})
		wallettest.WantSaid(t, said, want)
	}
}

// savedWithPhrase saves a new address that has a recovery phrase, and returns it and its file.
func savedWithPhrase(t *testing.T, endpoint string) (*identity.Identity, string) {
	t.Helper()
	created, err := newAddress([]string{endpoint})
	if err != nil {
		t.Fatal(err)
	}
	return wallettest.Save(t, created)
}

func TestAnAddressWithTwoPersonasAtOneRelayIsRecovered(t *testing.T) {
	const work, home = "https://a.invalid/didcomm/as/work", "https://a.invalid/didcomm/as/home"
	created, err := newAddress([]string{work, home})
	if err != nil {
		t.Fatal(err)
	}
	recovered, err := recoverAddress(t.Context(), work, new(home), []byte(created.Phrase()))
	if err != nil || recovered.DID() != created.DID() {
		t.Errorf("recovered %v, %v; want %s", recovered, err, created.DID())
	}
}
