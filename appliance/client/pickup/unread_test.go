package pickup_test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/client/pickup"
)

// readMarker is a relay with the messages a, b and c, which remembers the last one that it has listed without peek.
type readMarker struct{ read string }

func (r *readMarker) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if !strings.HasSuffix(req.URL.Path, "/fetch") {
		io.WriteString(w, `{"challenge":"`+strings.Repeat("c", 43)+`"}`)
		return
	}
	var q struct {
		After string
		Limit int
		Peek  bool
	}
	json.NewDecoder(req.Body).Decode(&q)
	ids := []string{"a", "b", "c"}
	ids = ids[slices.Index(ids, q.After)+1:]
	if q.Limit > 0 {
		ids = ids[:q.Limit]
	}
	var messages []client.Message
	for _, id := range ids {
		messages = append(messages, client.Message{ID: id})
		if !q.Peek {
			r.read = id
		}
	}
	json.NewEncoder(w).Encode(map[string][]client.Message{"messages": messages})
}

func TestMailCountsAsReadOnlyOnceItIsSaved(t *testing.T) {
	full := errors.New("the disk is full")
	for _, tt := range []struct {
		name        string
		store       store
		leave, peek bool
		want        string
	}{
		{name: "all is kept", leave: true, want: "c"},
		{name: "the last is not saved", store: store{saveErrors: map[string]error{"c": full}}, leave: true, want: "b"},
		{name: "the first is not saved", store: store{saveErrors: map[string]error{"a": full}}},
		{name: "the sync fails", store: store{syncError: full}, leave: true},
		{name: "one has another's name", store: store{saveErrors: map[string]error{"a": pickup.ErrTaken}}, leave: true},
		{name: "the store leaves one", store: store{saveErrors: map[string]error{"b": pickup.ErrLeave}}, want: "b"},
		{name: "a peek", leave: true, peek: true},
	} {
		marker := &readMarker{}
		server := httptest.NewServer(marker)
		relay, errRelay := client.New(server.URL)
		owner, errOwner := identity.New()
		if err := errors.Join(errRelay, errOwner); err != nil {
			t.Fatal(err)
		}
		relay.Peek = tt.peek
		err := pickup.Pickup{Relay: relay, Owner: owner, Store: &tt.store, Leave: tt.leave}.Run(t.Context())
		server.Close()
		if marker.read != tt.want {
			t.Errorf("%s: mail up to %q counts as read after %v, want %q", tt.name, marker.read, err, tt.want)
		}
	}
}
