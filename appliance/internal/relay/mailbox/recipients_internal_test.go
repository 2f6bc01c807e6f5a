package mailbox

import (
	"fmt"
	"strings"
	"testing"
)

const longEnvelope = `{"protected":"e30","ciphertext":"…","recipients":[{"header":{"kid":"did:cid:ann#k"}}]}`

// lengthened replaces each … with a text that is too long to be copied.
func lengthened(text string) []byte {
	return []byte(strings.ReplaceAll(text, "…", strings.Repeat("A", 8<<10)))
}

func TestALongCiphertextIsNotParsed(t *testing.T) {
	for _, text := range []string{longEnvelope, strings.Replace(longEnvelope, `:"…`, `: "…`, 1)} {
		if got, want := string(withShortCiphertext(lengthened(text))), strings.Replace(text, "…", "A", 1); got != want {
			t.Errorf("shortened to %.200s, want %s", got, want)
		}
	}
}

func FuzzAShortenedEnvelopeIsJudgedAlike(f *testing.F) {
	for _, change := range [][2]string{
		{"", ""}, {"…", "…\n"}, {"…", `…\"`}, {"…", `…\x`}, {"…", `\u0041…`}, {`"…"`, `"","x":"…"`}, {`…"`, "…"},
		{`"ciphertext"`, `"x\"ciphertext"`}, {`"ciphertext":"…"`, `"x":{"ciphertext":"…"}`}, {`"e30",`, `"e30`},
		{`"…"`, `"…","ciphertext":"A"`}, {`"…"`, `["…"]`}, {"#k", "#…"}, {"]}", "]}…"}, {`"ciphertext"`, `"kid":"ciphertext"`},
	} {
		f.Add(strings.Replace(longEnvelope, change[0], change[1], 1))
	}
	f.Fuzz(func(t *testing.T, text string) {
		packed := lengthened(text)
		want, got := fmt.Sprint(parseRecipients(packed, 3, nil)), fmt.Sprint(parseRecipients(withShortCiphertext(packed), 3, nil))
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}
