package walletcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
)

// lossyRelay has an empty mailbox and no policy, and reports losses to a client that asks.
type lossyRelay struct {
	url     string
	fetched func(calls int) // may be nil

	mu     sync.Mutex     // guards all below
	losses *status.Losses // nil for an older relay
	calls  []lossyCall
}

type lossyCall struct {
	Wait   int
	Losses bool
}

func newLossyRelay(t *testing.T, losses *status.Losses) *lossyRelay {
	r, mux := &lossyRelay{losses: losses}, http.NewServeMux()
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	r.url = server.URL
	mux.HandleFunc("/api/v1/challenge", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"challenge":%q,"audience":%q}`, strings.Repeat("a", 43), server.URL)
	})
	mux.HandleFunc("/delivery-policies/dids/", func(w http.ResponseWriter, req *http.Request) {
		if !strings.HasSuffix(req.URL.Path, "/ceilings") {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, `{"error":"none","code":"policy_not_found"}`)
	})
	mux.HandleFunc("/api/v1/messages/fetch", r.answer)
	mux.HandleFunc("/delivery-policies/report", r.answer)
	return r
}

func (r *lossyRelay) answer(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var call lossyCall
	json.NewDecoder(req.Body).Decode(&call)
	r.calls = append(r.calls, call)
	var answer struct {
		Losses   *status.Losses `json:"losses,omitempty"`
		Messages [0]string      `json:"messages"`
	}
	if call.Losses {
		answer.Losses = r.losses
	}
	json.NewEncoder(w).Encode(answer)
	if r.fetched != nil {
		r.fetched(len(r.calls))
	}
}

// printed returns what run writes to standard output and standard error.
func printed(t *testing.T, run func() error) (stdout, stderr string) {
	t.Helper()
	var texts [2]string
	out, errs := os.Stdout, os.Stderr
	defer func() { os.Stdout, os.Stderr = out, errs }()
	for i, stream := range []**os.File{&os.Stdout, &os.Stderr} {
		f, err := os.CreateTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		*stream, texts[i] = f, f.Name()
	}
	if err := run(); err != nil {
		t.Fatal(err)
	}
	for i, name := range texts {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = string(text)
	}
	return texts[0], texts[1]
}

func collectorOf(t *testing.T, relays ...string) collector {
	owner, _ := savedIdentity(t, "")
	return collector{owner: owner, inbox: inbox.Inbox(t.TempDir()), relays: relays, maxAnswer: 1 << 20}
}

func lossOn(count int64, day int) status.Loss {
	return status.Loss{Count: count, Last: time.Date(2025, 1, day, 12, 0, 0, 0, time.Local)}
}

func TestReadWarnsOfEachLossOnce(t *testing.T) {
	relay := newLossyRelay(t, nil)
	c := collectorOf(t, relay.url)
	for _, step := range []struct {
		name   string
		losses *status.Losses
		want   string // the start of the only line
	}{
		{"an older relay", nil, ""},
		{"no losses", &status.Losses{}, ""},
		{"the first", &status.Losses{Expired: lossOn(3, 2)}, "3 messages expired at " + relay.url + " before they were fetched, the last on 2025-01-02 at 12:00"},
		{"the same", &status.Losses{Expired: lossOn(3, 2)}, ""},
		{"the relay cannot tell", nil, ""},
		{"an older count", &status.Losses{Expired: lossOn(2, 1)}, ""},
		{"one more", &status.Losses{Expired: lossOn(4, 3)}, "1 message expired"},
		{"the other kind", &status.Losses{Expired: lossOn(4, 3), Refused: lossOn(5, 3)}, "5 deposits were refused"},
		{"forgotten, and begun again", &status.Losses{Expired: lossOn(4, 99)}, "4 messages expired"},
		{"perhaps begun again", &status.Losses{Expired: lossOn(6, 199)}, "at least 2 messages expired"},
		{"forgotten", &status.Losses{}, ""},
		{"begun again", &status.Losses{Expired: lossOn(7, 299)}, "7 messages expired"},
	} {
		relay.mu.Lock()
		relay.losses, relay.calls = step.losses, nil
		relay.mu.Unlock()
		stdout, got := printed(t, func() error { return c.collect(t.Context(), func() error { return nil }) })
		right := strings.HasPrefix(got, "holdmail: warning: "+step.want) && strings.Count(got, "\n") == 1
		if step.want == "" {
			right = got == ""
		}
		if !right || stdout != "" || len(relay.calls) != 1 {
			t.Errorf("%s: printed %q and %q after %d fetches, want the warning %q after one", step.name, stdout, got, len(relay.calls), step.want)
		}
	}
}

func TestReadRemembersTheLossesOfEachRelay(t *testing.T) {
	losses := &status.Losses{Expired: lossOn(3, 2)}
	c := collectorOf(t, newLossyRelay(t, losses).url, newLossyRelay(t, losses).url)
	for _, want := range []int{2, 0} {
		_, got := printed(t, func() error { return c.collect(t.Context(), func() error { return nil }) })
		if strings.Count(got, "\n") != want {
			t.Errorf("printed %q, want %d lines", got, want)
		}
	}
}

func TestFollowAsksForLossesBeforeItWaits(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	relay := newLossyRelay(t, &status.Losses{Refused: lossOn(1, 2)})
	relay.fetched = func(calls int) {
		if calls == 2 {
			stop()
		}
	}
	_, got := printed(t, func() error { return collectorOf(t, relay.url).follow(ctx, func() error { return nil }) })
	relay.mu.Lock()
	defer relay.mu.Unlock()
	if want := []lossyCall{{0, true}, {50, false}}; !slices.Equal(relay.calls, want) || !strings.Contains(got, "1 deposit was refused") {
		t.Errorf("printed %q after the calls %v, want a warning after %v", got, relay.calls, want)
	}
}

func TestShowAlwaysWarnsOfLossesAndKeepsItsOutput(t *testing.T) {
	_, file := savedIdentity(t, "")
	relay := newLossyRelay(t, nil)
	mailbox := MailboxShow{ownerFlags{Identity: file, MaxAnswer: 1 << 20, MaxMessages: 1}}
	mailbox.URL = relay.url
	flags := policyFlags{Relay: relay.url, Identity: file, Audience: &relay.url}
	for name, run := range map[string]func(context.Context) error{
		"mailbox show": mailbox.Run, "policy show": policyShow{flags, false}.Run, "policy show --json": policyShow{flags, true}.Run,
	} {
		with := func(losses *status.Losses) (stdout, stderr string) {
			relay.mu.Lock()
			relay.losses = losses
			relay.mu.Unlock()
			return printed(t, func() error { return run(t.Context()) })
		}
		want, noise := with(nil)
		if noise != "" {
			t.Errorf("%s at an older relay printed %q, want no warning", name, noise)
		}
		for range 2 {
			got, warnings := with(&status.Losses{Expired: lossOn(3, 2), Refused: lossOn(5, 2)})
			if got != want || !strings.Contains(warnings, "3 messages expired") || !strings.Contains(warnings, "5 deposits were refused") {
				t.Errorf("%s printed %q and %q, want %q and two warnings", name, got, warnings, want)
			}
		}
	}
}
