package receiving

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestEarlierMessagesThatReadChooses(t *testing.T) {
	seen := []inbox.Entry{{Number: 1}, {Number: 3}, {Number: 4}}
	for _, tt := range []struct {
		name string
		read Reading
		want []int
		err  string
	}{
		{"none", Reading{}, nil, ""},
		{"all", Reading{All: true}, []int{1, 3, 4}, ""},
		{"the last two", Reading{Last: 2}, []int{3, 4}, ""},
		{"more than there are", Reading{Last: 9}, []int{1, 3, 4}, ""},
		{"by number, in the order given", Reading{Numbers: []int{4, 1}}, []int{4, 1}, ""},
		{"a deleted message", Reading{Numbers: []int{1, 2}}, nil, "no message has the number 2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			chosen, err := tt.read.choose(inbox.Inbox(t.TempDir()), seen)
			wallettest.WantError(t, err, tt.err)
			var got []int
			for _, e := range chosen {
				got = append(got, e.Number)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("numbers = %v, want %v", got, tt.want)
			}
		})
	}
}

// farRelay answers requests in rounds: it holds each until all of its round have come.
type farRelay struct {
	mail, closed bool
	next         string // offered to a fetch that asks; only challenge is accepted
	rounds       []int  // the number of requests in each

	mu      sync.Mutex // guards all below, and rounds
	release chan struct{}
	removed bool
}

var challenge = strings.Repeat("c", 43)

func (f *farRelay) start(t *testing.T) string {
	f.release = make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		select {
		case <-f.join(t, r):
			f.answer(w, r, body)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// join returns a channel that is closed when the round of a request is complete.
func (f *farRelay) join(t *testing.T, r *http.Request) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	release := f.release
	if len(f.rounds) == 0 {
		t.Errorf("a request after the last round: %s", r.URL.Path)
		f.rounds = []int{1}
	}
	f.rounds[0]--
	if f.rounds[0] == 0 {
		close(release)
		f.rounds, f.release = f.rounds[1:], make(chan struct{})
	}
	return release
}

func (f *farRelay) answer(w http.ResponseWriter, r *http.Request, body []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var asked struct {
		Challenge string
		Next      bool
	}
	json.Unmarshal(body, &asked)
	switch {
	case r.URL.Path == "/api/v1/challenge":
		fmt.Fprintf(w, `{"challenge":%q,"audience":"http://%s"}`, challenge, r.Host)
	case r.Method == http.MethodGet && f.closed && !r.URL.Query().Has("signature"):
		http.Error(w, `{"error":"a proof is required"}`, http.StatusBadRequest)
	case r.Method == http.MethodGet:
		http.Error(w, `{"error":"none","code":"policy_not_found"}`, http.StatusNotFound)
	case asked.Challenge != challenge:
		http.Error(w, `{"error":"unknown challenge"}`, http.StatusUnauthorized)
	case r.URL.Path == "/api/v1/messages/remove":
		f.removed = true
		fmt.Fprint(w, `{"removed":1}`)
	default:
		answer := map[string]any{"messages": []any{}}
		if f.mail {
			answer["messages"] = []any{map[string]string{"id": "1", "message": "{}"}}
		}
		if asked.Next && f.next != "" {
			answer["challenge"] = f.next
		}
		json.NewEncoder(w).Encode(answer)
	}
}

func TestRoundTripsOfARead(t *testing.T) {
	for _, tt := range []struct {
		name      string
		relay     *farRelay
		old, keep bool
	}{
		{name: "an empty mailbox", relay: &farRelay{next: challenge, rounds: []int{3, 1}}},
		{name: "mail", relay: &farRelay{mail: true, next: challenge, rounds: []int{3, 1, 1}}},
		{name: "mail that stays", keep: true, relay: &farRelay{mail: true, next: challenge, rounds: []int{3, 1, 1}}},
		{name: "a closed relay", relay: &farRelay{closed: true, next: challenge, rounds: []int{3, 2}}},
		{name: "an identity that was set aside", old: true, relay: &farRelay{next: challenge, rounds: []int{4, 2}}},
		{name: "no challenge is offered", relay: &farRelay{mail: true, rounds: []int{3, 1, 1, 1}}},
		{name: "the offer is not a challenge", relay: &farRelay{mail: true, next: "holdmail pickup", rounds: []int{3, 1, 1, 1}}},
		{name: "the offer is forgotten", relay: &farRelay{mail: true, next: strings.Repeat("f", 43), rounds: []int{3, 1, 1, 1, 1}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url := tt.relay.start(t)
			c := collectorOf(t, url)
			c.flags.Keep = tt.keep
			if tt.old {
				_, c.file = wallettest.SavedIdentity(t, url)
				wallettest.Printed(t, func() error { return wallet.ReplaceIdentity(c.owner, c.file) })
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second) // a round that is never complete
			defer cancel()
			_, said := wallettest.Printed(t, func() error { return c.collect(ctx, func() error { return nil }) })
			if said != "" || len(tt.relay.rounds) > 0 || c.inbox.HasNew() != tt.relay.mail || tt.relay.removed != (tt.relay.mail && !tt.keep) {
				t.Errorf("said %q, with the rounds %v left; saved = %t, removed = %t", said, tt.relay.rounds, c.inbox.HasNew(), tt.relay.removed)
			}
		})
	}
}

func TestOnlyTheFrontPrints(t *testing.T) { wallettest.WantNoPrinting(t) }
