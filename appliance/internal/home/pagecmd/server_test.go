package pagecmd

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func refused() journal.Target {
	return journal.Target{State: journal.Refused, Status: 400, Tries: 1, Answer: "no such branch"}
}

// span returns the first and the last number of a list, and its length.
func span(s state) string {
	if len(s.Events) == 0 {
		return fmt.Sprint("none", s.Problems)
	}
	return fmt.Sprintf("%d-%d: %d, older %v", s.Events[0].Number, s.Events[len(s.Events)-1].Number, len(s.Events), s.HasOlder)
}

func TestTheListHasTheNewestFirstWhetherPullRunsOrNot(t *testing.T) {
	c := newComputer(t)
	events := slices.Repeat([]sent{{hook: "site"}}, 120)
	events[1], events[4], events[99] = sent{hook: "shop"}, sent{hook: "shop", target: refused()}, sent{hook: "site", target: refused()}
	c.save(events...)
	v := c.visit()
	verify := func(pull string) {
		t.Helper()
		for query, want := range map[string]string{
			"": "120-71: 50, older true", "before=71": "70-21: 50, older true", "before=51": "50-1: 50, older false", "before=1": "none[]",
			"hook=shop": "5-2: 2, older false", "failed=1": "100-5: 2, older false", "hook=shop&failed=1": "5-5: 1, older false", "hook=sho": "none[]",
		} {
			if got := v.state(query); span(got) != want || got.Pull.Title != pull {
				t.Errorf("%q: got %s, %s; want %s, %s", query, span(got), got.Pull.Title, want, pull)
			}
		}
		if got := answerOf[event](v, "GET", "events/5"); got.Results[0].Answer != "no such branch" || got.Version != v.state("event=5").Open {
			t.Errorf("%s: event 5 is %+v; want its answer, and the version that the state has", pull, got)
		}
	}
	verify("pull has not run yet")
	stop := c.startPull()
	verify("pull is running")
	c.post(sent{hook: "site"})
	await(t, "the new event", func() bool { return span(v.state("")) == "121-72: 50, older true" })
	stop()
	if got := v.state(""); span(got) != "121-72: 50, older true" || got.Pull.Title != "pull is not running" {
		t.Errorf("after the stop: got %s, %s", span(got), got.Pull.Title)
	}
}

// The socket of a process that is stopped accepts connections, and answers none.
func TestAPullThatDoesNotAnswerIsShownAsStuck(t *testing.T) {
	c := newComputer(t)
	s, err := newServer(t.Context(), c.flags)
	check(t, err)
	defer s.relay.wait()
	s.log.answerTimeout = 50 * time.Millisecond
	socket, err := localserver.ListenUnix(s.log.socket(), "")
	check(t, err)
	defer socket.Close()
	answer := httptest.NewRecorder()
	s.answer(s.sendState)(answer, httptest.NewRequest("GET", "/state", nil))
	var got state
	check(t, json.Unmarshal(answer.Body.Bytes(), &got))
	if got.Pull.Tone != bad || got.Pull.Title != "pull is stuck" {
		t.Errorf("the card is %+v, want a bad one that says that pull is stuck", got.Pull)
	}
}

func TestAnEmptyListShowsTheCommandForAFirstEvent(t *testing.T) {
	c := newComputer(t)
	v := c.visit()
	if got := v.state("hook=shop"); len(got.First) != 1 || !strings.HasSuffix(got.First[0], " hook test shop") || got.Problems != nil || got.Events == nil {
		t.Errorf("got %+v; want hook test for the chosen hook, and an empty list", got)
	}
	if _, err := os.Stat(c.journal()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the page has made a journal: %v", err)
	}
	check(t, os.Remove(c.hooksFile))
	if got := c.visit().state(""); len(got.First) != 2 || !strings.Contains(got.First[0], " hook new ") || got.Problems != nil {
		t.Errorf("without hooks: got %+v; want hook new first", got)
	}
}

func TestThePageNeitherWritesNorReopensTheJournalOfAStoppedPull(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", body: "{}"})
	before, err := os.ReadFile(c.journal())
	check(t, err)
	past := time.Now().Add(-time.Hour)
	check(t, os.Chtimes(c.journal(), past, past))
	v := c.visit()
	// The checks read the log in the background. They must not see the journal between the write and the Chtimes below.
	await(t, "the checks", func() bool { return !v.state("").Checked.IsZero() })
	answerOf[part](v, "GET", "events/1/body")
	if after, err := os.ReadFile(c.journal()); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the journal has changed, or cannot be read: %v", err)
	}

	check(t, os.WriteFile(c.journal(), make([]byte, len(before)), 0o600)) // whoever opens it now gets an error
	check(t, os.Chtimes(c.journal(), past, past))
	if got := span(v.state("")); got != "1-1: 1, older false" {
		t.Errorf("got %s; want the list from before", got)
	}
	check(t, os.Chtimes(c.journal(), past, past.Add(time.Minute)))
	if got := v.state(""); got.Events != nil || len(got.Problems) != 1 || !strings.HasPrefix(got.Problems[0], "The log cannot be read") {
		t.Errorf("after a change: got %+v; want the error of the journal", got)
	}
}

func TestReplayHandsOverOnceWhetherPullRunsOrNot(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", target: refused()}, sent{hook: "shop", target: journal.Target{State: journal.Skipped, Error: "its type is ping"}})
	v := c.visit()
	if got := answerOf[event](v, "GET", "events/2").Results[0]; got.State != "skipped" || got.Error != "its type is ping" {
		t.Errorf("got %+v; want skipped, and the reason", got)
	}
	replay := func(number int64) {
		t.Helper()
		answerOf[[]row](v, "POST", fmt.Sprintf("events/%d/replay", number))
		await(t, "the result", func() bool {
			return v.state("").Events[2-number].Outcomes[0] == outcome{State: "200 accepted", Tone: good, Tries: 1}
		})
		if got := c.handed.Load(); got != number {
			t.Errorf("the program has had %d requests, want %d", got, number)
		}
	}
	replay(1)
	c.startPull()
	replay(2)
	if res, body := v.call("POST", "events/3/replay"); res.StatusCode == http.StatusOK || !strings.Contains(body, "no such delivery") {
		t.Errorf("a missing event: got %s %s", res.Status, body)
	}
}

func TestPullStartsAfterAReplayThatHasTheJournal(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site"})
	stop := c.startPull() // leaves the status of a service
	status := filepath.Join(c.flags.State, settings.StatusName)
	await(t, "the status", func() bool { last, _ := home.ReadStatus(status); return last != nil })
	stop()
	began := make(chan bool)
	slow := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		close(began)
		time.Sleep(1500 * time.Millisecond) // is longer than journal.Open waits
	}))
	defer slow.Close()
	c.writeHooks(fmt.Sprintf("site %s to=%s\nshop %s to=%s\n", idOf("site"), slow.URL, idOf("shop"), c.program))
	v := c.visit()
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { v.call("POST", "events/1/replay?again=1") })
	<-began
	c.startPull()
	c.post(sent{hook: "shop"})
	await(t, "a delivery by pull", func() bool { return c.handed.Load() == 1 || t.Failed() })
}

func TestOthersCanNeitherReadNorPress(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", body: "private"})
	s, host := c.startPage()
	link := s.page.Link(host)
	owner := login(t, link)
	spent := visitor{t, owner.base, strings.TrimPrefix(link, owner.base+"#")}
	for _, call := range []string{"GET state", "GET events/1", "GET events/1/body", "GET events/1/download", "POST events/1/replay", "POST session"} {
		method, path, _ := strings.Cut(call, " ")
		for _, v := range []visitor{{t, owner.base, ""}, spent} {
			if res, body := v.call(method, path); res.StatusCode != http.StatusUnauthorized {
				t.Errorf("%s with the secret %q: got %s %s, want 401", call, v.secret, res.Status, body)
			}
		}
		if res, body := owner.call(method, path, func(r *http.Request) { r.Host = "rebound.example" }); res.StatusCode != http.StatusMisdirectedRequest {
			t.Errorf("%s for another host: got %s %s, want 421", call, res.Status, body)
		}
	}
	if res, _ := owner.call("GET", "events/1/replay"); res.StatusCode != http.StatusMethodNotAllowed || c.handed.Load() != 0 {
		t.Errorf("a GET of replay: got %s, and the program has had %d requests", res.Status, c.handed.Load())
	}
	if res, _ := owner.call("GET", "events/-1"); res.StatusCode != http.StatusBadRequest {
		t.Errorf("a wrong number: got %s, want 400", res.Status)
	}
}

func TestADownloadIsExactAndHasNoTypeOfTheSender(t *testing.T) {
	c := newComputer(t)
	const body = "<script>alert(1)</script>\x00\xff"
	c.save(sent{hook: "site", body: body, headers: [][2]string{{"Content-Type", "text/html"}, {"Content-Disposition", "inline; filename=a.html"}}})
	res, got := c.visit().call("GET", "events/1/download")
	head := res.Header.Get("Content-Type") + ", " + res.Header.Get("Content-Disposition") + ", " + res.Header.Get("X-Content-Type-Options")
	if want := "application/octet-stream, attachment; filename=event-1.bin, nosniff"; got != body || head != want {
		t.Errorf("got %q with %s; want %q with %s", got, head, body, want)
	}
}

func TestNoAnswerHasASecret(t *testing.T) {
	c := newComputer(t)
	const (
		bearer, gitLab, inQuery, password = "eyJhbGciOi.bearer", "gitlab-token-1", "query-token-1", "pass-of-target"
		unnamed, removed                  = "id-without-a-name", "id-of-a-removed-hook"
	)
	site, shop := idOf("site"), idOf("shop")
	c.writeHooks(fmt.Sprintf("site %s\nshop %s\n%s\n", site, shop, unnamed))
	c.save(
		sent{
			hook: "site", kind: site, below: "?page=2&access_token=" + inQuery,
			headers: [][2]string{{"Authorization", "Bearer " + bearer}, {"X-Gitlab-Token", gitLab}, {"X-Original-Uri", "%2Fhooks%2F" + shop}, {shop, "1"}},
			body:    fmt.Sprintf(`{"url":"https:\/\/r\/hooks\/%s","escaped":"\u005a%s",%q:{"a":1}}`, site, shop[1:], shop),
			target: journal.Target{
				To: "http://ann:" + password + "@localhost/", State: journal.SetAside, Error: "wrong password " + password,
				Answer: "no route for " + inQuery + " at /hooks/" + site[:len(site)-1], Stderr: shop[1:] + "\nTOKEN=" + bearer + " " + gitLab,
			},
		},
		sent{hook: unnamed, id: unnamed, body: "to " + unnamed},
		sent{hook: removed, id: removed, body: "url=" + removed, headers: [][2]string{{"Content-Type", "application/x-www-form-urlencoded"}}},
	)
	v := c.visit()
	all := ""
	for _, path := range []string{"state", "events/1", "events/1/body", "events/2", "events/2/body", "events/3", "events/3/body"} {
		res, body := v.call("GET", path)
		if res.StatusCode != http.StatusOK {
			t.Errorf("%s: %s %s", path, res.Status, body)
		}
		all += body
	}
	for _, secret := range []string{site, shop, bearer, gitLab, inQuery, password, unnamed, removed} {
		if strings.Contains(all, secret[1:len(secret)-1]) {
			t.Errorf("the page gets %s:\n%s", secret, all)
		}
	}
	for _, want := range []string{"/hooks/" + masked + "?page=2", "Bearer " + masked, "ann:" + masked + "@localhost", "no route for "} {
		if !strings.Contains(all, want) {
			t.Errorf("the page does not get %q:\n%s", want, all)
		}
	}
	if got := span(v.state("hook=" + url.QueryEscape(v.state("").Events[0].Hook))); got != "3-3: 1, older false" {
		t.Errorf("narrowed to a hook without a name: got %s, want event 3", got)
	}

	c.writeHooks("") // as while an editor saves the file
	v.state("")
	c.writeHooks("a mistyped line\n")
	if _, body := v.call("GET", "events/1"); strings.Contains(body, shop) || len(v.state("").Problems) != 1 {
		t.Errorf("with a mistake in the hooks, the page gets an id or no problem: %s", body)
	}
}

func TestHeadersWithCredentialsAreMasked(t *testing.T) {
	for want, names := range map[string]string{
		masked: "Authorization Proxy-Authorization Cookie X-Api-Key Apikey X-Auth X-Gitlab-Token X-Telegram-Bot-Api-Secret-Token X-Hook-Secret " +
			"X-Webhook-Password Stripe-Signature X-Shopify-Hmac-Sha256 Verif-Hash Cf-Access-Jwt-Assertion X-Functions-Key X_api_key " +
			"X-AuthKey X-Webhookkey authKey accessCode X-Authid passcode",
		"value": "Content-Type User-Agent X-Github-Event X-Event-Key Idempotency-Key I-Twilio-Idempotency-Token X-Author X-Keyboard X-Signature-Timestamp countryCode",
	} {
		for name := range strings.FieldsSeq(names) {
			if got := maskFor(nil).showHeader(name, "value"); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}

func TestACredentialIsMaskedInEachFormThatAProgramSees(t *testing.T) {
	c := newComputer(t)
	t.Setenv("HOLDMAIL_PULL_TO", "http://bob:usual-password@localhost/")
	basic := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	headers := [][2]string{{"Authorization", "Basic " + basic("eve:sender-password")}, {"Cookie", "a=1; sid=second-cookie"}}
	e := c.entry(sent{hook: "site"})
	e.Targets = []journal.Target{
		{To: "http://ann:p%40ssword@localhost/", Answer: "got " + basic("ann:p@ssword")}, {Answer: "got " + basic("bob:usual-password")},
		{Answer: "got sender-password"}, {Answer: "got second-cookie"},
	}
	s, _ := c.startPage()
	for _, got := range s.event(*e, webhook.Request{Headers: headers}, maskFor(nil)).Results {
		if got.Answer != "got "+masked {
			t.Errorf("the answer is %q, want it masked", got.Answer)
		}
	}
}

func TestTheStartOfASecretIsMaskedWhereverItStands(t *testing.T) {
	const id, other = "fvQ1G5Et9cpZ1Ap9l2Z65Q", "production-x81kQ2"
	m := maskFor([]pull.Hook{{ID: id, Secrets: []string{"password-äö"}}, {ID: other}})
	for text, want := range map[string]string{
		`u is "xx` + id[:20] + `"; more`: `u is "xx*"; more`, id[:8] + " " + id[:7]: "* " + id[:7], id + id: "**",
		"password-äü.":  "*.",
		id[:10] + other: "*", // the id goes on with the p that the other begins with
	} {
		if got := strings.ReplaceAll(m.show(text), masked, "*"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if got, want := m.hide("production "+id[:20]+"."), "production "+masked+"."; got != want {
		t.Errorf("in a body: got %q, want %q", got, want)
	}
}

func TestAFloodOfHeadersIsCutOff(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", headers: slices.Repeat([][2]string{{"A", "b"}}, maxHeaders+7)})
	if got := answerOf[event](c.visit(), "GET", "events/1").Headers; len(got) != maxHeaders+1 || !strings.HasPrefix(got[maxHeaders][1], "7 more") {
		t.Errorf("got %d headers, the last is %q; want %d, and a note", len(got), got[len(got)-1], maxHeaders)
	}
}

func TestAShortIDIsMaskedOnlyInAURL(t *testing.T) {
	got := maskFor([]pull.Hook{{ID: "git"}}).show("github /hooks/git/a /hooks/12")
	if want := "github /hooks/" + masked + "/a /hooks/12"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheTopSaysWhatWaitsAtTheRelay(t *testing.T) {
	c := newComputer(t)
	c.post(sent{hook: "site"})
	c.post(sent{hook: "shop"})
	v := c.visit()
	await(t, "the relay's answer", func() bool { return v.state("").Relay.Title == "2 events wait at the relay" })
	await(t, "the checks", func() bool { return !v.state("").Checked.IsZero() })

	t.Setenv("HOLDMAIL_PULL_SOCKS", porttest.Closed(t))
	before := c.asked.Load()
	v = c.visit()
	await(t, "the error of the proxy", func() bool { return v.state("").Relay.Tone == bad })
	await(t, "the checks", func() bool { return !v.state("").Checked.IsZero() })
	if c.asked.Load() != before {
		t.Error("the page has called the relay without its proxy")
	}
}

func TestTheRelayIsCalledRarelyAndNeverWaitedFor(t *testing.T) {
	for _, tt := range []struct {
		name       string
		isPullWell bool
		took       time.Duration
		want       int64
	}{{"pull is stopped", false, 0, 12}, {"pull empties the queue", true, 0, 2}, {"the relay hangs", false, time.Hour, 2}} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var calls atomic.Int64
				w := &relayWatch{ask: func(ctx context.Context) (pull.RelayStatus, error) {
					calls.Add(1)
					select {
					case <-time.After(tt.took):
					case <-ctx.Done():
					}
					return pull.RelayStatus{}, ctx.Err()
				}}
				began := time.Now()
				for range 120 {
					w.card(t.Context(), tt.isPullWell, maskFor(nil))
					time.Sleep(time.Second)
				}
				if got, took := calls.Load(), time.Since(began); got != tt.want || took != 2*time.Minute {
					t.Errorf("%d calls in %v, want %d in 2m", got, took, tt.want)
				}
			})
		})
	}
}

// longLog returns a computer with n events. Every tenth is for the hook shop, and has failed; the next one makes up
// for it. The first is the only one of the hook door.
func longLog(b *testing.B, n int) *computer {
	c := newComputer(b)
	events := slices.Repeat([]sent{{hook: "site", kind: "push", body: `{"ref":"refs/heads/main"}`}}, n)
	for i := 9; i < n; i += 10 {
		events[i].hook, events[i].target, events[i].event = "shop", refused(), i
		events[(i+1)%n].event = i
	}
	events[0].hook = "door"
	for some := range slices.Chunk(events, 2000) {
		c.save(some...)
	}
	return c
}

// BenchmarkFirstScreen measures the calls of a browser that opens the page: the document, the session and the list. The
// longest log is about as large as a full one.
func BenchmarkFirstScreen(b *testing.B) {
	for _, n := range []int{100, 10_000, 250_000} {
		c := longLog(b, n)
		s, host := c.startPage()
		for _, pull := range []string{"stopped", "running"} {
			if pull == "running" {
				c.startPull()
			}
			for _, query := range []string{"all", "hook=site", "failed=1", "hook=door"} {
				b.Run(fmt.Sprintf("pull=%s/%s/events=%d", pull, query, n), func(b *testing.B) {
					for b.Loop() {
						s.log.file = nil // so that no list is remembered
						visitor{b, "http://" + host + "/", ""}.call("GET", "")
						if got := login(b, s.page.Link(host)).state(query); len(got.Events) == 0 {
							b.Fatalf("got %+v, want events", got)
						}
					}
				})
			}
		}
	}
}

func TestTheHeaderOfATokenIsMaskedUnderAnyName(t *testing.T) {
	const sender = "token:X-Door"
	for _, m := range []mask{maskFor([]pull.Hook{{Verify: sender}}), maskFor(nil, journal.Entry{Verified: sender})} {
		echo := m.withCredentials(webhook.Request{Headers: [][2]string{{"X-Door", "an-earlier-one"}}}, nil).show("an-earlier-one")
		if got := m.showHeader("x-door", "1234"); got != masked || echo != masked {
			t.Errorf("the page shows %q, and in an answer %q", got, echo)
		}
	}
}
