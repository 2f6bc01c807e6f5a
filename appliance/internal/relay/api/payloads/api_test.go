package payloads

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	ann = "did:openpayload:ann" // has blocked the device "lost"
	bob = "did:openpayload:bob"
	old = "did:openpayload:old" // is deactivated
)

func chargeNothing(_ ratelimit.Class, h api.Handler) api.Handler { return h }

// newAPI returns an API with a directory of three DIDs and with live receive. It stores no messages.
func newAPI(t *testing.T) *API {
	t.Helper()
	engine, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.System{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	records := table.Table{Rows: engine.Rows()}
	err = records.Update(t.Context(), func(tx *table.Tx) error {
		tx.Put(table.DIDs+ann, directory.Record{DID: ann, Devices: []directory.Device{{ID: "lost", Tombstoned: true}}})
		tx.Put(table.DIDs+bob, directory.Record{DID: bob})
		tx.Put(table.DIDs+old, directory.Record{DID: old, Deactivated: true})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return &API{
		Directory: &directory.Directory{Table: records}, Charge: chargeNothing,
		Live: live.NewHub(1), LiveLimits: func(*http.Request) []quota.Limit { return nil },
	}
}

// answer returns the answer to a call such as "GET /path". Each header has the form "Name: value".
func answer(a *API, call, body string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(call, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if body == "" {
		r.Body = http.NoBody
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	api.Router("", api.NewLog(slog.New(slog.DiscardHandler)), chargeNothing, api.Table{Routes: a.Routes()}).ServeHTTP(w, r)
	return w
}

func TestLiveReceiveNeedsTheTokenOfTheDID(t *testing.T) {
	a := newAPI(t)
	token, err := a.Directory.NewToken(t.Context(), ann)
	if err != nil {
		t.Fatal(err)
	}
	const admitted = http.StatusUpgradeRequired // only the upgrade to a WebSocket is missing
	for _, tt := range []struct {
		name, path, authorization string
		open                      bool
		want                      int
	}{
		{"no token", "/ws/" + ann + "/phone", "", false, http.StatusForbidden},
		{"no token for a DID that has none", "/ws/" + bob + "/phone", "", false, http.StatusForbidden},
		{"a wrong token", "/live/wrong/ws/" + ann + "/phone", "", false, http.StatusForbidden},
		{"the token of another DID", "/live/" + token + "/ws/" + bob + "/phone", "", false, http.StatusForbidden},
		{"in the path", "/live/" + token + "/ws/" + ann + "/phone", "", false, admitted},
		{"in the query", "/ws/" + ann + "/phone?token=" + token, "", false, admitted},
		{"in the header", "/ws/" + ann + "/phone", "Bearer " + token, false, admitted},
		{"a blocked device", "/live/" + token + "/ws/" + ann + "/lost", "", false, http.StatusForbidden},
		{"an open relay", "/ws/" + bob + "/phone", "", true, admitted},
		{"a deactivated DID at an open relay", "/ws/" + old + "/phone", "", true, http.StatusNotFound},
	} {
		a.LiveOpen = tt.open
		if w := answer(a, "GET "+tt.path, "", "Authorization: "+tt.authorization); w.Code != tt.want {
			t.Errorf("%s: %d %s, want %d", tt.name, w.Code, w.Body, tt.want)
		}
	}
}

func TestARequestThatIsAmbiguousOrMalformedIsRefused(t *testing.T) {
	a := newAPI(t)
	const plain = "Content-Type: application/json"
	for _, tt := range []struct {
		call, body string
		headers    []string
		want       string
	}{
		{"PUT /dids/" + ann + "/document", `{"did":"` + bob + `"}`, nil, "must name the same DID"},
		{"PUT /dids/" + ann + "/other", "{}", nil, "no such call"},
		{"PUT /personas/work", "{}", nil, "must name the same persona"},
		{"GET /cache/summary/" + ann, "", []string{"X-Recipient-DID: " + bob}, "a proof for the DID and the device"},
		{"GET /cache/summary/" + ann + "/phone", "", []string{"X-Recipient-DID: " + ann, "X-Device-Id: desk"}, "a proof for the DID and the device"},
		{"POST /cache/ack", "{}", []string{"X-Recipient-DID: " + ann}, "must have the same proof"},
		{"POST /archive/ack", `{"message_ids":["a,b"]}`, nil, "must be UUIDs"},
		{"POST /register-did", `{"unsigned":1}`, nil, "is unknown"},
		{"POST /register-did", strings.Repeat("[", 17) + strings.Repeat("]", 17), nil, "at most 16 levels"},
		{"POST " + openpayload.RelayPath, "{}", []string{"Content-Type: text/plain"}, "want application/json"},
		{"POST " + openpayload.RelayPath, "{}", []string{plain, "Content-Encoding: gzip"}, "without compression"},
	} {
		if w := answer(a, tt.call, tt.body, tt.headers...); w.Code/100 != 4 || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s with %s: %d %s, want a refusal with %q", tt.call, tt.body, w.Code, w.Body, tt.want)
		}
	}
}

func TestOnlyTheStatusOfAMissingDIDIsNoError(t *testing.T) {
	a := newAPI(t)
	for _, tt := range []struct {
		path   string
		status int
		want   string
	}{
		{"/registration-status/" + ann, http.StatusOK, `"confirmed"`},
		{"/registration-status/did:openpayload:none", http.StatusOK, `"missing"`},
		{"/resolve/did:openpayload:none", http.StatusNotFound, fmt.Sprintf(`"code":%q`, openpayload.DIDNotFound)},
	} {
		if w := answer(a, "GET "+tt.path, ""); w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s: %d %s, want %d with %s", tt.path, w.Code, w.Body, tt.status, tt.want)
		}
	}
}

func TestTroubleOfTheStoreAsksForARetryAndShowsNoDetails(t *testing.T) {
	for cause, want := range map[error]int{
		storage.ErrDiskFull:      http.StatusInsufficientStorage,
		storage.ErrMemoryFull:    http.StatusInsufficientStorage,
		storage.ErrNotReplicated: http.StatusServiceUnavailable,
		storage.ErrBroken:        http.StatusServiceUnavailable,
	} {
		e, refusal := responseTo(fmt.Errorf("/secret: %w", cause), ratelimit.Deposit)
		if e.Status != want || e.RetryAfter == 0 || refusal == nil || refusal.Message != cause.Error() {
			t.Errorf("%v gives %d after %v, and %v; want %d with a pause and that text alone", cause, e.Status, e.RetryAfter, refusal, want)
		}
	}
	if _, refusal := responseTo(errors.New("/secret: a bug"), ratelimit.Deposit); refusal != nil {
		t.Errorf("a bug gives the refusal %v, want none", refusal)
	}
}
