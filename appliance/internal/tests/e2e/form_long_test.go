//go:build long

package e2e

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// Firefox treats an onion address as Tor Browser does. The parts exceed Tor's budget, so the page must pause.
func TestTheFormSendsPartsThroughTor(t *testing.T) {
	t.Parallel()
	m := startTorMailbox(t, append(roomOfTheGuide(), "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES=12mb")...)
	m.awaitFrom(t, m.tor.Socks)
	ann, scan := newPenPal(t, "ARCHON_DIDCOMM_TOR_PROXY="+m.tor.Socks).at(t, m.tor.url()), noiseOf(8_000_000)
	m.stop(t)
	m.Env = append(m.Env, ann.named(t))
	m.start(t)

	b := openTab(t, []string{"env", "SOCKS=" + m.tor.Socks}, "firefox-esr", "dom.securecontext.allowlist_onions")
	b.write(t, strings.TrimSuffix(m.tor.url(), "/didcomm")+"/to/ann", "the scan", savedAs(t, "scan.pdf", scan))
	b.click(t, "#send", "Sent")
	ann.readsFiles(t, "the scan", scan)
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
	e.set(ann.at(t, e.origin).named(t))
	links := []string{ann.link(t), e.origin + "/to/ann", e.origin + "/didcomm/to/ann"}
	// The first is at the limit, the second keeps a file inline, and the third is at the limit of raw parts.
	for i, sizes := range [][]int{{3_450_000}, {2_000_000, 550_000}, {4_590_000}} {
		e.restart(t, t) // with a new budget
		paths, files := filesOfSizes(t, sizes...)
		b.write(t, links[i], "signed", paths...)
		b.do(t, "evaluate", compressAlways)
		b.click(t, "#send", "Sent")
		b.finds(t, "statusesOfGzip.includes(202) && !statusesOfGzip.includes(400)", "true")
		ann.readsFiles(t, "signed", files...)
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

// The browser has a public address, so its budget and its share of the mailbox apply.
func TestTheFormCarriesFivePhotosThroughCaddy(t *testing.T) {
	t.Parallel()
	photo := phonePhoto(t, 4032, 3024)
	inEachBrowser(t, func(t *testing.T, browser string) {
		ways := otherWays()
		e := openEntrance(t, ways[slices.IndexFunc(ways, func(w way) bool { return w.name == "Caddy" })], twoMachines(t))
		ann := newPenPal(t, "SSL_CERT_FILE="+e.ca.File)
		ann.machine = e.onClient
		e.set("HOLDMAIL_MAILBOXES=" + string(ann.at(t, e.origin).DID))
		e.restart(t, t)

		b := openTab(t, e.onClient, browser)
		b.write(t, ann.link(t), "")
		for i := range 5 {
			b.do(t, "choose", savedAs(t, fmt.Sprintf("IMG_%d.JPEG", i), photo))
			b.sees(t, "form", "too large", "Make photos smaller")
			b.click(t, "#shrink", "smaller now")
			b.click(t, "#send", "Sent")
		}
		for _, l := range ann.reads(t, ",,,,") {
			size := wantCopy(t, l.Attachments[0].Path, skyBlue, grassGreen)
			t.Logf("%d bytes became %d, with %v pixels", len(photo), l.Attachments[0].Bytes, size)
			if size.X < 1500 || size.Y < size.X {
				t.Errorf("the copy has %v pixels, want a portrait that is wide enough for a legible page", size)
			}
		}
	})
}
