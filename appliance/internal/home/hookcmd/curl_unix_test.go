//go:build slow && unix

package hookcmd

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"unicode"
)

// A shell runs the command, and the server gets the same request.
func TestCurlSendsTheSameRequest(t *testing.T) {
	all := make([]byte, 256)
	for i := range all {
		all[i] = byte(i)
	}
	for _, tt := range []struct {
		name, method, target string
		header               http.Header
		body                 string
	}{
		{"JSON", "POST", "/gh", http.Header{"Content-Type": {"application/json"}, "User-Agent": {"GitHub-Hookshot/1"}, "Accept": {"*/*"}}, `{"it's":"$(id) \ %s !! ` + "`id`" + `"}`},
		{"no body", "GET", "/x?a[]={1,2}&b=%2f..", nil, ""},
		{"dots and a hash", "DELETE", "/a/../b/./c?x=1#y&z=2", nil, ""},
		{"a file name", "POST", "/", http.Header{"X-Empty": {""}, "X-Two": {"1", "2"}}, "@/etc/passwd"},
		{"backslashes", "POST", `/?a=\`, http.Header{"-V": {"\xe9)\""}, "X-End": {`\\`}}, `C:\\temp \n \'; exit 1 #\`},
		{"line breaks", "PUT", "/", nil, "one\ntwo\n"},
		{"all bytes", "POST", "/?" + "q=\xe9'", http.Header{"X-Latin": {"caf\xe9 100% '\\n\t."}}, string(all)},
		{"escape sequences", "POST", "/", nil, "\x1b[201~\nid\n"},
		{"a large body", "POST", "/", nil, strings.Repeat("0123456789", 120_000)},
	} {
		for _, shell := range []string{"sh", "bash", "zsh", "fish"} {
			t.Run(tt.name+" in "+shell, func(t *testing.T) {
				t.Parallel()
				var got *http.Request
				var gotBody []byte
				server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					gotBody, _ = io.ReadAll(r.Body)
					got = r
				}))
				defer server.Close()
				r, err := http.NewRequest(tt.method, server.URL+"/", nil)
				if err != nil {
					t.Fatal(err)
				}
				r.URL.Path, r.URL.RawQuery, _ = strings.Cut(tt.target, "?")
				if tt.header != nil {
					r.Header = tt.header
				}
				command := curl(r, []byte(tt.body))
				i := strings.IndexFunc(command, func(c rune) bool { return !unicode.IsPrint(c) && c != '\n' })
				if i >= 0 {
					t.Errorf("the command has the character %q", command[i])
				}
				sh := exec.Command(shell)
				sh.Stdin = strings.NewReader(command)
				if out, err := sh.CombinedOutput(); err != nil {
					t.Fatalf("%v: %s\n%.1000s", err, out, command)
				}
				got.Header.Del("Content-Length")
				if got.Method != tt.method || got.RequestURI != tt.target || !maps.EqualFunc(got.Header, r.Header, equalValues) || !bytes.Equal(gotBody, []byte(tt.body)) {
					t.Errorf("%.2000s\nsends %s %s %q with %d bytes\n want %s %s %q with %d bytes", command, got.Method, got.RequestURI, got.Header, len(gotBody), tt.method, tt.target, r.Header, len(tt.body))
				}
			})
		}
	}
}

func equalValues(a, b []string) bool { return strings.Join(a, "\n") == strings.Join(b, "\n") }
