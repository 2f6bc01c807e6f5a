//go:build slow

package e2e

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// The relay is killed while it has a part whose receipt the page lacks.
func TestTheFormOutlastsAKilledRelayAndRingsOnce(t *testing.T) {
	t.Parallel()
	b := openTab(t, nil, "chromium")
	b.inOrder = true
	for _, engine := range []string{"file", "Redis"} {
		t.Run(engine, func(t *testing.T) {
			settings := roomOfTheGuide()
			if engine == "Redis" {
				server := redistest.New(t)
				server.Start(t)
				settings = append(settings, onRedisAt(server.URL)...)
			}
			s, video, pushes := newFormSite(t, settings...), noiseOf(sized(3_200_000, 140_000_000)), make(chan push, 1000)
			phone := httptest.NewServer(pushService(pushes, ntfy))
			t.Cleanup(phone.Close)
			list := filepath.Join(s.relay.Dir, "owners")
			mustRun(t, exec.Command(binary, "mailbox", "allow", string(s.ann.DID), "--notify", phone.URL+"/mail", "--file", list))
			s.relay.stop(t)
			s.relay.Env = append(s.relay.Env, "HOLDMAIL_MAILBOXES="+list)
			s.relay.start(t)

			b.write(t, s.link, "the video", savedAs(t, "video.mp4", video))
			s.sendHolding(t, b, len(video)/partBytes/2, func() {
				s.relay.kill(t)
				b.click(t, "#stop", "goes on where")
			})
			b.fakeClock(t)
			b.do(t, "click", "#send")
			b.sees(t, "#status", "Waiting for the server")
			s.relay.start(t)
			s.after(len(video)/partBytes-len(video)/partBytes/2+1, refuseWith(http.StatusForbidden, "")) // the message
			b.runClock(t)
			b.sees(t, "#status", "did not get through")
			if len(pushes) > 0 {
				t.Fatal("the phone rings for a part")
			}
			b.click(t, "#send", "Sent")
			awaitPush(t, s.relay, pushes)
			s.ann.readsFiles(t, "the video", video)
		})
	}
}
