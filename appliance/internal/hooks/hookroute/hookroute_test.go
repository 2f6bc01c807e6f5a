package hookroute_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookroute"
)

func TestPathBelow(t *testing.T) {
	for url, want := range map[string]string{
		"https://r/hooks/x":              "",
		"https://r/hooks/x?a=/hooks/x/b": "",
		"https://r/hooks/x/":             "/",
		"https://r/hooks/x/a/%2e/b?c":    "/a/%2e/b",
		"https://r/base/hooks/x//a":      "//a",
		"https://r/hooks/hooks/x/a":      "/a",
		"https://r/hooks/y/hooks/x/a":    "/a",
		"https://r/hooks/x/hooks/x":      "/hooks/x",
		"/hooks/x/a":                     "/a",
		"https://r/hooks/%78/a":          "none",
		"https://r/hooks/xx/a":           "none",
		"https://r/hooks//x":             "none",
		"https://r/hook/x":               "none",
		"https://r/hooks?/hooks/x":       "none",
		"https://r/hooks/":               "none",
		"https://r/x":                    "none",
		"https://r/hooks/x%2Fa":          "none",
		"https://r/hooks/x;/a":           "none",
	} {
		got, found := hookroute.PathBelow(url, func(id string) bool { return id == "x" })
		if !found {
			got = "none"
		}
		if got != want {
			t.Errorf("PathBelow(%s) = %q, want %q", url, got, want)
		}
	}
}
