package hooks

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The relay reserves memory for the largest plaintext that a delivery of a given size can have.
func TestPlaintextIsNeverLargerThanExpected(t *testing.T) {
	a := New(Options{MaxBody: 1 << 10, PublicURL: "https://relay.example"})
	lines := func(name, value string) http.Header {
		h := http.Header{}
		for size := 0; size < 36<<10; size += len(name) + len(value) + len(":\r\n") {
			h[name] = append(h[name], value)
		}
		return h
	}
	for name, r := range map[string]struct {
		path, body string
		headers    http.Header
	}{
		"a text":              {"/hooks/a", strings.Repeat("a", 1<<10), nil},
		"quotes":              {"/hooks/a", strings.Repeat(`"`, 1<<10), nil},
		"control characters":  {"/hooks/a", strings.Repeat("\x01", 1<<10), nil},
		"empty headers":       {"/hooks/a", "", lines("A", "")},
		"letters in Latin-1":  {"/hooks/a", "\xff", lines("A", "\xe9")},
		"a header of quotes":  {"/hooks/a", "", lines("A", strings.Repeat(`"`, 30_000))},
		"a header in Latin-1": {"/hooks/a", "", lines("A", strings.Repeat("\xe9", 30_000))},
		"a long query":        {"/hooks/a?" + strings.Repeat(`\`, 30_000), "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			request := httptest.NewRequest(http.MethodPost, "/hooks/a", nil)
			request.Header, request.RequestURI = r.headers, r.path
			got := int64(len(a.request(request, []byte(r.body)).AppendJSON(nil)))
			size := int64(len(r.body)) + headerSize(request)
			if got > 2*size+1<<10 {
				t.Errorf("%d bytes, want at most twice %d", got, size)
			}
			if limit := PlaintextFor(a.MaxBody); got > limit {
				t.Errorf("%d bytes, want at most %d", got, limit)
			}
		})
	}
}
