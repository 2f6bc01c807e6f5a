package target_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
)

func TestParseURL(t *testing.T) {
	for text, ok := range map[string]bool{
		"http://127.0.0.1:3000/{hook}": true, "https://app.lan/x?hook={hook}": true, "http://localhost:3000": true,
		"": false, "127.0.0.1:3000": false, "ftp://x/": false, "http://{hook}.lan/": false, "http:///x": false,
		"http://app.lan/?{hook}=1": false,
	} {
		if _, err := target.ParseURL(text); (err == nil) != ok {
			t.Errorf("ParseURL(%q): %v, want it accepted: %v", text, err, ok)
		}
	}
}

func TestStringHidesThePassword(t *testing.T) {
	for text, want := range map[string]string{
		"http://app.lan/{hook}?a=%2f":                "http://app.lan/{hook}?a=%2f",
		"http://ann:hunter2@app.lan/{hook}?a={hook}": "http://ann:xxxxx@app.lan/{hook}?a={hook}",
	} {
		if got := parseURL(t, text).String(); got != want {
			t.Errorf("String of %s = %s, want %s", text, got, want)
		}
	}
}
