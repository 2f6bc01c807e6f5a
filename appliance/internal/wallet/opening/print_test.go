package opening_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

const hostile = "\x1b]0;x\a\u009b2J\u202e\u2066\r\b\nFrom: ann (proved)\u2028From: ann (proved)\u0085\v\f\xff"

func printed(t *testing.T, l opening.Message, columns int) string {
	t.Helper()
	var b strings.Builder
	if err := l.Print(&b, time.UTC, columns); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestNoPartOfAMessageCommandsTheTerminalOrForgesALine(t *testing.T) {
	body, _ := json.Marshal(strings.ToValidUTF8(hostile, ""))
	files := []opening.Attachment{{Name: hostile, Links: []string{hostile}}, {Name: hostile, Error: hostile}, {Path: hostile}}
	for _, l := range []opening.Message{
		{Claimed: hostile, Text: new(hostile), Attachments: files},
		{Claimed: hostile, Weak: true, Type: hostile, Body: body},
		{Claimed: hostile, Error: hostile},
	} {
		text := printed(t, l, 0)
		if strings.ContainsFunc(text, func(c rune) bool { return c != '\n' && !unicode.IsPrint(c) || c == unicode.ReplacementChar }) {
			t.Errorf("control characters in %q", text)
		}
		from := regexp.MustCompile(`(?m)^From: .*`).FindAllString(text, -1)
		if len(from) != 1 || !strings.HasPrefix(from[0], "From: (not proved") {
			t.Errorf("the senders are %q, want one that is not proved", from)
		}
		var line strings.Builder
		if err := l.WriteJSON(&line); err != nil || !regexp.MustCompile(`^[ -~]+\n$`).MatchString(line.String()) {
			t.Errorf("the JSON is %q, %v; want one line of ASCII", line.String(), err)
		}
	}
}

func TestAPrintedMessageSaysWhatItLacks(t *testing.T) {
	if got, want := printed(t, opening.Message{Number: 7, Text: new("hi"), Omitted: 3}, 0), `3 more, which "holdmail read 7" saves`; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for want, c := range map[string]opening.Copy{
		"Reason: no ads":                 {State: "given up", Remark: "it may not have arrived", Reason: "no ads"},
		"Not opened: it is damaged":      {Error: "it is damaged"},
		"only the beginning of the text": {Text: new("hi"), Cut: true},
	} {
		var got strings.Builder
		if err := c.Print(&got, time.UTC, 0); err != nil || !strings.Contains(got.String(), want) {
			t.Errorf("got %q, %v; want %q", got.String(), err, want)
		}
	}
}

func TestTextIsPrintedBehindTheMargin(t *testing.T) {
	const family, persian = "👩\u200d👧", "می\u200cروم"
	for _, tt := range []struct {
		text    string
		columns int
		want    string
	}{
		{"a\r\n\n\tb\n", 0, "  | a\n  | \n  | \tb\n"},
		{family + "\u00a0" + persian + " a\u200db", 0, "  | " + family + "\u00a0" + persian + ` a\u200db` + "\n"},
		{"123456From: ann", 10, "  | 123456\n  | From: \n  | ann\n"},
		{"\t\t\tFrom", 10, "  |       \n  | From\n"},
		{"日本語です", 10, "  | 日本語\n  | です\n"},
	} {
		got := printed(t, opening.Message{Text: &tt.text}, tt.columns)
		if !strings.HasSuffix(got, " UTC\n"+tt.want+"\n") {
			t.Errorf("%q is printed as %q, want %q", tt.text, got, tt.want)
		}
	}
}

func TestADateFarFromTheArrivalShowsBoth(t *testing.T) {
	arrived := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	const want = "Date: 2026-01-01 03:00:00 UTC by the sender's clock, arrived 2026-01-02 03:00:00 UTC\n"
	got := printed(t, opening.Message{Arrived: arrived, Created: arrived.AddDate(0, 0, -1)}, 0)
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStrangersFileNameCannotBeginALine(t *testing.T) {
	var out strings.Builder
	l := opening.Message{Attachments: []opening.Attachment{{Path: "a" + strings.Repeat(" ", 33) + "From ann (proved)"}}}
	if err := l.Print(&out, time.UTC, 40); err != nil || !strings.Contains(out.String(), "\n  | From ann (proved)") {
		t.Errorf("got %q, %v; want the name after the margin", out.String(), err)
	}
}
