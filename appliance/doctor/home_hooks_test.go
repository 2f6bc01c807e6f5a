package doctor_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// fakeLog is the log of a pull that runs.
type fakeLog struct {
	requests []history.Request
	old      bool // it knows no filters
	opened   int
}

func (l *fakeLog) List(context.Context, history.Selection) iter.Seq2[journal.Entry, error] {
	return func(yield func(journal.Entry, error) bool) {
		for _, r := range l.requests {
			if !yield(r.Entry, nil) {
				return
			}
		}
	}
}

func (l *fakeLog) Request(_ context.Context, id string) (history.Request, error) {
	n, err := strconv.Atoi(id)
	l.opened++
	return l.requests[n-1], err
}

func (l *fakeLog) Drop(context.Context, []string) ([]uint64, error) {
	if l.old {
		return nil, errors.ErrUnsupported
	}
	return nil, nil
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
	r := webhook.Request{Method: e.Method, URL: "https://relay.example/hooks/site-id", Headers: [][2]string{{"X-Github-Event", eventType}}, Body: []byte(body)}
	sealed, err := h.key.Setup().Seal(e.ID, e.Received, r.AppendJSON(nil))
	if err != nil {
		t.Fatal(err)
	}
	h.log.requests = append(h.log.requests, history.Request{Entry: e, Sealed: sealed})
}

func wantNone(t *testing.T, all []doctor.Finding) {
	t.Helper()
	if got := wrong(all); len(got) > 0 {
		t.Errorf("got %+v, want no problem", got)
	}
}

func TestAFieldThatNoEventHasHadIsAProblem(t *testing.T) {
	h := homeWith(t, "site site-id verify=github on=push if=reff=main if=repository.name=site")
	noEvidence := func(body string) {
		h.addEvent(t, "ping", body, nil)
		h.addEvent(t, "ping", body, func(e *journal.Entry) { e.Type = "" }) // as an older pull has stored it
		h.addEvent(t, "push", body, func(e *journal.Entry) { e.Trial = "token" })
		h.addEvent(t, "push", body, func(e *journal.Entry) { e.Verified, e.Unverified = "", true })
	}
	noEvidence(`{}`)
	wantNone(t, h.check(t))

	h.addEvent(t, "push", `{"ref":"main","repository":{"name":"other"}}`, nil)
	h.addEvent(t, "push", `{}`, nil)
	noEvidence(`{"reff":"main"}`)
	found := h.check(t)
	wantOnly(t, found, "hook site: the field reff of --if was missing in every event of the right type so far, so no event passes the filter; events: 2", "hook show --body 6, and run holdmail hook set site")
	wantNone(t, doctor.Dismiss(found).Apply(h.check(t)))

	h.hooks[0].If = []string{"repository=site"}
	wantOnly(t, h.check(t), "the field repository of --if was an object", "hook set site")
	h.hooks[0].If = []string{"ref=other"}
	wantNone(t, h.check(t))
}

func TestOnlyTheLastEventsAreOpened(t *testing.T) {
	h := homeWith(t, "site site-id verify=github if=ref=main")
	for range 150 {
		h.addEvent(t, "push", `{}`, nil)
	}
	wantOnly(t, h.check(t), "in each of the last events of the right type, so no event passes the filter; events: 100", "hook set site")

	h.log = fakeLog{}
	h.addEvent(t, "push", `{"ref":"main"}`, func(e *journal.Entry) { e.Targets[0].State = journal.Accepted })
	for range 150 {
		h.addEvent(t, "push", `{}`, nil)
	}
	wantNone(t, h.check(t))
	if h.log.opened != 1 {
		t.Errorf("%d events were opened, want only the accepted one", h.log.opened)
	}
}

func TestAPullThatCannotReadTheHooksIsAProblem(t *testing.T) {
	h := homeWith(t, "door door-id\nsite site-id timeout=10m")
	h.log.old = true
	wantOnly(t, h.check(t), "older than the options of the hook site,", "restart holdmail-pull")
	h.hooks = h.hooks[:1]
	wantNone(t, h.check(t))
	h.pull.HooksError = "permission denied"
	wantOnly(t, h.check(t), "cannot read the hooks, and goes on with those that it had before: permission denied", "restart holdmail-pull")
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
			wantOnly(t, h.check(t), tt.want, tt.do)
		})
	}
}

func TestWhatIsFailingNowIsNotDismissedAndCountsAsNoLoss(t *testing.T) {
	h := homeWith(t, "site site-id")
	h.failed = []journal.Entry{entryOf("site", 1, journal.Target{State: journal.Refused, Status: 400, Tries: 1})}
	dismissed := doctor.Dismiss(h.check(t))
	h.failed = append(h.failed, entryOf("site", 2, journal.Target{State: journal.Waiting, Status: 500, Tries: 1, LastTry: time.Now()}))
	rest := dismissed.Apply(h.check(t))
	wantOnly(t, doctor.Dismiss(rest).Apply(rest), "deliveries that are failing: 1", "hook drop 2")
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
