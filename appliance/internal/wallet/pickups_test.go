package wallet

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// failingStore gives the same errors for all messages.
type failingStore struct{ save, sync error }

func (s failingStore) Save(client.Message) error { return s.save }

func (s failingStore) Sync() error { return s.sync }

func TestOnlyAnotherRelaysFailureBecomesTemporary(t *testing.T) {
	const message = `{"id":"a","message":"text"}`
	owner, disk := wallettest.NewIdentity(t), errors.New("the disk fails")
	at := func(status int, body string, store failingStore) pickup.Pickup {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				fmt.Fprintf(w, `{"challenge":%q}`, strings.Repeat("a", 43))
				return
			}
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}))
		t.Cleanup(server.Close)
		relay, err := client.New(server.URL)
		wallettest.WantError(t, err, "")
		relay.MaxMessages, relay.MaxEnvelope, relay.MaxAnswer = 2, 100, 1000
		return pickup.Pickup{Relay: relay, Owner: owner, Store: store}
	}
	with := func(mail string, store failingStore) pickup.Pickup { return at(200, `{"messages":[`+mail+`]}`, store) }
	var good failingStore
	works, gone := with(message, good), at(404, "no such page", good)
	for name, tt := range map[string]struct {
		first, second    pickup.Pickup
		named, temporary bool
	}{
		"an error page":                  {works, gone, false, true},
		"a home page":                    {at(200, "<html>", good), works, false, true},
		"nonsense after mail that stays": {works, with(message+",7", failingStore{save: pickup.ErrLeave}), false, true},
		"the first has more mail":        {with(message+","+message+","+message, good), gone, false, true},
		"the relays are named":           {works, gone, true, false},
		"no relay is read":               {gone, at(503, "", good), false, false},
		"the first restarts":             {at(503, "", good), gone, false, true},
		"a message cannot be saved":      {works, with(message, failingStore{save: disk}), false, false},
		"a message cannot be synced":     {works, with(message, failingStore{sync: disk}), false, false},
		"a message is above the limit":   {works, with(strings.Replace(message, "text", strings.Repeat("x", 200), 1), good), false, false},
		"an answer is above the limit":   {works, with(strings.Repeat(" ", 2000), good), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			errs := RunPickups(t.Context(), tt.first, tt.second)
			err := JoinErrors([]string{"a", "b"}, []error{ExplainFetch(errs[0], "read"), ExplainFetch(errs[1], "read")}, "read", tt.named)
			wallettest.WantError(t, err, "relays failed")
			wallettest.WantTemporary(t, err, tt.temporary)
		})
	}
}
