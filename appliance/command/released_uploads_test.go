//go:build linux

package command

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// write_uploads in write.sh describes the states.
func TestReleasedUploadArrivesWholeAndOnce(t *testing.T) {
	const archive = "uploads.tar.gz"
	for _, tt := range []struct {
		state       string
		needsRepeat bool
	}{{"sealed", false}, {"waiting", false}, {"halfway", false}, {"stopped", true}, {"killed", true}} {
		t.Run(tt.state, func(t *testing.T) {
			forReleasesWith(t, archive, func(t *testing.T, h releasedHome) {
				h.unpack(t, archive)
				relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory", "HOLDMAIL_PUBLIC_URL="+releasedOnion, "HOLDMAIL_MAILBOXES="+filepath.Join(h.path, "owners"))
				proxy := startSocksProxy(t, proxytest.To(relay).ServeHTTP)
				h.unpack(t, archive, slices.Concat([]string{`"socks":"127.0.0.1:9050"`, `"socks":"` + proxy + `"`},
					h.retimed(t, archive, "since", time.Now()), h.retimed(t, archive, "nextTry", time.Now().Add(-time.Hour)))...)
				confirmed, err := filepath.Glob(filepath.Join(h.path, tt.state+".relay", "[0-9a-f]*"))
				must(t, err)
				for _, part := range confirmed {
					h.run(t, "deposit", "--file", part, relay)
				}

				mail := tt.state + ".mail"
				if tt.needsRepeat {
					h.run(t, "send", "--socks", proxy, "--mail", mail, "May", tt.state, "--attach", "a.txt", "--attach", "b.txt")
				}
				h.run(t, "outbox", "--send", "--mail", mail)

				wantValues(t, "May's read", h.run(t, "read", "--json", "--identity", "may.json", "--socks", proxy),
					jsonValues(t, []byte(`{"number":1,"proved":true,"text":"`+tt.state+`"}`)))
				h.wantBothFiles(t, "may.mail")
			})
		})
	}
}
