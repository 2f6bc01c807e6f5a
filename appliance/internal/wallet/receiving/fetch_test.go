package receiving

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// pagelessRelay returns a client for a relay that removes nothing and knows no pages, and the number of its fetches.
func pagelessRelay(t *testing.T, mail func(fetch int64) []client.Message) (*client.Client, *atomic.Int64) {
	mux, fetches := http.NewServeMux(), &atomic.Int64{}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	mux.HandleFunc("/api/v1/challenge", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"challenge":%q}`, strings.Repeat("a", 43))
	})
	mux.HandleFunc("/api/v1/messages/remove", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"removed":1}`) })
	mux.HandleFunc("/api/v1/messages/fetch", func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Peek bool }
		if json.NewDecoder(r.Body).Decode(&asked); asked.Peek { // the others mark mail as read
			fetches.Add(1)
		}
		json.NewEncoder(w).Encode(map[string][]client.Message{"messages": mail(fetches.Load())})
	})
	relay, err := client.New(server.URL)
	wallettest.WantError(t, err, "")
	return relay, fetches
}

func TestARelayCannotMakeAFetchEndless(t *testing.T) {
	relay, fetches := pagelessRelay(t, func(n int64) []client.Message {
		return []client.Message{{ID: fmt.Sprint(n), Envelope: fmt.Sprint(n)}, {ID: "more", Envelope: "more"}}
	})
	relay.MaxMessages = 1
	c := collectorOf(t)
	err := c.fetch(t.Context(), relay, c.inbox.Store(), 0)
	wallettest.WantError(t, err, "read again for the rest")
	if fetches.Load() != maxAnswers || cli.ExitCode(err) != cli.ExitLater || errors.Is(err, client.ErrTooMany) {
		t.Errorf("exit code %d after %d fetches, want %d after %d, and an error that follow reports", cli.ExitCode(err), fetches.Load(), cli.ExitLater, maxAnswers)
	}
}

func TestKeptMailAtARelayWithoutPages(t *testing.T) {
	relay, fetches := pagelessRelay(t, func(int64) []client.Message {
		return []client.Message{{ID: "1", Envelope: strings.Repeat("a", 600)}, {ID: "2", Envelope: strings.Repeat("b", 600)}}
	})
	c := collectorOf(t)
	c.flags.Keep, c.cursors = true, &cursors{}
	relay.MaxAnswer = 1000
	wallettest.WantError(t, c.fetch(t.Context(), relay, c.inbox.Store(), 0), "longer than 1000 bytes: raise --max-answer")
	if fetches.Load() != 2 {
		t.Errorf("%d fetches, want it to stop at the first that repeats", fetches.Load())
	}
	relay.MaxAnswer = 2000
	for _, want := range []bool{true, false} { // follow pauses longer after each store that is not used
		store := c.inbox.Store()
		wallettest.WantError(t, c.fetch(t.Context(), relay, store, followWait), "")
		if store.Used() != want {
			t.Errorf("Used = %t, want %t", store.Used(), want)
		}
	}
}

func TestAPlaceIsForgotten(t *testing.T) {
	start := time.Now()
	for name, tt := range map[string]struct {
		resume bool
		later  time.Duration
		want   string
	}{
		"not by the next wait":     {true, time.Minute, "id"},
		"by a fetch without waits": {false, time.Minute, ""},
		"after an hour":            {true, 2 * cursorLifetime, ""},
	} {
		var p cursors
		p.put("mailbox", cursor{after: "id", since: start})
		got, afterFailure := p.take("mailbox", tt.resume, start.Add(tt.later)), p.take("mailbox", true, start)
		if got.after != tt.want || afterFailure.after != "" {
			t.Errorf("%s: the place is %q, then %q; want %q, then none", name, got.after, afterFailure.after, tt.want)
		}
	}
}

func TestOnlyAnotherProgramsIdentityIsAWallets(t *testing.T) {
	for _, endpoint := range []string{"https://relay.example/didcomm", "http://[::1]:4236/~ann/didcomm", "https://bücher.example/a&b"} {
		if address, _ := wallettest.SavedIdentity(t, endpoint, "https://other.example"); isOfWallet(address) {
			t.Errorf("the address at %s counts as a wallet's", endpoint)
		}
	}
	imported, err := identity.Import("did:cid:ann", []byte(strings.Repeat("abandon ", 11)+"about"), identity.Position{})
	if err != nil || !isOfWallet(imported) {
		t.Errorf("an imported phrase does not count as a wallet's: %v", err)
	}
}

func TestMailWaitsBrieflyForTheOtherRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, done := time.Now(), make(chan struct{})
		for _, seconds := range []time.Duration{5, 6, 60, 61} {
			time.AfterFunc(seconds*time.Second, func() { done <- struct{}{} })
		}
		var shown []time.Duration
		for left := 4; left > 0; {
			left = awaitFetches(done, left)
			shown = append(shown, time.Since(start))
		}
		if got, want := fmt.Sprint(shown), "[7s 1m1s]"; got != want {
			t.Errorf("mail is shown after %s, want %s", got, want)
		}
	})
}
