package opening_test

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

const wales = "\U0001f3f4\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f"

func wantText(t *testing.T, text string, columns int, want string) {
	t.Helper()
	_, got, _ := strings.Cut(printed(t, opening.Message{Text: &text}, columns), " UTC\n")
	if want = "  | " + strings.ReplaceAll(want, "\n", "\n  | ") + "\n\n"; got != want {
		t.Errorf("%+q is printed as %+q, want %+q", text, got, want)
	}
}

func TestOrdinaryTextIsPrintedAsItIs(t *testing.T) {
	for _, text := range []string{
		"สวัสดี\u200bครับ", "Zucker\u00addose", "Auf\u200clage", "1\u2060€", "ᠬᠠᠷ\u180eᠠ", "\u06dd١", "\uf8ff",
		wales + wales, "1\ufe0f\u20e3", "❤\ufe0f\u200d🔥", "\U0001fac6", "🧑\u200d\U0001faef\u200d🧑",
	} {
		wantText(t, text, 0, text)
	}
}

func TestWhatCanCommandOrReorderTheTerminalIsLeftOutOrEscaped(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffa\u200e\u200f\u061cb":         "ab",
		"\u202a+1 555\u202c \u2068Ann\u2069": "+1 555 Ann",
		"a\u202egpj\u202d":                   `a\u202egpj\u202d`,
		"\x1b\u009b\x9b\u2028\u206e\uffff":   `\x1b\u009b\x9b\u2028\u206e\uffff`,
		"a\U000e0068\U000e0080":              `a\U000e0068\U000e0080`,
		wales + "\U000e0068":                 wales + `\U000e0068`,
		"\U0001f3f4\U000e0020\U000e007f":     "\U0001f3f4" + `\U000e0020\U000e007f`,
	} {
		wantText(t, text, 0, want)
	}
}

func TestALineIsBrokenBetweenClusters(t *testing.T) {
	wantText(t, "abcdef"+wales, 20, "abcdef\n"+wales)
	wantText(t, "abc👩\u200d👧", 10, "abc\n👩\u200d👧")
	wantText(t, "🇩🇪🇫🇷", 10, "🇩🇪\n🇫🇷")
	wantText(t, "abcdee\u0301", 10, "abcde\ne\u0301")
	wantText(t, strings.Repeat("👩\u200d", 3), 10, "👩\u200d👩\n\u200d👩\u200d")
}

func TestAWordThatFitsOnALineIsNotCut(t *testing.T) {
	for text, want := range map[string]string{
		"is Kx7-Pq2 ok":    "is \nKx7-Pq2 \nok",
		"12345678 abcdefg": "12345678\n abcdefg",
		"viele Grüße":      "viele \nGrüße",
		"a\tsecret":        "a    \nsecret",
		"密码是Kx7mPq。":       "密码是\nKx7mPq。",
		"a 0123456789":     "a 012345\n6789",
	} {
		wantText(t, text, 12, want)
	}
}

func TestABrowserGetsLineEndsAndTheMarksOfRightToLeftLines(t *testing.T) {
	for text, want := range map[string]string{
		"a\u2028b\u2029c\r\nd":                          "a\nb\nc\nd",
		"קוד \u20661 2\u2069\u2028call \u202a1 2\u202c": "קוד \u20661 2\u2069\ncall 1 2",
		"رقم \u200e+1\ufeff":                            "رقم \u200e+1",
		"\u200f\u061c١٢ é":                              "١٢ é",
		"קוד \u202eexe":                                 `קוד \u202eexe`,
	} {
		if got := opening.ForBrowser(text); got != want {
			t.Errorf("ForBrowser(%+q) = %+q, want %+q", text, got, want)
		}
	}
	if got, want := opening.Escaped("דן\u200f\u2028"), `דן\u2028`; got != want {
		t.Errorf("a name is %+q, want %+q", got, want)
	}
}
