package hookcmd

import (
	"context"
	"fmt"
	"iter"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// changingLog has the targets of the events 1 and 2 at each time since its start. The second is that of the test.
type changingLog struct {
	deliverylog.Log
	began time.Time
	at    func(time.Duration) (earlier, own journal.Target)
}

func (l changingLog) List(_ context.Context, s history.Selection) iter.Seq2[journal.Entry, error] {
	earlier, own := l.at(time.Since(l.began))
	return func(yield func(journal.Entry, error) bool) {
		for _, e := range []journal.Entry{{Number: 1, Targets: []journal.Target{earlier}}, {Number: 2, Trial: "token", Type: "push", Targets: []journal.Target{own}}} {
			isMeant := len(s.IDs) == 0 || slices.Contains(s.IDs, fmt.Sprint(e.Number))
			if isMeant && e.Targets[0].State != "" && !yield(e, nil) {
				return
			}
		}
	}
}

func TestATrialWaitsForItsResultAndExplainsIt(t *testing.T) {
	type target = journal.Target
	untried, accepted := target{State: journal.Waiting}, target{State: journal.Accepted, Status: 200, Tries: 1, Took: time.Second}
	failing := target{State: journal.Waiting, Tries: 1, Took: time.Second, Error: "exit status 2", Stderr: "one\r\nno \x1b[2Jroom\n"}
	unreachable := target{State: journal.Waiting, Error: pull.ErrUnreachable.Error() + ": refused"}
	always := func(earlier, own target) func(time.Duration) (target, target) {
		return func(time.Duration) (target, target) { return earlier, own }
	}
	// turns gives the last 10 minutes before end to the event of the test, and the time before to an earlier one.
	turns := func(earlier target, end time.Duration) func(time.Duration) (target, target) {
		return func(d time.Duration) (target, target) {
			switch {
			case d >= end:
				return accepted, accepted
			case d >= end-10*time.Minute:
				return accepted, untried
			}
			return earlier, untried
		}
	}
	const waits = "the event was not accepted; pull will try it again; to stop that, run"
	for _, tt := range []struct {
		name, order string
		status      int // of the relay
		at          func(time.Duration) (target, target)
		want        string // the start of the report and the error
		took        time.Duration
	}{
		{"accepted", "", 200, always(target{}, accepted), "event 2 (push): accepted with 200 after 1s\n<nil>", 0},
		{"skipped", "", 200, always(target{}, target{State: journal.Skipped, Error: "it has no field ref"}), "event 2 (push): skipped: it has no field ref\n<nil>", 0},
		{"refused", "", 400, always(target{}, target{State: journal.Refused, Status: 400, Tries: 1, Answer: "no\nkey"}), "event 2 (push): refused with 400 after 0s: no key\nthe event was not accepted", 0},
		{"superseded", "latest", 200, always(target{}, target{State: journal.Superseded}), "event 2 (push): superseded\nthe event was not accepted", 0},
		{"failing", "", 200, always(target{}, failing), "event 2 (push): failed after 1s: exit status 2\nits standard error:\n    one\n    no \\x1b[2Jroom\n" + waits, 0},
		{"unreachable", "", 200, always(target{}, unreachable), "event 2 (push): waits: the program cannot be reached: refused\n" + waits, 0},
		{"behind an unreachable one", "", 200, always(unreachable, untried), "event 2 (push): waits: the program cannot be reached: refused\n" + waits, holdTimeout},
		{"behind a failing one", "strict", 200, always(failing, untried), "event 2 (push): waits: the hook has order=strict, and the earlier event 1 is failing (exit status 2)", holdTimeout},
		{"beside a failing one", "", 200, turns(failing, 10*time.Minute+time.Minute/2), "event 2 (push): accepted", 10*time.Minute + time.Minute/2},
		{"behind a long one", "", 200, turns(untried, 20*time.Minute), "event 2 (push): accepted", 20 * time.Minute},
		{"without an end", "", 200, always(target{}, untried), "event 2 (push): waits: its program has given no result in time\n" + waits, holdTimeout + 10*time.Minute + runSlack},
		{"refused by the relay", "", 413, always(accepted, target{}), "the relay has refused the event with 413", 0},
		{"not fetched", "", 200, always(accepted, target{}), "the relay has accepted the event, but pull has not fetched it", arrivalTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			tr := trial{log: changingLog{began: time.Now(), at: tt.at}, hook: pull.Hook{Order: tt.order}, timeout: 10 * time.Minute, began: time.Now(), token: "token"}
			err := tr.find(t.Context(), webhook.Response{Status: tt.status})
			if err == nil {
				err = tr.await(t.Context())
			}
			if err == nil {
				err = tr.verdict()
			}
			if got, took := fmt.Sprint(tr.report(), err), time.Since(tr.began); !strings.HasPrefix(got, tt.want) || (took-tt.took).Abs() > time.Second {
				t.Errorf("%s: got %q after %v, want %q after %v", tt.name, got, took, tt.want, tt.took)
			}
		})
	}
}

func TestATestCopiesTheLastVerifiedEventOfItsHook(t *testing.T) {
	hook := pull.Hook{ID: "id", Name: "a", Verify: "hmac:X-Mac"}
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(filepath.Join(t.TempDir(), "journal"), key, journal.Limits{LedgerBytes: 1 << 20, LogBytes: 1 << 20, LogAge: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	for _, step := range []struct{ name, hookID, verified, trial, want string }{
		{"a test", "id", hook.Verify, "token", ""},
		{"first", "id", hook.Verify, "", "first"},
		{"second", "id", hook.Verify, "", "second"},
		{"forged", "id", "", "", "second"},
		{"another sender", "id", "github", "", "second"},
		{"a removed hook", "former", hook.Verify, "", "second"},
	} {
		now := time.Now().Truncate(time.Millisecond)
		e := journal.Entry{ID: step.name, Received: now, Arrived: now, Hook: "a", HookHash: hookhash.Text(step.hookID), Verified: step.verified, Trial: step.trial}
		e.Targets = []journal.Target{{State: journal.Accepted}}
		r := webhook.Request{Method: "POST", URL: "https://relay.example/hooks/" + step.hookID, Body: []byte(step.name)}
		if e.Sealed, err = key.Setup().Seal(e.ID, now, r.AppendJSON(nil)); err != nil {
			t.Fatal(err)
		}
		if err := j.Save(now, &e); err != nil {
			t.Fatal(err)
		}
		said := stderrOf(t, func() { r, err = signatureModel(t.Context(), &history.Log{Journal: j}, key, hook) })
		if err != nil || string(r.Body) != step.want || strings.Contains(said, "SHA-256 in hex") != (step.want == "") {
			t.Errorf("after %s, the model is %q, %v, with the words %q; want %q", step.name, r.Body, err, said, step.want)
		}
	}
}
