package node

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

func TestTheReasonOfTheNodeIsFitForTheLog(t *testing.T) {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	io.WriteString(z, "Invalid operation")
	z.Close()
	for _, tt := range []struct{ body, encoding, want string }{
		{"Error: Invalid DID: unknown\n", "", "Error: Invalid DID: unknown"},
		{"one\r\nlevel=ERROR \x1b[2J\xff", "", `one level=ERROR \x1b[2J\xff`},
		{`{"error":"did:cid:bob is gone"}`, "", `{"error":"[hidden] is gone"}`},
		{"GET /did%3Acid%3Abob failed", "", "GET /[hidden] failed"},
		{"no block bagaaiera" + strings.Repeat("x", 52), "", "no block [hidden]"},
		{"ENOTFOUND ann.example", "", "ENOTFOUND [hidden]"},
		{strings.Repeat("long ", 10_000), "", strings.Repeat("long ", 100) + "..."},
		{zipped.String(), "gzip", "Invalid operation"},
		{"unreadable", "br", ""},
		{"", "", ""},
	} {
		answer := &http.Response{Header: http.Header{"Content-Encoding": {tt.encoding}}, Body: io.NopCloser(strings.NewReader(tt.body))}
		got := ""
		if err := reasonOf(answer, "did:web:Ann.example%3A8443"); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("the reason in %.80q is %q, want %q", tt.body, got, tt.want)
		}
	}
}

func TestAReasonThatStallsIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body, w := io.Pipe()
		go io.WriteString(w, "half")
		if got := reasonOf(&http.Response{Body: body}, ""); got == nil || got.Error() != "half" {
			t.Errorf("the reason is %v, want half", got)
		}
	})
}
