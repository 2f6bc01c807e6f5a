//go:build linux

package command

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestReleasedOptionsOfHooksTakeEffect(t *testing.T) {
	forReleasesWith(t, "options.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "options.tar.gz", "/home/ann", h.path)
		must(t, os.Chmod(h.path+"/app/deploy", 0o700))
		text := releasedFile(t, "", h.config("hooks"))
		wantSameHooks(t, text)
		hooks, err := pull.ParseHooks(bytes.NewReader(text))
		if err != nil || len(hooks) != 2 || hooks[0].MaxAge != time.Hour {
			t.Fatalf("hooks = %+v, %v; want two, the first with a maximum age of an hour", hooks, err)
		}
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		once := []string{"pull", "--relay", relay, "--once", "--any-computer"}
		h.run(t, once...)
		var want []any
		for _, tt := range []struct {
			hook                       pull.Hook
			header, token, body, state string
		}{
			{hooks[0], "X-Deploy-Token", "first-token", `{"ref":"v1"}`, "accepted"},
			{hooks[0], "X-Deploy-Token", "first-token", `{"ref":"main"}`, "skipped"},
			{hooks[0], "X-Deploy-Token", "first-token", `{"ref":"v2","message":"Typo [skip ci]"}`, "skipped"},
			{hooks[0], "X-Deploy-Token", "second-token", `{"ref":"v3"}`, "aside"},
			{hooks[1], "Authorization", "Bearer second-token", "open", "accepted"},
			{hooks[1], "Authorization", "Bearer first-token", "close", "aside"},
		} {
			request(t, "POST", relay+"/hooks/"+tt.hook.ID+"?room=hall", tt.body, http.Header{tt.header: {tt.token}})
			h.run(t, once...)
			want = append(want, map[string]any{"targets": []any{map[string]any{"state": tt.state}}})
		}
		wantValues(t, "log", h.run(t, "hook", "log", "--json"), want)
		wantFile(t, h.path+"/app/deployed", "tag v1, hall\n")
	})
}

// write_runs in testdata/released/write.sh says what has happened in the state folders of runs.tar.gz.

func TestReleasedRunsAreListed(t *testing.T) {
	forReleasesWith(t, "runs.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "runs.tar.gz")
		for _, state := range []string{"shop", "restart", "garage"} {
			h.wantRecorded(t, "runs.json", state, h.run(t, "hook", "log", "--json", "--state", state))
		}
	})
}

func TestReleasedWithheldRetryRunsIfTheFirstTryIsRefused(t *testing.T) {
	forReleasesWith(t, "runs.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "runs.tar.gz")
		log := h.logAfterScript(t, "shop", "[ -e refused ] || { : >refused; exit 65; }")
		wantValues(t, "log", log, jsonValues(t, []byte(`{"targets":[{"state":"refused"}]} {"targets":[{"state":"accepted"}]}`)))
	})
}

func TestReleasedRunsThatWereCutShortCount(t *testing.T) {
	forReleasesWith(t, "runs.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "runs.tar.gz")
		h.logAfterScript(t, "restart", "kill -9 $PPID")
		wantValues(t, "log", h.logAfterScript(t, "restart", "exit 0"), jsonValues(t, []byte(`{"targets":[{"state":"aside","tries":3}]}`)))
	})
}

// An event that had not failed before its replay would be skipped.
func TestReleasedReplayThatGetsTooOldStaysAFailure(t *testing.T) {
	forReleasesWith(t, "runs.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "runs.tar.gz", "max-age=1h", "max-age=1s")
		wantValues(t, "log", h.logAfterScript(t, "garage", "exit 0"), jsonValues(t, []byte(`
			{"targets":[{"state":"aside","tries":1}]} {"targets":[{"state":"aside","tries":0}]}`)))
	})
}

// No command prints these fields, and their effect depends on the date.
func TestReleasedJournalKeepsAgesAndEvents(t *testing.T) {
	forReleasesWith(t, "runs.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "runs.tar.gz")
		if e := h.oldestDelivery(t, "garage"); e.Age < 5*time.Second || e.Fetched.Add(-e.Age).Sub(e.Received).Abs() > 2*time.Second {
			t.Errorf("age = %v at %v; want five seconds or more, since %v", e.Age, e.Fetched, e.Received)
		}
		if e := h.oldestDelivery(t, "shop"); !slices.Contains(e.Digests, e.Event) {
			t.Errorf("event = %x; want one of %x", e.Event, e.Digests)
		}
	})
}

func TestReleasedStatusOfPullTellsDoctorOfItsRestrictions(t *testing.T) {
	forReleasesWith(t, "runs.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "runs.tar.gz")
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		report, stderr, _ := h.try(t, "doctor", "home", "--relay", relay, "--state", "shop", "--exec", "/bin/false", "--any-computer") // it finds problems
		if !bytes.Contains(report, []byte("NoNewPrivileges")) {
			t.Errorf("doctor:\n%s%s\nwant the restrictions of the service", report, stderr)
		}
	})
}

// write_tries in testdata/released/write.sh says what is in tries.tar.gz.

func TestReleasedTriesAndALargeRequestOpen(t *testing.T) {
	forReleasesWith(t, "tries.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "tries.tar.gz")
		h.wantRecorded(t, "tries.json", "log", h.run(t, "hook", "log", "--json"))
		if got, want := h.run(t, "hook", "show", "--body", "3"), `{"large":"`+strings.Repeat("0", 9000)+`"}`; string(got) != want {
			t.Errorf("body = %.40q, of %d bytes; want %.40q, of %d", got, len(got), want, len(want))
		}
	})
}

func TestReleasedTryThatWasPassedOverIsNotKnownToItsTarget(t *testing.T) {
	forReleasesWith(t, "tries.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "tries.tar.gz")
		if target := h.oldestDelivery(t, ".local/state/holdmail").Targets[0]; target.State != journal.Repeat || target.Again().Known {
			t.Errorf("target = %+v; want a repeat that the target has not had", target)
		}
	})
}

// If the sender had signed each resend anew, the next one would run.
func TestReleasedEventWithholdsItsCopiesOnceItIsDropped(t *testing.T) {
	forReleasesWith(t, "tries.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "tries.tar.gz")
		h.run(t, "hook", "drop", "2")
		j := h.openJournal(t, ".local/state/holdmail")
		defer j.Close()
		e, err := j.Find(2)
		must(t, err)
		if had, err := j.Had(e.Event, ""); !had || err != nil {
			t.Errorf("Had(%x) = %v, %v; want true", e.Event, had, err)
		}
	})
}

func TestReleasedDismissalOfAMissingFieldHolds(t *testing.T) {
	forReleasesWith(t, "field.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "field.tar.gz")
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		report, stderr, _ := h.try(t, "doctor", "home", "--relay", relay, "--exec", "/bin/cat", "--any-computer") // it finds problems
		if !bytes.Contains(report, []byte("WRONG hook blog: the field")) || !bytes.Contains(report, []byte("hint  hook site: the field")) {
			t.Errorf("doctor:\n%s%s\nwant the missing field of the hook blog, and the dismissed one of site as a hint", report, stderr)
		}
	})
}

// The refused delivery has an event and no digests. If it were owed, a replay of the failures would run its event again.
func TestReleasedRefusalForAPathIsSettledByItsResend(t *testing.T) {
	forReleasesWith(t, "path.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "path.tar.gz")
		h.wantRecorded(t, "path.json", "log", h.run(t, "hook", "log", "--json"))
		log := history.Log{Journal: h.openJournal(t, ".local/state/holdmail")}
		defer log.Journal.Close()
		var got []journal.State
		for e, err := range log.List(t.Context(), history.Selection{Failed: true, Owed: true}) {
			must(t, err)
			got = append(got, e.Targets[0].State)
		}
		if want := []journal.State{journal.Repeat}; !slices.Equal(got, want) {
			t.Errorf("states of the failures = %q; want %q", got, want)
		}
	})
}

// write_repeats in testdata/released/write.sh says what is in repeats.tar.gz.

func TestReleasedEqualRequestsAreListedAsOneEvent(t *testing.T) {
	forReleasesWith(t, "repeats.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "repeats.tar.gz")
		wantSameHooks(t, releasedFile(t, "", h.config("hooks")))
		h.wantRecorded(t, "repeats.json", "log", h.run(t, "hook", "log", "--json"))
	})
}

// A pull would expire the release's ledger by its dates. So the resends go to a new journal, and the test looks up their events.
func TestReleasedLedgerKnowsResendsWithHMACAndFromPaddle(t *testing.T) {
	forReleasesWith(t, "repeats.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "repeats.tar.gz")
		hooks, err := pull.ParseHooks(bytes.NewReader(releasedFile(t, "", h.config("hooks"))))
		if err != nil || len(hooks) != 2 {
			t.Fatalf("hooks = %+v, %v; want two", hooks, err)
		}
		sign := func(secret, text string) string {
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write([]byte(text))
			return fmt.Sprintf("%x", mac.Sum(nil))
		}
		const order, paid = `{"order":1}`, `{"event_id":"evt_1","event_type":"transaction.paid","try":2}`
		now, relay := fmt.Sprint(time.Now().Unix()), h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		released := h.openJournal(t, ".local/state/holdmail")
		defer released.Close()
		for _, tt := range []struct {
			hook                    pull.Hook
			body, header, signature string
		}{
			{hooks[0], order, "X-Signature", sign("a # secret", order)},
			{hooks[1], paid, "Paddle-Signature", "ts=" + now + ";h1=" + sign("pdl_ntfset_secret", now+":"+paid)},
		} {
			once := []string{"pull", "--relay", relay, "--exec", "/bin/cat", "--once", "--any-computer", "--state", tt.hook.Name}
			h.run(t, once...)
			request(t, "POST", relay+"/hooks/"+tt.hook.ID, tt.body, http.Header{tt.header: {tt.signature}})
			h.run(t, once...)
			e := h.oldestDelivery(t, tt.hook.Name)
			if state := e.Targets[0].State; state != journal.Accepted {
				t.Errorf("state at %s = %s; want accepted", tt.hook.Name, state)
			}
			if had, err := released.Had(e.Event, ""); !had || err != nil {
				t.Errorf("Had(%x) at %s = %v, %v; want true", e.Event, tt.hook.Name, had, err)
			}
		}
	})
}

func TestReleasedChallengeThatWasAnsweredTooLateGetsAHint(t *testing.T) {
	forReleasesWith(t, "challenges.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "challenges.tar.gz")
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		report, stderr, _ := h.try(t, "doctor", "home", "--relay", relay, "--exec", "/bin/cat", "--any-computer") // it finds problems
		if !bytes.Contains(report, []byte("hook late: the sender of a challenge")) || bytes.Contains(report, []byte("hook prompt: the sender of a challenge")) {
			t.Errorf("doctor:\n%s%s\nwant the challenge of the hook late, and not the answered one of prompt", report, stderr)
		}
	})
}

func TestReleasedEvictionGetsAHintForAWeek(t *testing.T) {
	forReleasesWith(t, "evicted.tar.gz", func(t *testing.T, h releasedHome) {
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory")
		for days, want := range map[int]bool{6: true, 8: false} {
			h.unpack(t, "evicted.tar.gz", h.retimed(t, "evicted.tar.gz", "evicted", time.Now().AddDate(0, 0, -days))...)
			report, stderr, _ := h.try(t, "doctor", "home", "--relay", relay, "--exec", "/bin/cat", "--any-computer") // it finds problems
			if got := bytes.Contains(report, []byte("hook door: the log was full")); got != want {
				t.Errorf("after %d days, doctor has the hint: %v; want %v\n%s%s", days, got, want, report, stderr)
			}
		}
	})
}

// logAfterScript gives the deliveries that wait in a state folder to a script, and returns the log. With --offline, pull
// removes no old delivery.
func (h releasedHome) logAfterScript(t testing.TB, state, script string) []byte {
	t.Helper()
	path := h.write(t, "script", []byte("#!/bin/sh\ncd \"${0%/*}\"\n"+script+"\n"))
	must(t, os.Chmod(path, 0o700))
	relay := httptest.NewServer(http.NotFoundHandler())
	defer relay.Close()
	_, stderr, err := h.try(t, "pull", "--relay", relay.URL, "--once", "--offline", "--any-computer", "--state", state, "--exec", path)
	t.Logf("pull: %v\n%s", err, stderr) // the script may kill it
	return h.run(t, "hook", "log", "--json", "--state", state)
}

func (h releasedHome) openJournal(t testing.TB, state string) *journal.Journal {
	t.Helper()
	key, err := pairing.Open(h.config("relay.json"))
	must(t, err)
	j, err := journal.Open(h.path+"/"+state+"/pull-ledger.db", key, journal.Limits{LedgerBytes: 1 << 20, LogBytes: 1 << 20, LogAge: journal.Keep})
	must(t, err)
	return j
}

func (h releasedHome) oldestDelivery(t testing.TB, state string) journal.Entry {
	t.Helper()
	j := h.openJournal(t, state)
	defer j.Close()
	var all []journal.Entry
	for e, err := range j.Oldest() {
		must(t, err)
		all = append(all, e)
	}
	if len(all) == 0 {
		t.Fatalf("the journal in %s is empty; want deliveries", state)
	}
	return all[0]
}
