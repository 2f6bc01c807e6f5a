package displayname

import (
	"strings"
	"testing"
)

func TestNamesStayAsTyped(t *testing.T) {
	for _, name := range []string{
		"علی\u200cرضا", "👩\u200d👩\u200d👧", "Zoe\u0308", `O'Brien "Bob"`, `C:\Users\José\new.txt`, "bücher.example",
		"Screenshot at 9.41\u202fAM.png", "山田\u3000太郎", "🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
	} {
		if got := Quote(name); got != `"`+name+`"` {
			t.Errorf("Quote(%+q) = %+q, want the name in quotes", name, got)
		}
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	for text, want := range map[string]string{
		"a\x1b[2J \u009b\x9b":          `a\x1b[2J \u009b\x9b`,
		"a\nb\tc\r\u2028":              `a\nb\tc\r\u2028`,
		"\u202egpj.exe":                `\u202egpj.exe`,
		"a\U000e0041":                  `a\U000e0041`,
		strings.Repeat("é", 2*maxLine): strings.Repeat("é", maxLine) + "...",
	} {
		if got := Line(text); got != want {
			t.Errorf("Line(%+q) = %+q, want %+q", text, got, want)
		}
	}
}
