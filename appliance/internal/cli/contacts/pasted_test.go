package contacts

import (
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

const (
	keys    = "did:peer:2.Ez6LSj72tK8brWgZja8NLRwPigth2T9QRiG1uH9oKZuKjdh9p.Vz6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp"
	address = keys + ".SeyJ0IjoiZG0iLCJzIjoiaHR0cHM6Ly9hLmV4YW1wbGUifQ"
	cid     = "did:cid:bagaaieraabcdefghijklmnopqrstuvwxyz234567abcdefghijklmnopqrst"
)

func wrap(text, lineBreak string) string {
	return strings.Join(regexp.MustCompile(`.{1,37}`).FindAllString(text, -1), lineBreak)
}

func TestTheMarksAroundADIDAreLeftOut(t *testing.T) {
	for _, want := range []string{address, cid, "did:web:ann.example", "did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp"} {
		for _, form := range []string{
			"X", " X\r\n", `"X"`, "'X'", "<X>", "(X)", "[X]", "`X`", "```\nX\n```", "**X**", "“X”", "„X“", "« X »", "「X」。", "> > X",
			"X.", "X,", "X;", "X!", "X?", `"X".`, `"X."`, "(<X>).", "\u2068X\u2069", "\ufeffX", "X .",
		} {
			text := strings.Replace(form, "X", want, 1)
			if got, warning, err := ParseDID(text); string(got) != want || warning != "" || err != nil {
				t.Errorf("ParseDID(%q) = %q, %q, %v; want %q", text, got, warning, err, want)
			}
		}
	}
}

func TestAWrappedDIDIsJoined(t *testing.T) {
	for _, want := range []string{address, cid} {
		for _, lineBreak := range []string{"\n", "\r\n", " ", " \r\n  ", "\n> ", "\n>> ", " > ", "\n  | ", "\u200b", "\u00ad\n", "\u00a0"} {
			text := "<" + wrap(want, lineBreak) + ">."
			if got, warning, err := ParseDID(text); string(got) != want || warning != "" || err != nil {
				t.Errorf("ParseDID(%q) = %q, %q, %v; want %q", text, got, warning, err, want)
			}
		}
	}
}

func TestNoTextSilentlyBecomesAnotherDID(t *testing.T) {
	for _, tt := range []struct {
		text string
		want did.ID
		says string // in the warning or the error
	}{
		{"did:web:ann.example\nThanks", "", "in one piece"},
		{"did:web:ann.example. Bob", "", "in one piece"},
		{cid + " and", "", "in one piece"},
		{address + ".\nSee you", "", "mistyped"},
		{address + " " + address, "", "mistyped"},
		{keys + "...", "", "mistyped"},
		{keys + "…", "", "is not a DID"},
		{"did:web:ann.example:", "", "is not a DID"},
		{"_did:web:a.example:ann_", "", "is not a DID"},
		{"did:web:a.example:ann\xff", "", "is not a DID"},
		{"", "", "is not a DID"},
		{keys + ".", keys, "has no endpoint"},
		{"did:web:a.example:ann.", "did:web:a.example:ann.", "counts as part of"},
		{address + "==", "", "padding"},
		{address + "%3D%3D", "", "padding"},
		{"<" + address + "==.Se30>.", "", "padding"},
		{"did:jwk:e30=", "", "padding"},
	} {
		got, said, err := ParseDID(tt.text)
		if err != nil {
			said = err.Error()
		}
		if got != tt.want || !strings.Contains(said, tt.says) {
			t.Errorf("ParseDID(%q) = %q, %q; want %q, %q", tt.text, got, said, tt.want, tt.says)
		}
	}
}

func TestALineOfTheFileMayHaveAPastedDID(t *testing.T) {
	for line, want := range map[string]Contact{
		"Mum & Dad <" + address + "> private": {"Mum & Dad", address, true},
		"ann " + wrap(address, " ") + ".":     {"ann", address, false},
		"ann " + cid + ".":                    {"ann", cid, false},
		"ann did:web:a.example:ann.":          {"ann", "did:web:a.example:ann.", false},
		"ann <did:web:a.example:ann.>":        {},
		"ann " + keys + ".":                   {},
		"ann did:web:a.example privat":        {},
		"ann " + address + " privat":          {},
		"ann, " + address:                     {},
		"ann = " + address:                    {},
	} {
		got, err := parse(line)
		if (err != nil) != (want == Contact{}) || err == nil && got != want {
			t.Errorf("parse(%q) = %+v, %v; want %+v", line, got, err, want)
		}
	}
}
