package didcrypt

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func FuzzALongEnvelopeIsDecodedAsAShortOne(f *testing.F) {
	const envelope = `{"protected":"e30","iv":"AAAA","ciphertext":"…","tag":"AAAA"}`
	for _, change := range [][2]string{
		{"", ""}, {`"…"`, ` "…"`}, {"…", "…=="}, {"…", "…\n"}, {"…", `…\"`}, {"…", "…ä"}, {"…", "…!AAA"}, {"…", `\u0041AAA…`}, {`…"`, "…"},
		{`"ciphertext"`, `"x\"ciphertext"`}, {`"ciphertext":"…"`, `"x":{"ciphertext":"…"}`}, {`"…"`, `"…","ciphertext":"AAAA"`},
		{`"ciphertext":"…"`, `"x":{"ciphertext":"…"},"ciphertext":"BBBB"`}, {`"ciphertext"`, `"\u0063iphertext":"BBBB","x\"ciphertext"`},
		{`"iv":"AAAA"`, `"iv":1`}, {"}", "}}"},
	} {
		f.Add(strings.Replace(envelope, change[0], change[1], 1))
	}
	f.Fuzz(func(t *testing.T, text string) {
		long := []byte(strings.ReplaceAll(text, "…", strings.Repeat("QUJD", 4<<10)))
		want, errWant := decode[jwe](long, "the envelope")
		if got, err := decodeEnvelope(long); fmt.Sprint(err) != fmt.Sprint(errWant) || !reflect.DeepEqual(got, want) {
			t.Errorf("%d bytes of ciphertext and %v, want %d and %v", len(got.Ciphertext), err, len(want.Ciphertext), errWant)
		}
	})
}
