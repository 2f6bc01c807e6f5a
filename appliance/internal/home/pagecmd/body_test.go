package pagecmd

import (
	"encoding/json"
	"net/url"
	"runtime"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook"
)

func requestWith(contentType, body string) webhook.Request {
	return webhook.Request{Headers: [][2]string{{"Content-Type", contentType}}, Body: []byte(body)}
}

// textOf returns the format and the lines of a part. A star marks each line that offers an option.
func textOf(p part) string {
	text := string(p.Format)
	for _, l := range p.Lines {
		text += "\n" + strings.Repeat(" ", l.Depth) + l.Name + l.Text
		if l.If != "" {
			text += "*"
		}
	}
	return text
}

func TestBodiesAreShownAsTheyWereWritten(t *testing.T) {
	const form = "application/x-www-form-urlencoded; charset=utf-8"
	for _, tt := range []struct{ name, contentType, body, want string }{
		{
			"numbers and order", "application/json", `{"z":12345678901234567890,"2":1.50,"1":[1E3,-0,null],"e":{},"l":[],"s":"\u00e4\/"}`,
			"JSON\n{\n \"z\": 12345678901234567890,*\n \"2\": 1.50,*\n \"1\": [\n  1E3,*\n  -0,*\n  null*\n ],\n \"e\": {},\n \"l\": [],\n \"s\": \"\\u00e4\\/\"*\n}",
		},
		{"only the last of two members matches", "", `{"a":{"b":1},"a":2}`, "JSON\n{\n \"a\": {\n  \"b\": 1\n },\n \"a\": 2*\n}"},
		{"JSON from curl -d", form, "\ufeff [true]\n", "JSON\n[\n true*\n]"},
		{
			"a form", form, "a+b=1%2B1&payload=" + url.QueryEscape(`{"n":1.0}`) + "&other=[1]&payload=[2]&bad=%zz",
			"form\na b = 1+1\npayload = {\n \"n\": 1.0*\n}\nother = [\n 1\n]\npayload = [\n 2\n]\nbad = %zz",
		},
		{"a payload without the type of a form", "text/plain", "payload=[1]", "form\npayload = [\n 1*\n]"},
		{"JSON that is cut off", "application/json", `{"a":`, "text\n{\"a\":"},
		{"lines of JSON", "", "{}\r\n{}\n", "text\n{}\n{}"},
		{"invisible characters", "", "a\u202eb\x1b", `text` + "\n" + `a\u202eb\x1b`},
		{"bytes", "text/plain", "\x1f\x8b\x08", "bytes"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := textOf(partOf(requestWith(tt.contentType, tt.body), maskFor(nil), 0)); got != tt.want {
				t.Errorf("got\n%s\nwant\n%s", got, tt.want)
			}
		})
	}
}

func TestAFieldOffersItsOptionForTheShell(t *testing.T) {
	for _, tt := range []struct{ body, want, onWindows string }{
		{`{"ref":"refs/heads/main"}`, `--if ref=refs/heads/main`, `--if ref=refs/heads/main`},
		{`{"a":[{"n":1.50}]}`, `--if a.0.n=1.50`, `--if a.0.n=1.50`},
		{`{"a.b":"x,y\n"}`, `--if 'a\.b=x\,y\u000a'`, `--if 'a\.b=x\,y\u000a'`},
		{`{"m":"it's \"$(id)\""}`, `--if 'm=it'\''s "$(id)"'`, `--if 'm=it''s \u0022$(id)\u0022'`},
		{`{"-x":1}`, `--if=-x=1`, `'--if=-x=1'`},
	} {
		if runtime.GOOS == "windows" {
			tt.want = tt.onWindows
		}
		got := ""
		for _, l := range partOf(requestWith("", tt.body), maskFor(nil), 0).Lines {
			got += l.If
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.body, got, tt.want)
		}
	}
}

// largeBodies returns bodies of about a size, in the shapes that could freeze a page. None has white space.
func largeBodies(size int) map[string]string {
	return map[string]string{
		"many fields": "[" + strings.Repeat(`{"id":1,"name":"<b>a</b>"},`, size/27) + "0]",
		"one string":  `{"a":"` + strings.Repeat("ä", size/2) + `"}`,
		"long name":   `{"` + strings.Repeat("n", size/2) + `":[` + strings.Repeat("1,", size/4) + "1]}",
		"deep":        strings.Repeat("[", 9000) + strings.Repeat("1,", size/2) + "1" + strings.Repeat("]", 9000),
		"too deep":    strings.Repeat("[", size/2) + strings.Repeat("]", size/2),
	}
}

func TestEachPartOfALargeBodyIsSmall(t *testing.T) {
	for name, body := range largeBodies(1 << 20) {
		for _, from := range []int{0, 300, 9000} {
			p := partOf(requestWith("", body), maskFor(nil), from)
			text, err := json.Marshal(p)
			if err != nil || len(text) > 3*partBytes || len(p.Lines) > partLines || from == 0 && p.Next == 0 {
				t.Errorf("%s from %d: %d lines in %d bytes, the next is %d; %v", name, from, len(p.Lines), len(text), p.Next, err)
			}
		}
	}
}

func TestThePartsMakeTheWholeBody(t *testing.T) {
	bodies := largeBodies(6000)
	bodies["one string"] = largeBodies(3 * partBytes)["one string"]
	for name, body := range bodies {
		var got strings.Builder
		for from, more := 0, true; more; more = from > 0 {
			p := partOf(requestWith("", body), maskFor(nil), from)
			for _, l := range p.Lines {
				got.WriteString(strings.ReplaceAll(l.Name+l.Text, " ", ""))
			}
			from = p.Next
		}
		if got.String() != body {
			t.Errorf("%s: got %d bytes, want the %d of the body", name, got.Len(), len(body))
		}
	}
}
