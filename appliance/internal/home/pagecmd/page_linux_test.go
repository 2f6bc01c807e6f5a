//go:build slow

package pagecmd

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

var screenshots = flag.Bool("screenshots", false, "update the screenshot in docs/images")

// inBrowser opens the page of a computer, and returns its host.
func inBrowser(c *computer) (b *browser, host string) {
	c.Helper()
	s, host := c.startPage()
	b = startChromium(c.TB)
	v := login(c.TB, s.page.Link(host))
	await(c.TB, "the findings, which move the list down", func() bool { return !v.state("").IsChecking })
	b.open(s.page.Link(host))
	b.sees("#pull", "pull")
	return b, host
}

// markup returns a text that would make elements if it were read as HTML. It has no space, so it fits into a URL.
func markup(field string) string { return `"'><img/src=x/onerror=alert(1)><b>` + field + `</b>` }

func TestTheKeyboardOpensFiltersReadsAndReplaysAndMarkupStaysText(t *testing.T) {
	c := newComputer(t)
	c.save(
		sent{
			hook: "shop", kind: markup("type"), below: "?" + markup("query"),
			headers: [][2]string{{"X-Note", markup("header")}, {"X-'&lt", "name"}, {"Content-Type", "text/html"}},
			body:    fmt.Sprintf(`{%q:%q,"n":1.50}`, markup("name"), markup("value")),
			target:  journal.Target{State: journal.SetAside, Status: 500, Tries: 3, Error: markup("error"), Answer: markup("answer"), Stderr: markup("stderr")},
		},
		sent{hook: "shop", body: "<script>alert(1)</script>" + markup("text")},
		sent{hook: "site", body: "payload=" + markup("parameter") + "&" + markup("label"), target: journal.Target{State: journal.Skipped, Error: markup("reason")}},
	)
	c.startPull()
	b, _ := inBrowser(c)
	hasNoMarkup := func() {
		t.Helper()
		if got := b.eval("document.querySelectorAll('img, b, body :not(body) script').length"); got != "0" {
			t.Errorf("senders have made %s elements", got)
		}
	}
	const states = "#rows .state"
	b.sees(states, "^skipped|200 accepted|500 set aside$")
	b.sees("#findings", "hook shop: deliveries that were set aside")
	b.sees("#pull h2, #relay h2", "^pull is running|No event waits at the relay$")
	b.sees("#row-1", "shop\t"+markup("type"))

	b.tabTo("#rows a")
	b.press("Enter")
	b.sees("#results", "Reason\n"+markup("reason"))
	b.sees("#lines", "payload = "+markup("parameter"))
	hasNoMarkup()
	b.press("Escape")
	b.press("ArrowDown")
	b.press("Enter")
	b.sees("#lines", "^<script>alert(1)</script>"+markup("text")+"$")
	hasNoMarkup()
	b.tabTo("#download")
	b.press("Enter")
	await(t, "the download", func() bool {
		text, _ := os.ReadFile(filepath.Join(b.downloads, "event-2.txt"))
		return string(text) == "<script>alert(1)</script>"+markup("text")
	})
	b.press("Escape")

	b.tabTo("#hook")
	b.press("ArrowDown")
	b.sees(states, "^skipped$")
	c.post(sent{hook: "site"})
	b.sees(states, "^200 accepted|skipped$")
	b.press("ArrowDown")
	b.sees(states, "^200 accepted|500 set aside$")
	b.tabTo("#failed")
	b.press(" ")
	b.sees(states, "^500 set aside$")

	b.tabTo("#rows a")
	b.press("Enter")
	for _, field := range []string{"type", "query", "header", "error", "answer", "stderr"} {
		b.sees("#event", markup(field))
	}
	b.sees("#headers", "X-'&lt")
	b.sees("#lines > *", fmt.Sprintf(`^{|  %q: %q,|  "n": 1.50|}$`, markup("name"), markup("value")))
	b.tabTo("#lines button")
	b.press("Enter")
	b.sees(".offer code", "<b>value</b>'$")
	hasNoMarkup()
	b.press("ArrowDown")
	b.press("Enter")
	b.tabTo(".offer button")
	b.press("Enter")
	b.sees(".offer button", "Copied")
	if got := b.eval("navigator.clipboard.readText()"); got != "--if n=1.50" {
		t.Errorf("the clipboard has %q, want --if n=1.50", got)
	}

	b.send("Page.reload", nil)
	b.sees("#title", markup("type"))
	hasNoMarkup()
}

func TestTheListAgreesWithTheSearchBoxAfterEscape(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", body: "apple"}, sent{hook: "site", body: "pear"})
	b, _ := inBrowser(c)
	want := func(box, ids string) {
		t.Helper()
		b.sees("#rows td:last-child", "^"+ids+"$")
		if got := b.eval("[byID('search').value, chosen('search')]"); got != box+","+box {
			t.Fatalf("the box and the address have %q, want %q in both", got, box)
		}
	}
	b.tabTo("#search")
	b.send("Input.insertText", object{"text": "apple"})
	want("apple", "1")
	b.tabTo("#rows a")
	b.press("Enter")
	b.sees("#lines", "apple")
	b.eval("byID('search').focus()")
	b.press("Escape")
	want("", "2|1")
	b.sees("#lines", "apple")
	b.press("Escape")
	b.sees("#event", "^$")
	b.eval("(history.go(-2), 0)")
	want("apple", "1")
}

func TestTheSearchShowsWhereItFindsOutputAndIDs(t *testing.T) {
	c := newComputer(t)
	failed := journal.Target{State: journal.SetAside, Tries: 1, Stdout: "building\nİİ no such Layout <b>\nend", Stderr: "login swordfish failed"}
	c.save(sent{hook: "site", headers: [][2]string{{"X-Token", "swordfish"}}, body: `{"ref":"main"}`, target: failed}, sent{hook: "shop"})
	b, _ := inBrowser(c)
	for _, tt := range [][2]string{
		{"layout main", `^output: İİ no such Layout <b>|Layout|body: {"ref":"main"}|main$`},
		{"login", "^output: login " + masked + " failed|login$"},
		{"2", "^id: 2|2$"},
		{"d1", "^delivery: d1|d1$"},
	} {
		b.eval("choose({ search: %q })", tt[0])
		b.sees(".found, mark", tt[1])
	}
	b.eval("choose({ search: 'swordfish' })")
	b.sees("#why", "No event matches")
}

func TestAReplayKeepsEarlierTriesAndIsNamedOnlyIfSomethingRan(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", target: refused()}, sent{hook: "gone", target: refused()})
	b, _ := inBrowser(c)
	b.eval("choose({ event: 2 })")
	b.sees("#results", "no such branch")
	b.tabTo("#replay")
	b.press("Enter")
	b.sees("#replayed", "^Nothing has run: waits")

	b.eval("choose({ event: 1 })")
	b.sees("#facts", "Event 1 ")
	b.tabTo("#replay")
	b.press("Enter")
	b.sees("#replayed", "^Replayed on ")
	b.send("Page.reload", nil)
	b.sees("#results .state, #earlier .state", "^200 accepted|400 refused$")
	b.sees("#earlier", "no such branch")
}

func TestTheCardOfProblemsFollowsTheRestOfThePage(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", target: journal.Target{State: journal.SetAside, Tries: 1}})
	b, _ := inBrowser(c)
	// The answer that changes the list or the card of pull also ends the old problem.
	wantGone := func(problem string) {
		t.Helper()
		if got := b.text("#findings"); strings.Contains(got, problem) && !strings.HasPrefix(got, "Checking again") {
			t.Fatalf("the card still says %q", got)
		}
		await(t, "the end of "+problem, func() bool { return !strings.Contains(b.text("#findings"), problem) })
	}
	b.sees("#findings", "pull has not run")
	c.startPull()
	b.sees("#pull", "No event waits") // pull has written its status
	wantGone("pull has not run")

	b.sees("#findings", "set aside: 1")
	b.eval("choose({ event: 1 })")
	b.sees("#facts", "Event 1 ")
	b.tabTo("#replay")
	b.press("Enter")
	b.sees("#rows .state", "^200 accepted$")
	wantGone("set aside: 1")
}

func TestBothStreamsOpenAtTheirEnd(t *testing.T) {
	c := newComputer(t)
	long := strings.Repeat("line\n", 200)
	c.save(sent{hook: "site", target: journal.Target{State: journal.SetAside, Tries: 1, Stdout: long + markup("stdout"), KeptBack: true, Stderr: long}})
	b, _ := inBrowser(c)
	b.sees("#rows .state", "set aside")
	b.click("#row-1")
	b.sees("#results", markup("stdout"))
	b.sees("#results", "kept back from the sender")
	if got := b.eval("Array.from(document.querySelectorAll('.stream'), (s) => s.scrollTop > 0 && s.scrollHeight - s.scrollTop - s.clientHeight < 2).join()"); got != "true,true" {
		t.Errorf("the streams are at their end: %s", got)
	}
}

func TestAClickReplaysAndShowsTheResultWhilePullIsStopped(t *testing.T) {
	c := newComputer(t)
	b, _ := inBrowser(c)
	b.sees("#empty", " hook test site")
	c.save(slices.Concat([]sent{{hook: "site", target: refused()}}, slices.Repeat([]sent{{hook: "shop"}}, screenRows))...)
	b.sees("#older", "Older")
	b.click("#older")
	b.sees("#rows .state", "^400 refused$")
	b.click("#rows .state")
	b.sees("#results", "no such branch")
	b.click("#replay")
	b.sees("#replayed", ": 200 accepted")
	b.sees("#results .state, #rows .state", "^200 accepted|200 accepted$")
	if got := c.handed.Load(); got != 1 {
		t.Errorf("the program has had %d requests, want 1", got)
	}
}

func TestAFailureLeadsToTheDeliveryThatMakesUpForIt(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", event: 1, target: refused()}, sent{hook: "site", event: 1})
	b, _ := inBrowser(c)
	b.sees("#row-1", "id 2 makes up for it")
	b.click("#row-1")
	b.sees("#results a", "id 2 makes up for it")
	b.click("#results a")
	b.sees("#facts", "Event 2 ")
}

func TestThePageKeepsItsPlaceAndSaysWhatIsGoingOn(t *testing.T) {
	c := newComputer(t)
	c.save(slices.Concat([]sent{{hook: "site", body: "first"}, {hook: "gone"}}, slices.Repeat([]sent{{hook: "site"}}, 40))...)
	b, _ := inBrowser(c)
	b.resize(1280, 700, "light")
	b.eval("window.realFetch = fetch")
	failFor := func(start string) {
		b.eval("void (fetch = (path, options) => (path.startsWith(%q) ? Promise.reject(new TypeError('Failed to fetch')) : realFetch(path, options)))", start)
	}

	t.Log("an event whose first load fails, far down")
	failFor("events")
	top := b.eval("(rowOf(1).scrollIntoView(), scrollY)")
	b.click("#row-1")
	b.sees("#replayed", "run holdmail hook page for a new one")
	failFor("nothing")
	b.sees("#lines", "first")
	if got := b.eval("[scrollY, byID('title').getBoundingClientRect().top > 0, byID('replayed').textContent].join()"); got != top+",true," {
		t.Errorf("got %q; want the list at %s, the event in view, and no error", got, top)
	}

	t.Log("a removed hook, and one without events")
	b.click("#row-2")
	b.sees("#facts", "Event 2 ")
	b.click("#replay")
	b.sees("#again", "Replay anyway")
	b.click("#again")
	b.sees("#replayed", "waits Its hook is not in")
	b.eval("choose({ hook: 'shop', event: 1 })")
	b.sees("#empty", "The hook shop has no event")

	t.Log("a slow program")
	b.sees("#lines", "first")
	began, release := c.slowProgram()
	defer release()
	c.startPull()
	b.click("#replay")
	b.sees("#again", "Replay anyway")
	b.click("#again")
	<-began
	b.send("Page.reload", nil)
	b.sees("#replay[aria-disabled=true]", "Replay")
	b.sees("#pull", "2 events wait")
	b.sees("#results", "running since")
	release()
	b.sees("#replay[aria-disabled=false]", "Replay")
}

// The other page is on another port of the same address, so the browser would share cookies with it.
func TestAPageOfAnotherOriginCanNeitherReadNorReplay(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", body: "private"})
	c.startPull()
	b, host := inBrowser(c)
	secret := b.eval("sessionStorage.session")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cookies := r.Cookies(); len(cookies) > 0 {
			t.Errorf("another server gets %v", cookies)
		}
		fmt.Fprintf(w, `<!doctype html><h1>other</h1><iframe name="f"></iframe><form method="post" target="f" action="http://%s/events/1/replay"></form>`, host)
	}))
	defer other.Close()
	b.open(other.URL)
	b.sees("h1", "other")
	const fetch = "fetch('http://%s/%s', %s).then((r) => r.text(), () => '')"
	for _, options := range []string{"mode: 'no-cors', credentials: 'include'", "credentials: 'include'", "headers: { Authorization: 'Bearer " + secret + "' }"} {
		got := b.eval(fetch, host, "events/1/replay", "{ method: 'POST', "+options+" }") + b.eval(fetch, host, "events/1/body", "{ "+options+" }")
		if got != "" {
			t.Errorf("with %s, the other page reads %q", options, got)
		}
	}
	b.eval("new Promise((resolve) => { document.querySelector('iframe').onload = resolve; document.forms[0].submit(); })")
	if got := b.eval("sessionStorage.length"); got != "0" || c.handed.Load() != 0 {
		t.Errorf("the other page has %s stored values, and the program has had %d requests", got, c.handed.Load())
	}

	b.open("http://" + host + "/?event=1")
	b.sees("#lines", "private")
	b.sees("#rows .state", "accepted")
	b.tabTo("#replay")
	b.press("Enter")
	b.sees("#replayed", "has had this event")
	b.tabTo("#again")
	b.press("Enter")
	b.sees("#replayed", ": 200 accepted")
	if got := c.handed.Load(); got != 1 {
		t.Errorf("after the owner's replay, the program has had %d requests, want 1", got)
	}
	b.eval("sessionStorage.clear()")
	b.send("Page.reload", nil)
	b.sees("section", "^This page needs a new link")
}

func TestALargeBodyComesInParts(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site", body: largeBodies(25 << 20)["many fields"]}, sent{hook: "site", body: largeBodies(1 << 20)["deep"]})
	b, _ := inBrowser(c)
	b.resize(360, 800, "light")
	for _, row := range []string{"#row-1", "#row-2"} {
		b.click(row)
		b.sees("#more", "Show more")
		b.click("#more")
		await(t, "the second part", func() bool { return b.eval("byID('lines').children.length") == strconv.Itoa(2*partLines) })
		if got := b.eval("document.documentElement.scrollWidth"); got != "360" {
			t.Errorf("%s: the page is %s pixels wide, want 360", row, got)
		}
		b.click("#close")
	}
}

const samplePush = `{"ref":"refs/heads/main","after":"9f2c41d7be05a3c8","repository":{"id":48213,"full_name":"ann/site"},"forced":false}`

// morning returns the events of a morning with one failed deploy, which is the ninth.
func morning() []sent {
	at := func(minutes int) time.Time { return time.Date(2026, 5, 7, 8, minutes, minutes*17%60, 0, time.UTC) }
	push := func(minutes int, t journal.Target) sent {
		t.To = "exec:/home/ann/site/deploy"
		return sent{hook: "site", kind: "push", verified: "github", received: at(minutes), body: samplePush, target: t, headers: [][2]string{
			{"Content-Type", "application/json"}, {"X-Github-Event", "push"}, {"X-Hub-Signature-256", "sha256=5d41402abc4b2a76b9719d911017c592"},
		}}
	}
	shop := func(minutes int, kind string) sent { return sent{hook: "shop", kind: kind, received: at(minutes)} }
	deployed, skipped, superseded := journal.Target{State: journal.Accepted, Status: 200, Tries: 1, Exited: true}, journal.Target{State: journal.Skipped}, journal.Target{State: journal.Superseded}
	ping := push(2, skipped)
	ping.kind = "ping"
	return []sent{
		ping, push(5, deployed), shop(11, "customer.created"), shop(12, "invoice.paid"), push(26, superseded), push(28, deployed), push(41, skipped), shop(47, "invoice.paid"),
		push(58, journal.Target{
			State: journal.SetAside, Tries: 6, Took: 8412 * time.Millisecond, LastTry: at(118), Error: "exit status 1", Exited: true, ExitCode: 1,
			Stderr: "building the site\n\x1b[31merror\x1b[0m: posts/may.md: no such layout \"psot\"\n",
		}),
		shop(83, "charge.refunded"), shop(121, "invoice.paid"),
	}
}

// The test also makes the image that the manual shows, and keeps it with the flag -screenshots. -artifacts keeps the others.
func TestThePageFitsADesktopAndAPhone(t *testing.T) {
	c := newComputer(t)
	c.save(morning()...)
	// Without a settings file, the image would show a hint with the path of the test's folder.
	config := filepath.Join(c.flags.State, "holdmail")
	check(t, os.MkdirAll(config, 0o700))
	check(t, os.WriteFile(filepath.Join(config, "pull.env"), nil, 0o600))
	c.startPull()
	b, _ := inBrowser(c)
	b.sees("#relay", "No event waits")
	b.sees("#findings", "1 problem")
	shoot := func(name string, width, height int, scheme string) string {
		t.Helper()
		b.resize(width, height, scheme)
		if got := b.eval("(scrollTo(0, 0), document.documentElement.scrollWidth)"); got != strconv.Itoa(width) {
			t.Errorf("%s is %s pixels wide, want %d", name, got, width)
		}
		image := b.send("Page.captureScreenshot", nil).Data
		if len(image) < 10_000 {
			t.Errorf("%s has only %d bytes", name, len(image))
		}
		folder := t.ArtifactDir()
		if *screenshots && name == "hook-page.png" {
			folder = "../../../../docs/images"
		}
		check(t, os.WriteFile(filepath.Join(folder, name), image, 0o644))
		return b.eval("getComputedStyle(document.body).backgroundColor")
	}
	b.sees("#row-9 td:last-child", "^9$")
	shoot("hook-page-phone-list.png", 320, 900, "dark")
	b.click("#row-9")
	b.sees("#results", `error: posts/may.md: no such layout "psot"`)
	b.click("#lines button")
	b.sees(".offer code", "^--if ref=refs/heads/main$")
	shoot("hook-page-phone.png", 360, 1200, "light")
	if light, dark := shoot("hook-page.png", 1280, 1080, "light"), shoot("hook-page-dark.png", 1280, 1080, "dark"); light == dark {
		t.Errorf("the background is %s in both schemes", light)
	}
	if got := b.text("#event"); strings.Contains(got, idOf("site")) || strings.Contains(got, "5d41402a") {
		t.Errorf("the page shows a secret: %s", got)
	}
}

// BenchmarkFirstScreenInChromium measures the time from opening the page until the list is drawn.
func BenchmarkFirstScreenInChromium(b *testing.B) {
	for _, n := range []int{100, 10_000} {
		tab, host := inBrowser(longLog(b, n))
		for _, query := range []string{"all", "failed=1", "hook=door"} {
			b.Run(fmt.Sprintf("%s/events=%d", query, n), func(b *testing.B) {
				for b.Loop() {
					tab.open("http://" + host + "/?" + query)
					tab.sees("#rows tr:first-child", "s")
					tab.eval("new Promise(requestAnimationFrame)")
				}
			})
		}
	}
}

// BenchmarkLargeBodyInChromium measures the time from a click until the body is drawn, and the longest time in which the
// page cannot react.
func BenchmarkLargeBodyInChromium(b *testing.B) {
	for _, size := range []int{1, 25} {
		for name, body := range largeBodies(size << 20) {
			b.Run(fmt.Sprintf("%dMiB/%s", size, name), func(b *testing.B) {
				c := newComputer(b)
				c.save(sent{hook: "site", body: body})
				tab, _ := inBrowser(c)
				tab.eval("(window.longest = 0, window.last = performance.now(), setInterval(() => { longest = Math.max(longest, performance.now() - last); last = performance.now(); }, 5))")
				for b.Loop() {
					tab.click("#row-1")
					tab.sees("#more", "Show more")
					tab.eval("new Promise(requestAnimationFrame)")
					tab.press("Escape")
				}
				longest, err := strconv.ParseFloat(tab.eval("longest"), 64)
				check(b, err)
				b.ReportMetric(longest, "blocked-ms")
			})
		}
	}
}
