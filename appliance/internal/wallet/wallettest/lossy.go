package wallettest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// LossyRelay has an empty mailbox and no policy, and reports losses to a client that asks.
type LossyRelay struct {
	URL     string
	Fetched func(calls int) // may be nil

	mu     sync.Mutex     // guards all below
	losses *status.Losses // nil for an older relay
	calls  []LossyCall
}

// LossyCall is what a fetch has asked for.
type LossyCall struct {
	Wait   int
	Losses bool
}

// NewLossyRelay returns a relay that runs until the test ends.
func NewLossyRelay(t *testing.T, losses *status.Losses) *LossyRelay {
	r := &LossyRelay{losses: losses}
	mux := http.NewServeMux()
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	r.URL = server.URL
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

func (r *LossyRelay) answer(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var call LossyCall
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
	if r.Fetched != nil {
		r.Fetched(len(r.calls))
	}
}

// LossOn returns a count whose last loss was at noon on a day of 2025.
func LossOn(count int64, day int) status.Loss {
	return status.Loss{Count: count, Last: time.Date(2025, 1, day, 12, 0, 0, 0, time.Local)}
}

// SetLosses changes what the relay reports, and forgets its calls.
func (r *LossyRelay) SetLosses(losses *status.Losses) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.losses = losses
	r.calls = nil
}

// Fetches returns the calls that could have asked for losses.
func (r *LossyRelay) Fetches() []LossyCall {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.calls)
}

// WantLossesShown fails the test unless each run of a command warns of all losses, and has the same output as without them.
func (r *LossyRelay) WantLossesShown(t *testing.T, run func(context.Context) error) {
	t.Helper()
	with := func(losses *status.Losses) (stdout, stderr string) {
		r.SetLosses(losses)
		return Printed(t, func() error { return run(t.Context()) })
	}
	want, noise := with(nil)
	if noise != "" {
		t.Errorf("printed %q at an older relay, want no warning", noise)
	}
	for range 2 {
		got, warnings := with(&status.Losses{Expired: LossOn(3, 2), Refused: LossOn(5, 2)})
		if got != want || !strings.Contains(warnings, "3 messages expired") || !strings.Contains(warnings, "5 deposits were refused") {
			t.Errorf("printed %q and %q, want %q and two warnings", got, warnings, want)
		}
	}
}
