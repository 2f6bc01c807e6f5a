package jsonstring

import (
	"encoding/json/jsontext"
	"slices"
	"strings"
	"testing"
)

func TestPlainTextHasNoByteThatJSONTreatsApart(t *testing.T) {
	for b := range 256 {
		for at := range 19 {
			for _, filler := range []byte{' ', 'A', 0x80, 0xff} {
				text := slices.Repeat([]byte{filler}, 19)
				text[at] = byte(b)
				if got, want := NeedsNoEscape(text), b >= ' ' && b != '\\'; got != want {
					t.Fatalf("NeedsNoEscape(%q) = %v, want %v", text, got, want)
				}
			}
		}
	}
}

func FuzzAStringEndsAndReadsAsForADecoder(f *testing.F) {
	for _, text := range []string{
		`"`, `a"b"`, `{\"a\":\"b\"}"`, `\\"x"`, `\\\""`, `\""`, `\n\u00e4\ud83d\ude00"`, "ä\"", "\xff\"", "\xc3\\\"\xa4\"", "a\nb\"", `\x"`, `\ud83d"`, `\"`,
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		document := []byte(`"` + rest)
		want, errWant := jsontext.NewDecoder(strings.NewReader(string(document))).ReadToken()
		for end := 1; end <= len(document); end++ {
			if !IsWhole(document[:end]) {
				continue
			}
			if got, err := Unquote(document[:end]); (err == nil) != (errWant == nil) || err == nil && got != want.String() {
				t.Fatalf("Unquote(%q) = %q, %v, want %q, %v", document[:end], got, err, want, errWant)
			}
			return
		}
		if errWant == nil {
			t.Errorf("%q has no end, want %q", document, want)
		}
	})
}
