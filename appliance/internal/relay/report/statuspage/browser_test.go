//go:build slow

package statuspage

import (
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/network/localpage"
	"github.com/holdmail/holdmail/appliance/status"
)

var screenshots = flag.Bool("screenshots", false, "update the screenshots in docs/images")

// The flags of Chromium for the two color schemes.
const (
	dark  = "--blink-settings=preferredColorScheme=0"
	light = "--blink-settings=preferredColorScheme=1"
)

// sample returns the figures of a relay that has been used for some days.
func sample() status.Snapshot {
	now := time.Date(2026, 5, 7, 15, 30, 0, 0, time.UTC)
	ago := func(d time.Duration) *time.Time {
		then := now.Add(-d)
		return &then
	}
	s := status.Snapshot{
		Time: now, Version: "v1.4.0", UptimeSeconds: 12 * 24 * 3600, Endpoint: "https://mail.ann.example/didcomm", ClockSynced: true,
		Access:    &status.Access{Owners: 6},
		Addresses: []status.Address{{Kind: status.Domain, URL: "https://mail.ann.example/didcomm"}, {Kind: status.LocalNetwork, URL: "https://192.168.1.20:4236/didcomm"}},
		Store: status.Store{
			Mailboxes: 6, Messages: 214, MaxMessages: 500_000, Bytes: 91 << 20, MaxBytes: 256 << 20, Oldest: ago(5 * 24 * time.Hour),
			File: "/var/lib/holdmail/holdmail.db", FileBytes: 120 << 20, FreeBytes: 22 << 20, Disk: &status.Disk{FreeBytes: 21 << 30, FloorBytes: 32 << 20},
		},
		Webhooks:     &status.Webhooks{Deliveries: 3, MaxDeliveries: 2000, MaxBytes: 32 << 20, Oldest: ago(2 * time.Hour)},
		Backup:       &status.Backup{Time: *ago(14 * time.Hour), Bytes: 98 << 20},
		Alerts:       &status.Alerts{Posts: &status.Calls{}},
		Written:      &status.Written{Bytes: 38 << 20, Since: now.Truncate(24 * time.Hour)},
		Gatekeeper:   &status.Gatekeeper{URL: "http://localhost:4224", Answered: ago(3 * time.Minute)},
		Tor:          &status.Tor{Name: "abc.onion", Listen: "/run/holdmail/onion.sock", Proxy: "127.0.0.1:9050"},
		Certificates: []status.Certificate{{Domain: "mail.ann.example", Expires: ago(-61 * 24 * time.Hour)}},
		History:      status.History{Since: now.Truncate(time.Hour).Add(-167 * time.Hour)},
		Refusals:     []status.Refusal{{Status: 429, Reason: "Rate limit exceeded", Count: 12}, {Status: 404, Reason: "no such call", Count: 3}},
	}
	// Most mail arrives during the day. On two days a stranger sends too much.
	day := []int64{1, 0, 0, 0, 0, 1, 3, 7, 12, 15, 11, 9, 14, 12, 10, 13, 9, 8, 11, 14, 9, 6, 3, 2}
	busy := []int64{9, 6, 5, 10, 12, 9, 11, 8}
	for i := range 168 {
		hour := (i + 16) % 24 // the last one is 15
		s.History.Deposits = append(s.History.Deposits, day[hour]*busy[(i+16)/24]*int64(8+i*i%7)/100)
		s.History.Refusals = append(s.History.Refusals, int64(i*i%11/8))
	}
	s.History.Refusals[70], s.History.Refusals[167] = 41, 15
	return s
}

// chromium opens a page, and returns its document after the script has shown the figures.
func chromium(t testing.TB, link string, flags ...string) string {
	t.Helper()
	profile := t.TempDir()
	args := append([]string{
		"--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--hide-scrollbars",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--user-data-dir=" + profile,
		"--virtual-time-budget=5000", "--dump-dom",
	}, flags...)
	browser := exec.CommandContext(t.Context(), "chromium", append(args, link)...)
	browser.Env = append(os.Environ(), "HOME="+profile, "TZ=UTC")
	out, err := browser.Output()
	if err != nil {
		t.Fatalf("this test needs Chromium: %v", err)
	}
	return string(out)
}

// The test also makes the images that the documentation shows. With the flag -screenshots it keeps them.
func TestTheBrowserShowsTheFigures(t *testing.T) {
	folder := t.TempDir()
	if *screenshots {
		folder = "../../../../../docs/images"
	}
	figures := []string{
		">everybody can reach this address<", "<dt>Alerts</dt><dd>on<", "<dt>Heartbeat</dt><dd>off<",
		">closed, 6 owners<", "<dt>local network</dt><dd>https://192.168.1.20:4236/didcomm<",
		">All is well<", `class="big" id="bytes">91 MiB<`, ">214 envelopes in 6 mailboxes, the oldest for 5 days<", "The limit is 256 MiB", "https:/<wbr>/<wbr>mail.<wbr>ann.<wbr>example/<wbr>didcomm",
		"v1.4.0, running for 12 days", "21 GiB free", ">14 hours ago<", "3 deliveries waiting", "valid for 61 days", "Rate limit exceeded", "<b>139</b>deposits",
	}
	wrong := sample()
	wrong.ClockSynced, wrong.Certificates[0].Expires = false, nil
	wrong.Refusals[0].Reason = "<img src=x onerror=alert(1)>"
	wrong.Targets = []status.Target{{Name: "https://friend.example/<b>", Waiting: 3, Since: wrong.Webhooks.Oldest, Failed: 2, Reason: "the endpoint answered 429", LastFailure: wrong.Gatekeeper.Answered}}
	wrong.Certificates[0].NextTry = new(wrong.Time.Add(2 * time.Hour))
	wrong.Notifications = []status.Notifications{{Of: status.ListedURLs, Sent: 4, Failed: 1, Reason: "the URL answered 401"}}
	problems := []string{
		">4 sent, 1 failed since the start: the URL answered 401<",
		"https://friend.example/&lt;b&gt;", "3 waiting, the oldest for 2 hours; 2 failed", "last failure 3 minutes ago: the endpoint answered 429",
		">3 things to do<", ">checked less than a minute ago<", "<strong>the clock is not synchronised", "run sudo timedatectl", ">none yet; next try in 2 hours<", "&lt;img src=x onerror",
	}
	for _, tt := range []struct {
		image, size, scheme string
		status              status.Snapshot
		want                []string
	}{
		{"page.png", "1100,1260", light, sample(), figures},
		{"page-dark.png", "1100,1260", dark, sample(), figures},
		{"page-phone.png", "500,1000", light, wrong, problems},
	} {
		t.Run(tt.image, func(t *testing.T) {
			t.Parallel()
			_, link := start(t, tt.status)
			file, err := filepath.Abs(filepath.Join(folder, tt.image))
			if err != nil {
				t.Fatal(err)
			}
			got := chromium(t, link, "--screenshot="+file, "--window-size="+tt.size, "--force-device-scale-factor=1.5", tt.scheme)
			for _, want := range tt.want {
				if !strings.Contains(got, want) {
					t.Errorf("the page does not contain %q", want)
				}
			}
			if info, err := os.Stat(file); err != nil || info.Size() < 10_000 {
				t.Errorf("the image is %+v, %v", info, err)
			}
		})
	}
}

func TestTheBrowserGivesLongFactsAWholeRow(t *testing.T) {
	t.Parallel()
	s := sample()
	s.Store = status.Store{
		Mailboxes: 6, MaxBytes: 1, Partial: true, Server: "redis-sentinel://a.example:26379,b.example:26379,c.example:26379/0#mail",
		Durability: "a crash of Redis loses nothing; mail is accepted once 2 replicas have it",
	}
	_, link := start(t, s)
	got := chromium(t, link)
	for _, want := range []string{
		`<div class="long"><dt>Redis</dt><dd>` + s.Store.Server, `<div class="long"><dt>Durability</dt><dd>` + s.Store.Durability,
		"<div><dt>Clock</dt>", ">0 envelopes in 6 mailboxes; the relay is still counting<",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page does not contain %q", want)
		}
	}
}

func TestTheBrowserShowsLosses(t *testing.T) {
	t.Parallel()
	s := sample()
	s.Losses = &status.AllLosses{
		Mail:             status.Losses{Expired: status.Loss{Count: 3, Last: s.Time.Add(-2 * time.Hour)}, Left: status.Loss{Count: 7777}},
		OpenPayload:      status.Losses{Refused: status.Loss{Count: 1200, Last: s.Time.Add(-time.Minute)}},
		ExpiringWebhooks: status.Expiring{Count: 2, SecondsLeft: 5 * 3600},
	}
	_, link := start(t, s)
	got := chromium(t, link)
	for _, want := range []string{
		`<section id="lost">`, "<dt>Envelopes</dt><dd>3 expired unfetched, the last 2 hours ago<",
		"<dt>OpenPayload</dt><dd>1,200 refused for lack of room, the last 1 minute ago<", "<dt>Webhooks</dt><dd>2 about to expire, the first in 5 hours<",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page does not contain %q", want)
		}
	}
	if strings.Contains(got, "7,777") {
		t.Error("the page shows fetched mail as a loss")
	}
}

// serveWith serves the document with another source of its figures, and returns a link to it.
func serveWith(t testing.TB, sendState http.HandlerFunc) string {
	t.Helper()
	page := localpage.New(document, "holdmail page")
	server := httptest.NewServer(page.Handler(map[string]http.HandlerFunc{"GET /state": sendState}))
	t.Cleanup(server.Close)
	return page.Link(server.Listener.Addr().String())
}

func TestTheBrowserShowsAHintAsNoProblem(t *testing.T) {
	t.Parallel()
	findings := []doctor.Finding{{Text: "tested"}, {Text: "there is <b>no</b> backup", Hint: "make one"}}
	got := chromium(t, serveWith(t, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(state{sample(), findings, senders{}})
	}))
	for _, want := range []string{
		`>All is well</h2><ol id="findings"></ol>`, `<section id="lost" hidden="">`,
		`"><h2>Hints</h2><ul id="hints"><li><strong>there is &lt;b&gt;no&lt;/b&gt; backup</strong><span>make one</span></li></ul>`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page does not contain %q", want)
		}
	}
	if strings.Contains(got, `id="advice" hidden`) {
		t.Error("the hints are hidden")
	}
}

func TestNotAllIsWellWhileADismissedProblemLasts(t *testing.T) {
	t.Parallel()
	s := sample()
	s.Losses = &status.AllLosses{Full: status.Loss{Count: 1, Last: s.Time}}
	s.Dismissed = doctor.Dismiss(relaydoctor.Check(s))
	_, link := start(t, s)
	got := chromium(t, link)
	for _, want := range []string{">Not all is well: see the hints<", "<strong>the mailbox of an owner on the list is full", ">Refused in the last hour<"} {
		if !strings.Contains(got, want) {
			t.Errorf("the page does not contain %q", want)
		}
	}
}

func TestTheBrowserSaysThatItsFiguresAreOld(t *testing.T) {
	t.Parallel()
	link := serveWith(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if got := chromium(t, link); !strings.Contains(got, `>1 thing to do</h2><ol id="findings"><li><strong>the figures below are old</strong><span>This page has lost its connection.`) {
		t.Error("the page does not say that the relay is gone")
	}
}

func TestTheBrowserShowsNothingWithoutALink(t *testing.T) {
	t.Parallel()
	_, link := start(t, sample())
	login(t, link) // spends it
	if got := chromium(t, link); !strings.Contains(got, `<section id="login">`) || strings.Contains(got, ">214 envelopes") {
		t.Error("the page must ask for a new link, and show no figures")
	}
}
