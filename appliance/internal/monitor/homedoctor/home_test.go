package homedoctor_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// home is a home computer without problems, with its relay and its program.
type home struct {
	key         seal.Key
	setup       seal.Setup // the relay's setup code
	keyID       string     // the key for which the relay seals
	status      int        // the HTTP status of the relay's answers
	depth       int64      // the deliveries at the relay, of at most 100
	bytes       int64      // the bytes at the relay, of at most 1000
	hooks       []pull.Hook
	hooksErr    error
	pull        *homedoctor.PullStatus
	pullErr     error
	program     string
	stopRelay   bool
	stopProgram bool
	files       homedoctor.Files
	turnedAway  string        // JSON
	losses      string        // more fields of JSON, each after a comma
	ttl         time.Duration // 0 if the relay does not tell it
	oldest      time.Time
	maxAge      time.Duration
	pairing     error
	secrets     error
	failed      []journal.Entry
	log         fakeLog
	alerts      bool // run the checks for alerts
}

func newHome(t testing.TB) *home {
	t.Helper()
	k, folder := newKey(t), t.TempDir()
	files := homedoctor.Files{Settings: folder + "/pull.env", Key: folder + "/relay.json", Hooks: folder + "/hooks", Status: folder + "/pull-status.json"}
	if err := os.WriteFile(files.Settings, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	return &home{
		key: k, setup: k.Setup(), keyID: k.Setup().KeyID(), status: http.StatusOK, depth: 79, bytes: 799,
		hooks: []pull.Hook{{}}, files: files,
		pull: &homedoctor.PullStatus{Updated: now, LedgerBytes: 79, LedgerMax: 100, Settings: files.Settings, Started: now.Add(time.Second), Alerts: true},
	}
}

func newKey(t testing.TB) seal.Key {
	t.Helper()
	k, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// check starts the relay and the program, and returns the findings.
func (h *home) check(t testing.TB) []doctor.Finding {
	t.Helper()
	server := porttest.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !h.setup.Admits(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.WriteHeader(h.status)
		times := `"oldest":null`
		if !h.oldest.IsZero() {
			times = fmt.Sprint(`"oldest":`, h.oldest.UnixMilli())
		}
		if h.ttl != 0 {
			times += fmt.Sprint(`,"ttlMs":`, h.ttl.Milliseconds())
		}
		fmt.Fprintf(w, `{"protocol":1,"keyId":%q,"depth":%d,"bytes":%d,%s,"max":100,"maxBytes":1000,"turnedAway":[%s]%s}`, h.keyID, h.depth, h.bytes, times, h.turnedAway, h.losses)
	}))
	defer server.Close()
	program := porttest.NewServer(t, http.NotFoundHandler())
	defer program.Close()
	if h.stopRelay {
		server.Close()
	}
	if h.stopProgram {
		program.Close()
	}
	relay, err := pull.NewRelay(server.URL, h.key.Token(), "")
	if err != nil {
		t.Fatal(err)
	}
	check := homedoctor.Check
	if h.alerts {
		check = func(ctx context.Context, c homedoctor.Computer) []doctor.Finding { return homedoctor.Alerts(c)(ctx) }
	}
	return check(t.Context(), homedoctor.Computer{
		Key: h.key, Relay: relay, Target: cmp.Or(h.program, program.URL+"/{hook}"), Files: h.files, Restart: "systemctl --user restart holdmail-pull",
		Hooks:   func() ([]pull.Hook, error) { return h.hooks, h.hooksErr },
		Pull:    func() (*homedoctor.PullStatus, error) { return h.pull, h.pullErr },
		Pairing: h.pairing, MaxAge: h.maxAge, Secrets: func(pull.Hook) error { return h.secrets },
		Log: func(_ context.Context, use func(homedoctor.Deliveries) error) error { return use(&h.log) },
		Failed: func(_ context.Context, each func(journal.Entry)) error {
			for _, e := range h.failed {
				each(e)
			}
			return nil
		},
	})
}

func TestHomeFindsEachProblem(t *testing.T) {
	closed := porttest.Closed(t)
	for _, tt := range []struct {
		want, do string // parts of the finding
		breakIt  func(h *home)
	}{
		{"no hooks", "holdmail hook new", func(h *home) { h.hooks = nil }},
		{"no hooks", "holdmail hook new", func(h *home) { h.hooks, h.hooksErr = nil, fs.ErrNotExist }},
		{"line 3", "correct " + filepath.Dir(filepath.Dir(t.TempDir())), func(h *home) { h.hooksErr = errors.New("line 3: want an id") }},
		{"nearly full", "start holdmail pull", func(h *home) { h.depth = 80 }},
		{"nearly full", "start holdmail pull", func(h *home) { h.bytes = 800 }},
		{"belongs to another computer", "CONCH_RELAY_SETUP", func(h *home) { h.keyID = "0123456789abcdef" }},
		{"does not come from a relay", "HOLDMAIL_PULL_RELAY", func(h *home) { h.keyID, h.ttl = "", 9999*time.Hour }},
		{"refuses this computer's token", "CONCH_RELAY_SETUP", func(h *home) { h.setup = newKey(t).Setup() }},
		{"does not accept webhooks", "CONCH_RELAY_SETUP", func(h *home) { h.status = http.StatusNotFound }},
		{"answered 503", "on the relay's machine", func(h *home) { h.status = http.StatusServiceUnavailable }},
		{"cannot be reached", "on the relay's machine", func(h *home) { h.stopRelay = true }},
		{"no program listens", "start the program", func(h *home) { h.stopProgram = true }},
		{"want an http or https URL", "HOLDMAIL_PULL_TO", func(h *home) { h.program = "here" }},
		{"no program listens at " + closed, "to= in", func(h *home) { h.hooks[0].To = []string{"http://" + closed + "/a", "http://" + closed + "/b"} }},
		{"nowhere: ", "put the program there", func(h *home) { h.hooks[0].To = []string{"exec:" + filepath.Join(t.TempDir(), "nowhere")} }},
		{"has not run here", "holdmail-pull", func(h *home) { h.pull = nil }},
		{"cannot be read", "holdmail-pull", func(h *home) { h.pullErr = errors.New("permission denied") }},
		{"is not running", "holdmail-pull", func(h *home) { h.pull.Updated = time.Now().Add(-11 * time.Minute) }},
		{"is not running", "holdmail-pull", func(h *home) { h.pull.Stopped = true }},
		{"the ledger is full", "holdmail-pull", func(h *home) { h.pull.Trouble = "the ledger is full" }},
		{"program cannot be reached", "start the program", func(h *home) { h.pull.Handler = "the program cannot be reached" }},
		{"refused for their time: 3, 12h0m0s outside", "clock", func(h *home) { h.pull.RefusedForTime, h.pull.TimeOff = 3, "12h0m0s" }},
		{"ledger is nearly full", "LEDGER_MAX", func(h *home) { h.pull.LedgerBytes = 80 }},
		{"has changed since holdmail pull started", "restart holdmail-pull", func(h *home) { h.pull.Started = time.Now().Add(-time.Hour) }},
		{"holdmail pull reads its settings from /etc/other", "as the same user", func(h *home) { h.pull.Settings = "/etc/other" }},
	} {
		t.Run(tt.want, func(t *testing.T) {
			h := newHome(t)
			tt.breakIt(h)
			found := h.check(t)
			doctortest.WantOnly(t, found, tt.want, tt.do)
			for _, f := range doctortest.Wrong(found) {
				if !strings.Contains(f.Text+f.Do, filepath.Dir(h.files.Settings)) {
					t.Errorf("%+v names no file", f)
				}
			}
		})
	}
}

func TestHomeReportsWhatHasNotArrived(t *testing.T) {
	came := time.Now().Add(-8 * time.Hour)
	failed := func(unverified bool, target journal.Target) func(*home) {
		e := journal.Entry{Hook: "shop", Path: "/new\x1b", Received: came, Unverified: unverified, Targets: []journal.Target{{State: journal.Accepted}, target}}
		return func(h *home) { h.failed = []journal.Entry{e, e} }
	}
	turnedAway := func(status int) func(*home) {
		return func(h *home) {
			h.turnedAway = fmt.Sprintf(`{"hook":"%x","status":%d,"count":3,"last":1},{"hook":"removed","status":413}`, sha256.Sum256([]byte("id")), status)
		}
	}
	for _, tt := range []struct {
		want, do string
		breakIt  func(h *home)
	}{
		{"hook shop: deliveries that the program refused: 2", "correct the program; then run holdmail hook replay --failed --hook shop",
			failed(false, journal.Target{State: journal.Refused, Status: 422, Tries: 1, LastTry: came})},
		{`400 too old \x1b[2J`, "the last had waited 8h0m",
			failed(false, journal.Target{State: journal.Refused, Status: 400, Tries: 1, LastTry: time.Now(), Answer: "too\r\nold \x1b[2J"})},
		{"302 the program redirects to /login", "its URL", failed(false, journal.Target{State: journal.SetAside, Status: 302, Tries: 1, Error: "the program redirects to /login"})},
		{"hook shop: deliveries that expired at the relay before they were fetched: 3", "HOLDMAIL_HOOK_TTL", func(h *home) {
			h.losses = fmt.Sprintf(`,"expired":[{"hook":"%x","count":3,"last":1},{"hook":"removed","count":1}]`, sha256.Sum256([]byte("id")))
		}},
		{"failed the signature check: 2", "holdmail hook secret shop", failed(true, journal.Target{State: journal.SetAside})},
		{"hook shop: requests that the relay refused with 413, because they were too large: 3", "HOLDMAIL_HOOK_MAX_BODY", turnedAway(413)},
		{"refused with 429", "HOLDMAIL_HOOK_RATE_PER_ADDRESS", turnedAway(429)},
		{"refused with 503", "HOLDMAIL_HOOK_ADDRESS_DELIVERIES", turnedAway(503)},
	} {
		t.Run(tt.want, func(t *testing.T) {
			h := newHome(t)
			h.hooks = []pull.Hook{{ID: "id", Name: "shop"}}
			tt.breakIt(h)
			found := h.check(t)
			doctortest.WantOnly(t, found, tt.want, tt.do)
			doctortest.WantOnly(t, found, tt.want, "holdmail doctor --dismiss")
			if rest := doctortest.Wrong(doctor.Dismiss(found).Apply(h.check(t))); len(rest) > 0 {
				t.Errorf("after the dismissal: %+v", rest)
			}
		})
	}
}

func TestHomeReportsProblemsThatCannotBeDismissed(t *testing.T) {
	for _, tt := range []struct {
		want, do string
		breakIt  func(h *home)
	}{
		{"another computer", "holdmail pair --adopt", func(h *home) { h.pairing = errors.New("it belongs to another computer") }},
		{"the secret of the hook shop", "holdmail hook secret shop", func(h *home) { h.hooks[0].Verify, h.secrets = "stripe", fs.ErrNotExist }},
		{"will soon expire at the relay: 2; the first in 1h0m0s", "holdmail pull", func(h *home) { h.losses = `,"expiring":{"count":2,"secondsLeft":3600}` }},
	} {
		h := newHome(t)
		h.hooks = []pull.Hook{{ID: "id", Name: "shop"}}
		tt.breakIt(h)
		found := h.check(t)
		doctortest.WantOnly(t, doctor.Dismiss(found).Apply(found), tt.want, tt.do)
	}
}

func TestStrayRequestsGetAHintAndHideNoProblem(t *testing.T) {
	failed := func(method, path string, unverified bool, target journal.Target) journal.Entry {
		return journal.Entry{Hook: "shop", Method: method, Path: path, Received: time.Now(), Unverified: unverified, Targets: []journal.Target{target}}
	}
	crashed := journal.Target{State: journal.SetAside, Status: 500, Tries: 9}
	problems := []journal.Entry{
		failed("POST", "", true, journal.Target{State: journal.SetAside, Error: "its signature does not match the secret"}),
		failed("GET", "?sms=1", false, crashed),
	}
	for _, tt := range []struct {
		want  string
		stray journal.Entry
	}{
		{"without a signature: 1", failed("GET", "", true, journal.Target{State: journal.SetAside, Error: "it lacks the header Stripe-Signature"})},
		{`/.env\x1b, add it to paths=`, failed("POST", "/.env\x1b", false, journal.Target{State: journal.Refused, Status: 404})},
		{"did not accept: 1", failed("GET", "?utm=1", false, journal.Target{State: journal.Refused, Status: 405, Tries: 1})},
		{"did not accept: 1", failed("HEAD", "", false, crashed)},
	} {
		h := newHome(t)
		h.failed = []journal.Entry{tt.stray}
		found := h.check(t)
		if last := found[len(found)-1]; len(doctortest.Wrong(found)) > 0 || last.Hint == "" || !strings.Contains(last.Text+last.Hint, tt.want) {
			t.Errorf("got %+v, want only a hint with %q", found, tt.want)
		}
		h.failed = append(problems[:2:2], tt.stray)
		if got := doctortest.Wrong(h.check(t)); len(got) != 2 || got[0].Key == got[1].Key {
			t.Errorf("got %+v, want two problems with different keys", got)
		}
	}
}

func TestHomeFindsNothingWrongWithAHealthyComputer(t *testing.T) {
	if got := doctortest.Wrong(newHome(t).check(t)); len(got) > 0 {
		t.Errorf("findings: %+v", got)
	}
}

// fakeLog is the log of a pull that runs.
type fakeLog struct {
	requests []history.Request
	opened   int
}

func (l *fakeLog) List(_ context.Context, s history.Selection) iter.Seq2[journal.Entry, error] {
	return func(yield func(journal.Entry, error) bool) {
		all := slices.Clone(l.requests)
		if s.Samples != nil {
			slices.Reverse(all)
		}
		for _, r := range all {
			if !yield(r.Entry, nil) {
				return
			}
		}
	}
}

func (l *fakeLog) Request(_ context.Context, id string) (history.Request, error) {
	n, err := strconv.Atoi(id)
	if n < 1 || n > len(l.requests) {
		return history.Request{}, journal.ErrNotFound
	}
	l.opened++
	return l.requests[n-1], err
}

func entryOf(name string, number uint64, targets ...journal.Target) journal.Entry {
	return journal.Entry{
		Number: number, ID: fmt.Sprint("d", number), Hook: name, HookHash: fmt.Sprintf("%x", sha256.Sum256([]byte(name+"-id"))), Method: http.MethodPost,
		Received: time.UnixMilli(1760000000000 + int64(number)), Targets: targets,
	}
}

// homeWith returns a computer with the hooks in a file, whose ids are their names and -id.
func homeWith(t *testing.T, file string) *home {
	t.Helper()
	h := newHome(t)
	var err error
	if h.hooks, err = pull.ParseHooks(strings.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	return h
}

// addEvent adds a skipped event of GitHub for the hook site to the log.
func (h *home) addEvent(t *testing.T, eventType, body string, change func(*journal.Entry)) {
	t.Helper()
	e := entryOf("site", uint64(len(h.log.requests)+1), journal.Target{State: journal.Skipped})
	e.Verified, e.Type, e.Size = "github", eventType, int64(len(body))
	if change != nil {
		change(&e)
	}
	h.addRequest(t, e, body, [2]string{"X-Github-Event", eventType})
}

// addRequest adds a delivery for the hook site to the log.
func (h *home) addRequest(t *testing.T, e journal.Entry, body string, headers ...[2]string) {
	t.Helper()
	r := webhook.Request{Method: e.Method, URL: "https://relay.example/hooks/site-id", Headers: headers, Body: []byte(body)}
	sealed, err := h.key.Setup().Seal(e.ID, e.Received, r.AppendJSON(nil))
	if err != nil {
		t.Fatal(err)
	}
	h.log.requests = append(h.log.requests, history.Request{Entry: e, Sealed: sealed})
}

func wantNone(t *testing.T, all []doctor.Finding) {
	t.Helper()
	if got := doctortest.Wrong(all); len(got) > 0 {
		t.Errorf("got %+v, want no problem", got)
	}
}

// wantFilterHint fails unless the hint about the hook site ends with a text. With "", it wants no such hint.
func (h *home) wantFilterHint(t *testing.T, want string) {
	t.Helper()
	found, got := h.check(t), ""
	wantNone(t, found)
	for _, f := range found {
		if strings.HasPrefix(f.Text, "hook site: its filter") && f.Hint != "" {
			got += f.Text
		}
	}
	if !strings.HasSuffix(got, want) || want == "" && got != "" {
		t.Errorf("the hint is %q, want %q", got, want)
	}
}

func TestAFilterThatHasPassedNoRealEventGetsAHint(t *testing.T) {
	h := homeWith(t, "site site-id verify=github on=push,ping if=ref=main")
	noEvidence := func(body string) {
		h.addEvent(t, "ping", body, nil)
		h.addEvent(t, "push", body, func(e *journal.Entry) { e.Trial = "token" })
		h.addEvent(t, "push", body, func(e *journal.Entry) { e.Verified, e.Unverified = "", true })
		h.addEvent(t, "push", body, func(e *journal.Entry) { e.Verified, e.Method = "", http.MethodHead })
	}
	noEvidence(`{}`)
	h.wantFilterHint(t, "")
	h.addEvent(t, "release", `{}`, nil)
	h.wantFilterHint(t, `its type is "release"; the hook wants push,ping`)
	h.addEvent(t, "push", `ref=main`, nil)
	h.wantFilterHint(t, "its body is not JSON, so it has no field ref")
	h.addEvent(t, "push", `{"ref":"master"}`, nil)
	noEvidence(`{"ref":"main"}`)
	h.wantFilterHint(t, `its field ref is "master"; the hook wants ref=main`)
	h.hooks[0].If = []string{"ref=master"}
	h.wantFilterHint(t, "")
}

func TestOneEventThatHasPassedSparesTheHint(t *testing.T) {
	h := homeWith(t, "site site-id verify=github if=ref=main")
	h.addEvent(t, "push", `{"ref":"main"}`, func(e *journal.Entry) { e.Targets[0].State = journal.Accepted })
	for range 150 {
		h.addEvent(t, "push", `{}`, nil)
	}
	h.wantFilterHint(t, "")
	if h.log.opened != 1 {
		t.Errorf("%d events were opened, want only the accepted one", h.log.opened)
	}
}

func TestAFieldThatPushesLackIsAProblem(t *testing.T) {
	for options, field := range map[string]string{
		"on=push if=branch=main":                 "branch",
		"on=PUSH,release if=ref=b if=branch=b":   "branch",
		"on=push if=repository=site":             "repository",
		"on=push if=repository.title=site":       "repository.title",
		"on=push if=ref=stable":                  "",
		"on=push if=forced=true":                 "",
		"on=push if=commits.0.author.name=Ann":   "",
		"on=push if=head_commit.author.name=Ann": "",
		"on=push match=branch=*":                 "",
		"on=issues if=label.name=bug":            "",
		"if=action=published":                    "",
	} {
		t.Run(options, func(t *testing.T) {
			h := homeWith(t, "site site-id verify=github "+options)
			h.addEvent(t, "push", `{"ref":"words","forced":false,"commits":[],"head_commit":null}`, nil)
			h.addEvent(t, "push", `{"ref":"words","repository":{"name":"site"},"commits":[],"head_commit":null}`, nil)
			h.addEvent(t, "push", `{"branch":"main"}`, func(e *journal.Entry) { e.Trial = "token" })
			for range 20 {
				h.addEvent(t, "issues", `{}`, nil)
			}
			for _, h.alerts = range []bool{false, true} {
				found := h.check(t)
				if h.alerts && strings.Contains(fmt.Sprint(found), "its filter has skipped") {
					t.Errorf("the alerts have a hint that quotes the sender: %v", found)
				}
				if field == "" {
					wantNone(t, found)
				} else if got := doctortest.Wrong(found); len(got) != 1 || got[0].Kind != "hook-field-missing" || got[0].Subject != "site "+field || !strings.Contains(got[0].Do, "--body 2,") {
					t.Errorf("got %+v, want a problem about %s", got, field)
				}
			}
		})
	}
}

func TestQuotesInAFilterGetAHint(t *testing.T) {
	for option, want := range map[string]bool{
		`if='ref=main'`: true, `if=ref="main"`: true, `match=ref=a,'v*'`: true, `unless=deleted=“true”`: true, `on='push,release'`: true,
		`if="ref=main"`: false, `unless=“deleted=true”`: false, `if=name=O'Neil,D'Arcy`: false, `unless="message=Revert ""*"""`: false,
	} {
		found := homeWith(t, "site site-id verify=github "+option).check(t)
		wantNone(t, found)
		if got := strings.Contains(fmt.Sprint(found), "quotes have become"); got != want {
			t.Errorf("%s: a hint: %v, want %v", option, got, want)
		}
	}
}

func TestAFailingVisitIsAProblemOnlyIfItHoldsUpAnother(t *testing.T) {
	h := homeWith(t, "site site-id order=strict")
	h.failed = []journal.Entry{entryOf("site", 1, journal.Target{State: journal.Waiting, Tries: 1, Status: 404})}
	h.failed[0].Method = http.MethodGet
	wantNone(t, h.check(t))
	h.addEvent(t, "", "", func(e *journal.Entry) { e.Verified, e.Method, e.Targets[0].State = "", http.MethodGet, journal.Waiting })
	doctortest.WantOnly(t, h.check(t), "later events wait", "hook drop 1")
}

func TestAPullThatCannotReadTheHooksIsAProblem(t *testing.T) {
	h := homeWith(t, "door door-id")
	wantNone(t, h.check(t))
	h.pull.HooksError = "permission denied"
	doctortest.WantOnly(t, h.check(t), "cannot read the hooks, and goes on with those that it had before: permission denied", "restart holdmail-pull")
}

func TestEachProblemOfAHookNamesItAndItsRemedy(t *testing.T) {
	logged := func(name string, target journal.Target) func(*home) {
		return func(h *home) {
			h.failed = []journal.Entry{entryOf(name, 7, journal.Target{State: journal.Skipped, Error: "it has no type"}, target), entryOf(name, 8, target)}
			if target.State == journal.Waiting {
				h.pull.Handler, h.pull.Waiting = "the program fails for the hook "+name, 2
			}
		}
	}
	slow := journal.Target{State: journal.SetAside, Tries: 9, Took: 10 * time.Minute, Error: "the program did not end within 10m0s; to allow more, run this"}
	slowNow := slow
	slowNow.State = journal.Waiting
	failing := journal.Target{State: journal.Waiting, Tries: 1, Error: "the program failed: exit status 2", Stderr: "cloning\nno \x1b[2Jroom\n"}
	for _, tt := range []struct {
		want, do string
		breakIt  func(*home)
	}{
		{"hook site: deliveries that were set aside: 2", "holdmail hook set site --timeout 20m; then run holdmail hook replay --failed --hook site", logged("site", slow)},
		{"hook site: the program fails; deliveries that are failing: 2; the first, id 7", "holdmail hook set site --timeout 20m", logged("site", slowNow)},
		{`exit status 2; its standard error ends with: no \x1b[2Jroom`, "hook replay --failed --hook site tries at once, and holdmail hook drop 7", logged("site", failing)},
		{"exit status 127", "add that folder to PATH in", logged("site", journal.Target{To: "exec:/a", State: journal.Waiting, Tries: 1, Error: "exit status 127"})},
		{"cut short", "systemctl --no-block", logged("site", journal.Target{State: journal.SetAside, Tries: 3, CutShort: 3, Error: "cut short"})},
		{"exit status 1", "; lift the limits;", func(h *home) {
			logged("site", journal.Target{To: "exec:/a", State: journal.Waiting, Tries: 1, Error: "exit status 1"})(h)
			h.pull.Restricted = "lift the limits"
		}},
		{"hook door: the program fails, and later events wait", "holdmail hook set door --to TARGET", logged("door", failing)},
		{"hook site: deliveries wait for their program", "holdmail hook set site --to TARGET", logged("site", journal.Target{State: journal.Waiting, Error: pull.ErrUnreachable.Error()})},
		{"hook gone: deliveries that were set aside", "the hook was removed: run holdmail hook replay 8 --to", logged("gone", journal.Target{State: journal.SetAside})},
		{"hook site: deliveries that were set aside", "holdmail hook set renamed --timeout 20m; then run holdmail hook replay --failed --hook site", func(h *home) {
			logged("site", slow)(h)
			h.hooks[0].Name = "renamed"
		}},
		{"it is the target of the hooks site, door", "run holdmail hook set site --to TARGET and holdmail hook set door --to TARGET", func(h *home) { h.stopProgram = true }},
		{"it is the target of the hook door", "holdmail hook set door --to TARGET", func(h *home) { h.hooks[1].To = []string{"exec:" + filepath.Join(t.TempDir(), "nowhere")} }},
	} {
		t.Run(tt.want, func(t *testing.T) {
			h := homeWith(t, "site site-id\ndoor door-id order=strict")
			tt.breakIt(h)
			doctortest.WantOnly(t, h.check(t), tt.want, tt.do)
		})
	}
}

func TestAnAdvisedReplayByIDSparesTheOtherTargets(t *testing.T) {
	for _, tt := range []struct {
		other journal.Target
		do    string
	}{
		{journal.Target{State: journal.Accepted}, "replay 7 --to TARGET if"},
		{journal.Target{State: journal.Repeat}, "replay 7 --to TARGET if"},
		{journal.Target{State: journal.Waiting}, "replay 7 --to TARGET if"},
		{journal.Target{State: journal.SetAside}, "replay 7 if"},
		{journal.Target{State: journal.Accepted, Extra: true}, "replay 7 if"},
	} {
		h := homeWith(t, "site site-id max-age=1h")
		h.failed = []journal.Entry{entryOf("site", 7, journal.Target{State: journal.SetAside}, tt.other)}
		doctortest.WantOnly(t, h.check(t), "set aside: 1", tt.do)
	}
}

func TestAFailedReplayToATargetOfTheHookIsAProblem(t *testing.T) {
	program := porttest.NewServer(t, http.NotFoundHandler())
	defer program.Close()
	h := homeWith(t, "site site-id max-age=1h to="+program.URL)
	h.failed = []journal.Entry{entryOf("site", 7, journal.Target{To: program.URL, State: journal.SetAside, Extra: true})}
	doctortest.WantOnly(t, h.check(t), "set aside: 1", "replay 7 --to TARGET")
}

func TestTheAdviceForAFilterReplaysNoAcceptedEvent(t *testing.T) {
	for do, first := range map[string][2]journal.State{
		"replay 2 if":             {journal.Skipped, journal.Skipped},
		"replay 2 --to TARGET if": {journal.Accepted, journal.Skipped},
		"each condition; if only": {journal.Accepted, journal.Accepted},
	} {
		h := homeWith(t, "site site-id verify=github on=push if=branch=main")
		for _, states := range [][2]journal.State{first, {journal.Skipped, journal.Skipped}} {
			h.addEvent(t, "push", `{"ref":"main"}`, func(e *journal.Entry) {
				e.Event, e.Targets = [32]byte{1}, []journal.Target{{To: "a", State: states[0]}, {To: "b", State: states[1]}}
			})
		}
		doctortest.WantOnly(t, h.check(t), "the field branch", do)
	}
}

func TestWhatIsFailingNowIsNotDismissedAndCountsAsNoLoss(t *testing.T) {
	h := homeWith(t, "site site-id")
	h.failed = []journal.Entry{entryOf("site", 1, journal.Target{State: journal.Refused, Status: 400, Tries: 1})}
	dismissed := doctor.Dismiss(h.check(t))
	h.failed = append(h.failed, entryOf("site", 2, journal.Target{State: journal.Waiting, Status: 500, Tries: 1, LastTry: time.Now()}))
	rest := dismissed.Apply(h.check(t))
	doctortest.WantOnly(t, doctor.Dismiss(rest).Apply(rest), "deliveries that are failing: 1", "hook drop 2")
}

func TestWithheldEventsTestsAndStraysAreNoProblems(t *testing.T) {
	h := homeWith(t, "site site-id")
	for _, state := range []journal.State{journal.Skipped, journal.Superseded, journal.Dropped} {
		h.failed = append(h.failed, entryOf("site", 1, journal.Target{State: state, Status: 500, Tries: 3, Error: pull.ErrUnreachable.Error()}))
	}
	trial, stray := entryOf("site", 2, journal.Target{State: journal.Refused, Status: 400, Tries: 1}), entryOf("site", 3, journal.Target{State: journal.Waiting, Status: 404, Tries: 1})
	trial.Trial, stray.Method = "token", http.MethodGet
	h.failed = append(h.failed, trial, stray)
	found := h.check(t)
	wantNone(t, found)
	if text := fmt.Sprint(found); strings.Contains(text, "replay") || !strings.Contains(text, "hook drop 2") {
		t.Errorf("got %s, want a hint about the test, and no replay", text)
	}
}

func TestADismissalHoldsWhenItsNewestFailureIsSettled(t *testing.T) {
	h := homeWith(t, "site site-id")
	h.failed = []journal.Entry{entryOf("site", 1, refused), entryOf("site", 2, refused)}
	dismissed := doctor.Dismiss(h.check(t))
	h.failed = h.failed[:1]
	if rest := doctortest.Wrong(dismissed.Apply(h.check(t))); len(rest) > 0 {
		t.Errorf("got %+v, want nothing", rest)
	}
	h.failed = append(h.failed, entryOf("site", 3, refused))
	doctortest.WantOnly(t, dismissed.Apply(h.check(t)), "refused: 2", "hook drop 3")

	h.failed[1].Received = time.Now().Add(time.Hour) // the clock was ahead
	dismissed = doctor.Dismiss(h.check(t))
	h.failed[1] = entryOf("site", 4, refused)
	doctortest.WantOnly(t, dismissed.Apply(h.check(t)), "refused: 2", "hook drop 4")
}

func TestAnAdvisedReplayByIDSparesTargetsThatTheHookHasGotSince(t *testing.T) {
	program := porttest.NewServer(t, http.NotFoundHandler())
	defer program.Close()
	h := homeWith(t, "site site-id max-age=1h to="+program.URL+"/a to="+program.URL+"/b")
	h.failed = []journal.Entry{entryOf("site", 7, journal.Target{To: program.URL, State: journal.SetAside})}
	doctortest.WantOnly(t, h.check(t), "set aside: 1", "replay 7 --to TARGET")
}

func TestTheAdvisedReplayForARemovedHookEndsItsReport(t *testing.T) {
	program := porttest.NewServer(t, http.NotFoundHandler())
	defer program.Close()
	h := homeWith(t, "site site-id to="+program.URL)
	for i, replay := range []journal.State{journal.Refused, journal.Accepted} {
		e := entryOf("gone", 7, journal.Target{State: journal.SetAside})
		e.Number, e.Targets = uint64(7+i), append(e.Targets, journal.Target{To: program.URL, Extra: true, State: replay})
		h.failed = append(h.failed, e)
	}
	doctortest.WantOnly(t, h.check(t), "set aside: 1", "replay 7 --to TARGET")
}

func TestAPullWithoutAlertsGetsAHint(t *testing.T) {
	h := newHome(t)
	h.pull.Alerts = false
	found := h.check(t)
	if last := found[len(found)-1]; len(doctortest.Wrong(found)) > 0 || !strings.Contains(last.Hint, "set HOLDMAIL_ALERT_URL in "+h.files.Settings) {
		t.Errorf("got %+v, want only a hint to set the URL", found)
	}
}
