package pull_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// newSite returns a home computer with a hook for GitHub, which has these options.
func newSite(t testing.TB, options string) *home {
	h := newHome(t)
	h.setOptions("verify=github " + options)
	return h
}

func (h *home) setOptions(options string) {
	h.Helper()
	hooks, err := pull.ParseHooks(strings.NewReader("app secret-id " + options))
	if err != nil {
		h.Fatal(err)
	}
	hooks[0].Secrets = []string{senderSecret}
	h.hooks = hooks
}

// gitHubEvent returns a signed event. Its id is also in the body.
func gitHubEvent(id, event, ref string) webhook.Request {
	body := fmt.Sprintf(`{"ref":%q,"after":%q}`, ref, id)
	mac := hmac.New(sha256.New, []byte(senderSecret))
	mac.Write([]byte(body))
	return post(body, [2]string{"X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil))},
		[2]string{"X-Github-Delivery", id}, [2]string{"X-Github-Event", event})
}

// push puts pushes to main on the relay.
func (h *home) push(ids ...string) {
	for _, id := range ids {
		h.relay.add(h.seal(id, h.now, gitHubEvent(id, "push", "main")))
	}
}

// entry returns a delivery in the journal, while pull does not run.
func (h *home) entry(number uint64) journal.Entry {
	h.Helper()
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		h.Fatal(err)
	}
	defer j.Close()
	e, err := j.Find(number)
	if err != nil {
		h.Fatal(err)
	}
	return e
}

func TestOptionsOfFilterAndOrderSurviveTheirLine(t *testing.T) {
	want := pull.Hook{
		ID: "abc", Name: "site", Verify: "gitlab", On: []string{"Push Hook", "tag*"}, Order: "latest", Timeout: 90 * time.Minute,
		If:    []string{`title=Zoë's "big" day #1, to=exec:"/x"`, `"a=b`, `a=b"c`, `a=if="b`, "a=#1", `a=b env="c`},
		Match: []string{`a=\* *`}, Unless: []string{"a=*[skip ci]*"}, Env: []string{`A="{b}" #1`}, Dir: t.TempDir() + " #1", MaxAge: time.Minute,
	}
	got, err := pull.ParseHooks(strings.NewReader(want.Line() + ` # if="x`))
	if err != nil || !reflect.DeepEqual(got, []pull.Hook{want}) {
		t.Errorf("ParseHooks(%q) = %+v, %v", want.Line(), got, err)
	}
	for options, want := range map[string]string{
		"on=push": "needs verify=", "verify=twilio on=sms": "no type", "if=ref": "its values", "if=name=Ann Lee": "two quotes",
		`if="name=Ann`: "two quotes", "order=newest": "strict or latest", "timeout=0s": "above 0", "timeout=soon": "such as 10m",
		"dir=app": "full path", "env=A=1 env=A=2": "already", "env=A=b c": "two quotes", "match=a*=b": "whole name", "unless=a": "its values",
	} {
		if _, err := pull.ParseHooks(strings.NewReader("abc " + options)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", options, err, want)
		}
	}
}

func TestOtherEventsAreSkippedWithTheirReason(t *testing.T) {
	h := newSite(t, "on=push if=ref=main if=after=d2,d3")
	h.receive("d1", gitHubEvent("d1", "ping", "main"))
	h.receive("d2", gitHubEvent("d2", "push", "other"))
	h.receive("d3", gitHubEvent("d3", "push", "main"))
	h.receive("d4", gitHubEvent("d4", "push", "main"))
	h.receive("d5", post(`{"ref":"other"}`))
	h.expect("d3", "d1 d2 d3 d4 d5")
	h.expectStates("d1 skipped, d2 skipped, d3 accepted, d4 skipped, d5 aside")
	for number, want := range map[uint64]string{1: `its type is "ping"`, 2: `its field ref is "other"`, 4: `its field after is "d4"`} {
		e := h.entry(number)
		if _, answered := h.relay.answers[e.ID]; !strings.Contains(e.Targets[0].Error, want) || answered {
			t.Errorf("%s has the reason %q and the answer %v; want %q and the relay's plain 200", e.ID, e.Targets[0].Error, h.relay.answers[e.ID], want)
		}
	}
	if got := h.entry(1).Type; got != "ping" {
		t.Errorf("the type is %q, want ping", got)
	}
}

func TestASkippedEventRunsOnlyByItsID(t *testing.T) {
	h := newSite(t, "on=push")
	h.receive("d1", gitHubEvent("d1", "ping", "main"))
	h.replay(history.Selection{Since: h.now}, "")
	h.replay(history.Selection{Since: h.now}, "http://other.example")
	h.replay(history.Selection{Failed: true}, "")
	h.expectStates("d1 skipped")
	h.replay(history.Selection{IDs: []string{"1"}}, "")
	h.expectStates("d1 accepted")
}

func TestASkippedEventRunsIfItIsSentAgainAfterACorrection(t *testing.T) {
	for sender, event := range map[string]func(time.Time) webhook.Request{
		"github": func(time.Time) webhook.Request { return gitHubEvent("e1", "push", "main") },
		"stripe": func(at time.Time) webhook.Request { return fromStripe(senderSecret, `{"ref":"main"}`, at) },
	} {
		for _, checked := range []string{"at once", "later"} {
			t.Run(sender+" "+checked, func(t *testing.T) {
				h := newHome(t)
				h.setOptions("if=ref=mian verify=" + sender)
				if checked == "later" {
					h.hooks[0].Secrets = []string{"mistyped"}
				}
				h.receive("d1", event(h.now))
				h.hooks[0].Secrets = []string{senderSecret}
				h.replay(history.Selection{Failed: true}, "")
				h.setOptions("if=ref=main verify=" + sender)
				h.receive("d2", event(h.now))
				h.receive("d3", event(h.now))
				h.expectHanded("d2")
				h.expectStates("d1 skipped, d2 accepted, d3 repeat")
			})
		}
	}
}

func TestANewFilterAppliesToEventsThatWait(t *testing.T) {
	h := newSite(t, "")
	h.fail("d1")
	h.receive("d1", gitHubEvent("d1", "ping", "main"))
	h.setOptions("verify=github on=push")
	h.mustPullOnce()
	h.expectHanded("d1")
	h.expectStates("d1 skipped")
}

func TestAChallengeIsOutsideFilterAndOrder(t *testing.T) {
	slack := func(h *home, body string) webhook.Request {
		mac := hmac.New(sha256.New, []byte(senderSecret))
		fmt.Fprintf(mac, "v0:%d:%s", h.now.Unix(), body)
		return post(body, [2]string{"X-Slack-Signature", fmt.Sprintf("v0=%x", mac.Sum(nil))}, [2]string{"X-Slack-Request-Timestamp", fmt.Sprint(h.now.Unix())})
	}
	for _, options := range []string{"verify=slack on=app_mention order=strict", "verify=slack on=app_mention order=latest", "if=event.type=app_mention order=latest"} {
		h := newHome(t)
		h.setOptions(options)
		h.fail("d1")
		h.receive("d1", slack(h, `{"type":"event_callback","event":{"type":"app_mention"}}`))
		h.receive("d2", slack(h, `{"type":"event_callback","event":{"type":"message"}}`))
		h.receive("d3", slack(h, `{"type":"url_verification","challenge":"c"}`))
		h.expectStates("d1 waiting, d2 skipped, d3 accepted")
		if h.relay.answers["d3"].Status != 200 {
			t.Errorf("%s: the sender got %+v, want the program's answer", options, h.relay.answers["d3"])
		}
	}
}

func TestPatternsChooseTheEvents(t *testing.T) {
	for _, options := range []string{"match=ref=v*", "unless=ref=m*"} {
		h := newSite(t, options)
		h.receive("d1", gitHubEvent("d1", "push", "main"))
		h.receive("d2", gitHubEvent("d2", "push", "v1"))
		h.expectStates("d1 skipped, d2 accepted")
	}
}

func TestTheLogKnowsWhetherAChallengeWasAnswered(t *testing.T) {
	h := newHome(t)
	h.setOptions("repeats=withhold")
	for i, senderWaits := range []bool{false, true} {
		d := h.seal(fmt.Sprint("d", i+1), h.now, post(`{"event":"endpoint.url_validation"}`))
		d.Live = senderWaits
		h.relay.add(d)
		h.mustPullOnce()
		if e := h.entry(uint64(i + 1)); !e.Challenge || e.Answered != senderWaits {
			t.Errorf("got Challenge %v and Answered %v, want true and %v", e.Challenge, e.Answered, senderWaits)
		}
	}
	for i := range 11 {
		h.receive(fmt.Sprint("e", i), post(fmt.Sprint(i)))
	}
	hash := h.entry(1).HookHash
	h.useJournal(func(j *journal.Journal) error {
		challenges := 0
		for e, err := range j.Samples([]string{hash}) {
			if err != nil {
				return err
			}
			if e.Challenge {
				challenges++
			}
		}
		if challenges != 2 {
			t.Errorf("the samples have %d challenges after many events, want 2", challenges)
		}
		return nil
	})
}
