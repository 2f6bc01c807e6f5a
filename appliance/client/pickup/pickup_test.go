package pickup_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
)

// relay answers as a test wants it to.
type relay struct {
	answer string // to a fetch
	cut    bool   // closes the connection after the answer
	hang   bool   // hangs after the answer until the client closes the connection
	deaf   bool   // rejects acknowledgements

	fetched string   // the body of the last fetch
	removed []string // the ids of all removes
	store   *store   // must have synced a message before it is removed
}

func (r *relay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	switch {
	case strings.HasSuffix(req.URL.Path, "/challenge"):
		io.WriteString(w, `{"challenge":"`+strings.Repeat("c", 43)+`"}`)
	case strings.HasSuffix(req.URL.Path, "/fetch"):
		r.fetched = string(body)
		io.WriteString(w, r.answer)
		http.NewResponseController(w).Flush()
		if r.hang {
			<-req.Context().Done()
		}
		if r.cut {
			panic(http.ErrAbortHandler)
		}
	case r.deaf:
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		var named struct{ IDs []string }
		json.Unmarshal(body, &named)
		for _, id := range named.IDs {
			if !r.store.synced[id] {
				w.WriteHeader(http.StatusTeapot) // acknowledged too early
				return
			}
		}
		r.removed = append(r.removed, named.IDs...)
		fmt.Fprintf(w, `{"removed":%d}`, len(named.IDs))
	}
}

// store is a pickup.Store with faults to choose from.
type store struct {
	syncError  error
	saveErrors map[string]error // by id
	onSave     func()
	saved      []string
	synced     map[string]bool
}

func (s *store) Save(m client.Message) error {
	if err := s.saveErrors[m.ID]; err != nil {
		return err
	}
	s.saved = append(s.saved, m.ID)
	if s.onSave != nil {
		s.onSave()
	}
	return nil
}

func (s *store) Sync() error {
	unsaved, isPartial := errors.AsType[*pickup.UnsavedError](s.syncError)
	if s.syncError != nil && !isPartial {
		return s.syncError
	}
	s.synced = map[string]bool{}
	for _, id := range s.saved {
		s.synced[id] = !isPartial || !slices.Contains(unsaved.IDs, id)
	}
	return s.syncError
}

func newPickup(t testing.TB, r *relay, s *store) pickup.Pickup {
	t.Helper()
	r.store = s
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	c, err := client.New(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	who, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	return pickup.Pickup{Relay: c, Owner: who, Store: s}
}

const (
	two  = `{"messages":[{"id":"a","message":"m"},{"id":"b","message":"m"}]}`
	half = `{"messages":[{"id":"a","message":"m"},{"id":"b","message":"m`
)

func TestAcknowledgesOnlySavedMessages(t *testing.T) {
	broken := errors.New("the disk is broken")
	taken := fmt.Errorf("b: %w", pickup.ErrTaken)
	for _, tt := range []struct {
		name  string
		relay relay
		store store
		leave bool
		want  []string // acknowledged
		err   error    // what Run returns is this
		says  string   // or says this
	}{
		{name: "all", relay: relay{answer: two}, want: []string{"a", "b"}},
		{name: "none there", relay: relay{answer: `{"messages":[]}`}},
		{name: "to be left", relay: relay{answer: two}, leave: true},
		{name: "a cut answer", relay: relay{answer: half, cut: true}, want: []string{"a"}, says: "was cut off"},
		{name: "an answer that is short", relay: relay{answer: half}, want: []string{"a"}, says: "was cut off"},
		{name: "nonsense after one", relay: relay{answer: `{"messages":[{"id":"a","message":"m"},7]}`}, want: []string{"a"}, says: "does not come from a relay"},
		{name: "no sync", relay: relay{answer: two}, store: store{syncError: broken}, err: broken},
		{name: "one not synced", relay: relay{answer: two}, store: store{syncError: &pickup.UnsavedError{IDs: []string{"b"}, Err: broken}}, want: []string{"a"}, err: broken},
		{name: "one not kept", relay: relay{answer: two}, store: store{saveErrors: map[string]error{"b": broken}}, want: []string{"a"}, err: broken},
		{name: "one's place taken", relay: relay{answer: two}, store: store{saveErrors: map[string]error{"a": taken}}, want: []string{"b"}, err: pickup.ErrTaken},
		{name: "a deaf relay", relay: relay{answer: two, deaf: true}, says: "acknowledging 2 messages that are kept"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newPickup(t, &tt.relay, &tt.store)
			p.Leave = tt.leave
			err := p.Run(t.Context())
			if !slices.Equal(tt.relay.removed, tt.want) {
				t.Errorf("acknowledged %v, want %v", tt.relay.removed, tt.want)
			}
			switch {
			case tt.err != nil && !errors.Is(err, tt.err), tt.says != "" && (err == nil || !strings.Contains(err.Error(), tt.says)):
				t.Errorf("Run: %v, want %v%s", err, tt.err, tt.says)
			case tt.err == nil && tt.says == "" && err != nil:
				t.Errorf("Run: %v", err)
			}
			if err != nil && strings.Contains(err.Error(), "\n") {
				t.Errorf("Run's error is more than a sentence: %v", err)
			}
		})
	}
}

func TestBeforeLeavesNewerMessagesAlone(t *testing.T) {
	const dated = `{"messages":[{"id":"a","message":"m","received":"2026-01-01T00:00:00Z"},{"id":"b","message":"m","received":"2026-01-02T00:00:00Z"},{"id":"c","message":"m","received":"2026-01-02T00:00:00.001Z"}]}`
	for _, tt := range []struct {
		name, answer string
		want         []string
		says         string
	}{
		{"dated messages", dated, []string{"a", "b"}, ""},
		{"messages without a date", two, nil, "does not say when"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, s := &relay{answer: tt.answer}, &store{}
			p := newPickup(t, r, s)
			p.Before = time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
			err := p.Run(t.Context())
			if !slices.Equal(r.removed, tt.want) || !slices.Equal(s.saved, tt.want) {
				t.Errorf("saved %v and acknowledged %v, want %v", s.saved, r.removed, tt.want)
			}
			if (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
				t.Errorf("Run: %v, want %q", err, tt.says)
			}
		})
	}
}

func TestWaitIsSentOnlyIfSet(t *testing.T) {
	for wait, want := range map[time.Duration]bool{0: false, 20 * time.Second: true} {
		r := &relay{answer: `{"messages":[]}`}
		p := newPickup(t, r, &store{})
		p.Wait = wait
		if err := p.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(r.fetched, `"wait":20`); got != want || !want && strings.Contains(r.fetched, "wait") {
			t.Errorf("wait %v: the fetch was %s", wait, r.fetched)
		}
	}
}

func TestInterruptedPickupAcknowledgesSavedMessages(t *testing.T) {
	stopped := errors.New("stopped")
	ctx, stop := context.WithCancelCause(t.Context())
	r := &relay{answer: half, hang: true}
	p := newPickup(t, r, &store{onSave: func() { stop(stopped) }})
	if err := p.Run(ctx); !errors.Is(err, stopped) || client.Temporary(err) {
		t.Errorf("Run: %v, want the reason of the stop", err)
	}
	if !slices.Equal(r.removed, []string{"a"}) {
		t.Errorf("acknowledged %v, want the one that came whole", r.removed)
	}
}

func TestManyAreAcknowledgedInSeveralCalls(t *testing.T) {
	const n = 25_000
	var answer strings.Builder
	answer.WriteString(`{"messages":[{"id":"0","message":"m"}`)
	for i := 1; i < n; i++ {
		fmt.Fprintf(&answer, `,{"id":"%d","message":"m"}`, i)
	}
	r := &relay{answer: answer.String() + "]}"}
	p := newPickup(t, r, &store{})
	p.Relay.MaxMessages = n
	if err := p.Run(t.Context()); err != nil || len(r.removed) != n {
		t.Errorf("acknowledged %d, %v; want %d", len(r.removed), err, n)
	}
}
