package redis

import (
	"bytes"
	"encoding/json/jsontext"
	"testing"
)

func TestEscapesAreThoseOfTheLibrary(t *testing.T) {
	for _, around := range []string{"A", " ", "é", "\u2028", `"`} {
		for before := range 17 {
			for c := range 256 {
				text := append(bytes.Repeat([]byte(around), before), byte(c))
				text = append(text, bytes.Repeat([]byte(around), 9)...)
				want, errWant := jsontext.AppendQuote(nil, text)
				got, err := appendEscaped([]byte(`"`), text)
				if (err == nil) != (errWant == nil) || err == nil && string(got)+`"` != string(want) {
					t.Fatalf("%q is escaped as %s, %v; want %s, %v", text, got, err, want, errWant)
				}
			}
		}
	}
}
