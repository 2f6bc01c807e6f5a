package homedoctor

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// alertsOfHome returns the checks of a running pull whose only problem is that a delivery has expired, and its relay.
func alertsOfHome(t testing.TB) (*homeAlerts, *PullStatus, *httptest.Server) {
	t.Helper()
	k, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	server := porttest.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keyId":%q,"expired":[{"hook":"%x","count":1,"last":1}]}`, k.Setup().KeyID(), sha256.Sum256([]byte("s3cret")))
	}))
	t.Cleanup(server.Close)
	relay, err := pull.NewRelay(server.URL, k.Token(), "")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	s := &PullStatus{Updated: time.Now(), Started: time.Now()}
	return &homeAlerts{ids: hookIDs{}, slept: func() bool { return false }, hasNetwork: hasNetwork, h: Computer{
		Key: k, Relay: relay, Target: "exec:" + program,
		Hooks: func() ([]pull.Hook, error) { return []pull.Hook{{ID: "s3cret", Name: "s3cret"}}, nil },
		Pull:  func() (*PullStatus, error) { return s, nil },
	}}, s, server
}

func wantPosted(t *testing.T, a *homeAlerts, want ...string) (posted []doctor.Finding) {
	t.Helper()
	posted = slices.DeleteFunc(a.check(t.Context()), func(f doctor.Finding) bool { return !f.Wrong() || f.Unsure })
	if !slices.EqualFunc(posted, want, func(f doctor.Finding, part string) bool { return strings.Contains(f.Text, part) }) {
		t.Fatalf("got %+v, want %q", posted, want)
	}
	return posted
}

func TestASilentRelayIsOneProblemAndEndsNoOther(t *testing.T) {
	a, s, relay := alertsOfHome(t)
	expired := wantPosted(t, a, "expired")[0]
	relay.Close()
	s.Trouble = "the relay cannot be reached"
	wantPosted(t, a, "the relay cannot be reached")
	if unread := (Watch{AlertURL: "set", Check: a.check}).check(t.Context(), time.Now(), false).Unread; !slices.Contains(unread, problemkind.Kind(expired.Kind).Row().Source) {
		t.Error("the problem with the expired delivery has ended")
	}
}

func TestPullGetsTimeToNoticeThatItsRelayIsBack(t *testing.T) {
	a, s, _ := alertsOfHome(t)
	s.Trouble = "the relay answered 504"
	wantPosted(t, a, "expired")
	a.troubled = a.troubled.Add(-catchUp)
	wantPosted(t, a, "answered 504", "expired")
}

func TestAfterASleepOnlyPastEventsArePosted(t *testing.T) {
	a, s, _ := alertsOfHome(t)
	a.h.Target, s.Handler = "exec:/nowhere", pull.ErrUnreachable.Error()
	wantPosted(t, a, "cannot start", "expired")
	a.slept = func() bool { return true }
	wantPosted(t, a, "expired")
}

func TestAlertsOfAHomeComputerHaveNoSecrets(t *testing.T) {
	a, s, _ := alertsOfHome(t)
	s.Handler, s.Waiting = "the program fails for the hook s3cret-unknown", 1
	a.h.Target = "http://ann:s3cret-password@" + porttest.Closed(t) + "/s3cret-path"
	a.h.Failed = func(_ context.Context, each func(journal.Entry)) error {
		for _, target := range []journal.Target{
			{State: journal.Refused, Status: 403, Tries: 1, Answer: "s3cret-answer"},
			{State: journal.SetAside, Status: 302, Tries: 1, Error: "the program redirects to /s3cret-place"},
		} {
			each(journal.Entry{Hook: "s3cret-old", HookHash: fmt.Sprintf("%x", sha256.Sum256([]byte("s3cret-old"))), Method: "POST", Targets: []journal.Target{target}})
		}
		return nil
	}
	posted := wantPosted(t, a, "no program listens", "a program fails", "403 Forbidden", "302 Found", "expired")
	a.h.Hooks = func() ([]pull.Hook, error) { return nil, errors.New(`"s3cret!" cannot be the name of a hook`) }
	if text := fmt.Sprint(posted, a.check(t.Context())); strings.Contains(text, "s3cret") {
		t.Errorf("a secret is in %s", text)
	}
}

func TestAlertsNameAFailingHookWithoutTheWordsOfItsProgram(t *testing.T) {
	a, s, _ := alertsOfHome(t)
	s.Handler, s.Waiting = "the program fails for the hook site", 1
	target := journal.Target{State: journal.Waiting, Tries: 1, Took: time.Minute, Error: "the program did not end within 1m0s", Stderr: "s3cret-words"}
	a.h.Failed = func(_ context.Context, each func(journal.Entry)) error {
		each(journal.Entry{Hook: "site", Method: "POST", Targets: []journal.Target{target}})
		return nil
	}
	if p := wantPosted(t, a, "hook site: the program fails", "expired")[0]; strings.Contains(fmt.Sprint(p), "s3cret") || !strings.Contains(p.Do, "hook set site --timeout") {
		t.Errorf("got %+v, want the remedy for a timeout, and no secret", p)
	}
	a.h.Target, target = "exec:/nowhere", journal.Target{State: journal.Waiting, Error: pull.ErrUnreachable.Error()}
	wantPosted(t, a, "cannot start", "expired")
}

func TestFailingHooksAreOneAlertWithTheReleasedKey(t *testing.T) {
	a, s, _ := alertsOfHome(t)
	s.Handler, s.Waiting = "the program fails for the hook door", 2
	released := wantPosted(t, a, "a program fails", "expired")[0]
	a.h.Failed = func(_ context.Context, each func(journal.Entry)) error {
		for _, hook := range []string{"site", "door"} {
			each(journal.Entry{Hook: hook, Method: "POST", Targets: []journal.Target{{State: journal.Waiting, Tries: 1, Status: 500}}})
		}
		return nil
	}
	if p := wantPosted(t, a, "hook door: ", "expired")[0]; p.Key != released.Key || p.Count != 2 || !strings.Contains(p.Text, "hook site: ") {
		t.Errorf("got %+v, want both hooks under the key %s", p, released.Key)
	}
}

func TestAFailureThatFollowsASettledOneIsPosted(t *testing.T) {
	var posts atomic.Int32
	server := porttest.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { posts.Add(1) }))
	defer server.Close()
	a, _, _ := alertsOfHome(t)
	w := Watch{AlertURL: server.URL, StateFile: filepath.Join(t.TempDir(), "alerts"), Check: a.check}
	start := time.Now()
	for day, tt := range []struct {
		lastDay, count int
		isNews         bool
	}{{0, 1, true}, {1, 1, true}, {1, 1, false}, {1, 2, true}, {1, 1, false}} {
		a.h.Failed = func(_ context.Context, each func(journal.Entry)) error {
			refused := journal.Target{State: journal.Refused, Tries: 1, LastTry: start.AddDate(0, 0, tt.lastDay)}
			for range tt.count {
				each(journal.Entry{Hook: "site", Method: "POST", Targets: []journal.Target{refused}})
			}
			return nil
		}
		err := w.watcher().Once(t.Context(), start.AddDate(0, 0, day))
		if posted := posts.Swap(0) > 0; err != nil || posted != tt.isNews {
			t.Errorf("day %d: posted = %v, %v; want a post only for a new failure", day, posted, err)
		}
	}
}
