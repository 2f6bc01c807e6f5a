package transport

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

func TestARefusalSaysWhatFits(t *testing.T) {
	sender, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	const (
		overLimit = `{"error":"body is over the limit of 1048576 bytes"}`
		passed413 = `{"error":"delivery to a.example failed: 413"}`
		passed429 = `{"error":"delivery to a.example failed: 429"}`
		oneMiB    = "files of up to 587 kB in total fit"
	)
	for _, tt := range []struct {
		name            string
		via             bool
		size, unwrapped int
		status          int
		header, body    string
		code            int
		want            string
	}{
		{"the upload limit", false, 2 << 20, 0, 413, "", overLimit, 1, oneMiB + ", and its operator can raise ARCHON_DIDCOMM_UPLOAD_LIMIT"},
		{"behind a mediator", false, 2 << 20, 3 << 19, 413, "", overLimit, 1, "up to 440 kB"},
		{"a policy", false, 2 << 20, 0, 413, "policy=1048576", "", 1, oneMiB + ", and the recipient can raise"},
		{"a tiny limit", false, 9000, 0, 413, "policy=100", "", 1, "at most a short text"},
		{"a policy at an older relay", false, 9000, 0, 413, "", `{"code":"envelope_too_large"}`, 1, "names no size: try smaller files, or the recipient"},
		{"a limit that is not the cause", false, 9000, 0, 413, "", overLimit, 1, "names no size: try smaller files"},
		{"a proxy", false, 2 << 20, 0, 413, "", "<html>", 1, oneMiB + ", and the operator can raise client_max_body_size"},
		{"a proxy or another relay", false, 6 << 20, 0, 413, "", "<html>", 1, "by default, files of up to 2.9 MB"},
		{"the sender's relay", true, 2 << 20, 0, 413, "", overLimit, 1, oneMiB},
		{"passed on", true, 2 << 20, 0, 502, "upload=1048576", passed413, 1, oneMiB + ", and its operator"},
		{"a full mailbox", false, 9000, 0, 429, "", `{"error":"mailbox full"}`, 75, "until the recipient reads"},
		{"a full mailbox, passed on", true, 9000, 0, 502, "space", passed429, 75, "no room for the message"},
		{"either size may be full", false, 9000, 0, 429, "", `{"error":"mailbox full"}`, 75, "RECIPIENT_BYTES and ARCHON_DIDCOMM_MAX_TOTAL_BYTES"},
		{"passed on by an older relay", true, 9000, 0, 502, "", passed429, 75, "busy, or the mailbox is full"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					io.WriteString(w, `{"challenge":"`+strings.Repeat("c", 43)+`"}`)
					return
				}
				io.Copy(io.Discard, r.Body)
				w.Header().Set("Retry-After", "60")
				w.Header().Set("Holdmail-Refused-By", tt.header)
				w.WriteHeader(tt.status)
				io.WriteString(w, tt.body)
			}))
			defer relay.Close()
			way := Sender{Identity: sender, Private: true, Unwrapped: tt.unwrapped}
			if tt.via {
				way.Via = relay.URL
			}
			err := way.Send(t.Context(), relay.URL, []byte(strings.Repeat("x", tt.size)))
			if err == nil || cli.ExitCode(err) != tt.code || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "1m0s") {
				t.Errorf("Send = %v, want the exit code %d and %q, and no time to wait", err, tt.code, tt.want)
			}
		})
	}
}
