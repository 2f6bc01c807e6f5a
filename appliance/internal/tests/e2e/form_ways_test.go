//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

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

// The browser has a public address, so its budget and its share of the mailbox apply.
func TestTheFormPassesAProxyThatTakesOneMebibyte(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		for _, name := range []string{"nginx", "Caddy"} {
			t.Run(name, func(t *testing.T) {
				e := openEntrance(t, way{http2: true, open: func(t testing.TB, e *entrance) {
					e.behindWebServer(t, func(port, dir string, p pair) (*exec.Cmd, string) {
						if name == "Caddy" {
							site := fmt.Sprintf("https://%s:%s {\ntls %s %s\nrequest_body {\nmax_size 1MiB\n}", e.host, port, p.Chain, p.Key)
							return caddy(t, port, dir, strings.Replace(examples(t, "proxy.md", "Caddy"), "mail.example.org {", site, 1))
						}
						certificate := fmt.Sprintf("ssl_certificate %s;\nssl_certificate_key %s;\n", p.Chain, p.Key)
						return nginx(t, port+" ssl", dir, "", certificate+strings.Replace(examples(t, "proxy.md", "nginx"), "client_max_body_size", "#", 1))
					})
				}}, twoMachines(t))
				checkFormBehindProxy(t, e, openTab(t, e.onClient, browser))
			})
		}
	})
}

func checkFormBehindProxy(t *testing.T, e *entrance, b *tab) {
	ann := newPenPal(t, "SSL_CERT_FILE="+e.ca.File)
	ann.machine = e.onClient
	e.set("HOLDMAIL_MAILBOXES=" + string(ann.at(t, e.origin).DID))
	// The first is at the limit, the second fits one envelope, and the third is at the limit of raw parts.
	for _, size := range []int{3_450_000, 2_500_000, 4_590_000} {
		e.restart(t, t) // with a new budget
		file := noiseOf(size)
		b.write(t, ann.link(t), "signed", savedAs(t, "form.pdf", file))
		b.do(t, "evaluate", compressAlways)
		b.click(t, "#send", "Sent")
		b.finds(t, "statusesOfGzip.includes(202) && !statusesOfGzip.includes(400)", "true")
		ann.readsFiles(t, "signed", file)
	}
}

// The other relay has the default limits. The long form's file is larger than its mailbox.
func TestTheFormSendsPartsThroughPolicies(t *testing.T) {
	t.Parallel()
	relays, b := startNetwork(t), openTab(t, nil, "chromium")
	home, other := relays[0], relays[1]
	home.stop(t)
	home.Env = append(home.Env, roomOfTheGuide()...)
	home.start(t)
	trust := home.Env[slices.IndexFunc(home.Env, func(s string) bool { return strings.HasPrefix(s, "SSL_CERT_FILE=") })]
	url := func(r *relay) string { return "https://localhost:" + r.port() + "/didcomm" }
	for name, tt := range map[string]struct {
		policy, read []string
		size         int
	}{
		"copy-to":               {[]string{"copy-to", url(other)}, nil, sized(3_200_000, 12_000_000)},
		"only the copy":         {[]string{"copy-to", url(other)}, []string{"--relay", url(other)}, 3_200_000},
		"forward-to":            {[]string{"forward-to", url(other)}, nil, sized(3_200_000, 12_000_000)},
		"only from the archive": {[]string{"archive"}, []string{"--archive"}, 3_200_000},
	} {
		t.Run(name, func(t *testing.T) {
			ann, file := newPenPal(t, trust).at(t, url(home)), noiseOf(tt.size)
			ann.must(t, append([]string{"policy"}, tt.policy...)...)
			ann.must(t, "identity", "relays", url(home), url(other))
			b.write(t, ann.link(t), "the scan", savedAs(t, "scan.pdf", file))
			b.click(t, "#send", "Sent")
			eventually(t, 3*time.Minute, func() (bool, string) { // a message can overtake its parts
				got := ann.read(t, tt.read...)
				if len(got) != 1 || len(got[0].Attachments) != 1 || got[0].Attachments[0].Path == "" {
					return false, fmt.Sprintf("read prints %+v", got)
				}
				wantContent(t, got[0].Attachments[0].Path, file)
				return true, ""
			})
			ann.reads(t, "the scan", "--all")
		})
	}
}
