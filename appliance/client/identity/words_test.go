package identity

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
)

func TestWordListIsThatOfTheStandard(t *testing.T) {
	if got, want := fmt.Sprintf("%x", sha256.Sum256([]byte(english))), "2f5eed53a4727b4bf8880d8f3f199efc90e58503646d9ff8eff3a2ed3b24dbda"; got != want {
		t.Errorf("SHA-256 is %s, want %s", got, want)
	}
}

// The valid phrases are test vectors of BIP 39.
func TestPhraseIsChecked(t *testing.T) {
	const legal = "legal winner thank year wave sausage worth useful legal winner thank "
	for text, want := range map[string]string{
		legal + "yellow": "<nil>", strings.Repeat("zoo ", 17) + "when": "<nil>", strings.Repeat("zoo ", 23) + "vote": "<nil>",
		strings.Repeat("abandon, ", 23) + "art": "<nil>",
		"1. legal 2. winner 3. thank 4. year 5. wave 6. sausage 7) worth 8 useful 9 legal 10 winner 11 thank 12 yellow": "<nil>",
		legal + "yelow": "word 12 ", legal + "year": "checksum", "winner legal" + legal[12:] + "yellow": "checksum",
		legal: "not 11", strings.Repeat("zoo ", 24): "checksum",
	} {
		words, err := phraseWords(text)
		got := fmt.Sprint(cmp.Or(err, checkPhrase(words)))
		if !strings.Contains(got, want) || strings.Contains(got, "yelow") {
			t.Errorf("%q: %s, want %q", text, got, want)
		}
	}
}
