package systemd_test

import (
	"testing"

	"github.com/holdmail/holdmail/systemd"
)

func TestWordsAndPathsAreQuoted(t *testing.T) {
	for _, tt := range []struct{ text, word, path string }{
		{"/mnt/mail", "/mnt/mail", "/mnt/mail"},
		{"", `""`, `""`},
		{";", `";"`, `";"`},
		{"/My Disk", `"/My Disk"`, `"/My Disk"`},
		{"/100%h/$HOME", "/100%%h/$$HOME", "/100%%h/$HOME"},
		{`/a"b'c\`, `"/a\"b'c\\"`, `"/a\"b'c\\"`},
		{"/a:b", `"/a:b"`, `"/a:b"`},
		{"/Büro", `"/Büro"`, `"/Büro"`},
		{"/a\nUser=root", `"/a\x0aUser=root"`, `"/a?User=root"`},
	} {
		if got := systemd.Quote(tt.text); got != tt.word {
			t.Errorf("Quote(%q) = %s, want %s", tt.text, got, tt.word)
		}
		if got := systemd.QuotePath(tt.text); got != tt.path {
			t.Errorf("QuotePath(%q) = %s, want %s", tt.text, got, tt.path)
		}
	}
}
