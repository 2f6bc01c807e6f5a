package terminal_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

func TestText(t *testing.T) {
	for _, tt := range []struct{ name, text, want string }{
		{"plain", "holdmail: \"a\\b\"\n\tnext", "holdmail: \"a\\b\"\n\tnext"},
		{"letters of any language", "/home/jürgen/почта/手紙", "/home/jürgen/почта/手紙"},
		{"the title of a window", "\x1b]0;hacked\a", `\x1b]0;hacked\a`},
		{"a line that is written over", "refused\rok     ", `refused\rok     `},
		{"a C1 control character", "\u009b2J", `\u009b2J`},
		{"the same as a single byte", "\x9b2J", `\x9b2J`},
		{"delete", "a\x7f", `a\x7f`},
		{"the other direction", "a\u202egpj.exe\u2066", `a\u202egpj.exe\u2066`},
		{"invisible characters", "a\u200b\u00ad\ufeff\U000e0041", `a\u200b\u00ad\ufeff\U000e0041`},
		{"a replacement character", "\ufffd", "\ufffd"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := terminal.Text(tt.text); got != tt.want {
				t.Errorf("Text(%q) = %q, want %q", tt.text, got, tt.want)
			}
		})
	}
}

func TestLine(t *testing.T) {
	if got, want := terminal.Line("a\nholdmail: Û[2J"), `a\nholdmail: \u00db[2J`; got != want {
		t.Errorf("Line = %q, want %q", got, want)
	}
	for _, text := range []string{strings.Repeat("x", 1<<20), strings.Repeat("\x1b", 400)} {
		if got := terminal.Line(text); len(got) > 510 || !strings.HasSuffix(got, "...") {
			t.Errorf("a line of %d bytes has %d afterwards, and ends with %q", len(text), len(got), got[len(got)-5:])
		}
	}
}

// JSON must mean the same as before, and have only characters that every terminal shows.
func FuzzJSON(f *testing.F) {
	f.Add("é\u009b\x7f\u202e😀\U000e0041\u2028\x00\"\\<&>")
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) {
			return
		}
		var out bytes.Buffer
		encoder := json.NewEncoder(terminal.JSON(&out))
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(text); err != nil {
			t.Fatal(err)
		}
		if i := bytes.IndexFunc(out.Bytes()[:out.Len()-1], func(c rune) bool { return c < ' ' || c > '~' }); i >= 0 {
			t.Errorf("%q was written as %q", text, out.Bytes())
		}
		var got string
		if err := json.Unmarshal(out.Bytes(), &got); err != nil || got != text {
			t.Errorf("%q came back as %q, %v", text, got, err)
		}
	})
}

func FuzzText(f *testing.F) {
	f.Add("\x1b[2J\x9b\u009b\u202e")
	f.Fuzz(func(t *testing.T, text string) {
		for _, c := range terminal.Text(text) {
			if !unicode.IsPrint(c) && c != '\n' && c != '\t' {
				t.Errorf("Text(%q) has %q", text, c)
			}
		}
		for _, c := range terminal.Line(text) {
			if c < ' ' || c > '~' {
				t.Errorf("Line(%q) has %q", text, c)
			}
		}
	})
}
