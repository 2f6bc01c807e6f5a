package admission

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// testAPI is a small API behind an Admission. A deposit needs ten bytes in the store for each byte of
// its body.
type testAPI struct {
	http.Handler
	admission *Admission
}

func newTestAPI(read, deposit ratelimit.Budget) testAPI {
	a := &Admission{
		budgets: ratelimit.New(ratelimit.Options{MaxSources: 100, Budgets: map[ratelimit.Class]ratelimit.Budget{
			ratelimit.Read: read, ratelimit.Deposit: deposit,
		}}),
		upload: 10_000,
	}
	deposits := func(w http.ResponseWriter, r *http.Request) error {
		body, err := api.Body(r, a.upload)
		if err != nil {
			return err
		}
		if err := a.ChargeRest(r.Context(), 10*int64(len(body))); err != nil {
			return err
		}
		return answerWith("deposited")(w, r)
	}
	routes := []api.Route{
		{Method: http.MethodGet, Path: "/health", Class: api.Free, Handler: answerWith("healthy")},
		{Method: http.MethodGet, Path: "/read", Class: ratelimit.Read, Handler: answerWith("read")},
		{Method: http.MethodPost, Path: "/messages", Class: ratelimit.Deposit, Handler: deposits},
	}
	log := slog.New(slog.DiscardHandler)
	router := api.Router("", api.NewLog(log), a.Charge, api.Table{Routes: routes})
	return testAPI{request.Begin(request.Identify(&source.Rules{Log: log, IPv6Bits: 64})(api.CORS(router))), a}
}

// call makes a call from an address. length is the Content-Length, or -1 for none.
func (a testAPI) call(from, method, path, body string, length int64) *http.Response {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.RemoteAddr = from + ":4000"
	r.ContentLength = length
	if body == "" {
		r.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	a.ServeHTTP(w, r)
	return w.Result()
}

func (a testAPI) deposit(from string, size int) int {
	return a.call(from, http.MethodPost, "/messages", strings.Repeat("x", size), int64(size)).StatusCode
}

func perMinute(perSource, global int64) ratelimit.Budget {
	return ratelimit.Budget{PerSource: perSource, Global: global, Window: time.Minute}
}

const (
	client1 = "203.0.113.1"
	client2 = "203.0.113.2"
)

func TestARefusalSaysWhenTheClientMayTryAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(perMinute(6, 100), perMinute(1000, 1000))
		for range 6 {
			if got := a.call(client1, http.MethodGet, "/read", "", 0); got.StatusCode != http.StatusOK {
				t.Fatalf("within the budget: %s, want 200", got.Status)
			}
		}
		refused := a.call(client1, http.MethodGet, "/read", "", 0)
		var answer struct {
			Error   string
			ResetAt int64
		}
		if err := json.NewDecoder(refused.Body).Decode(&answer); err != nil {
			t.Fatal(err)
		}
		after, err := strconv.Atoi(refused.Header.Get("Retry-After"))
		wait := time.Duration(after) * time.Second
		if err != nil || refused.StatusCode != http.StatusTooManyRequests || wait != 10*time.Second ||
			answer.Error != "Rate limit exceeded" || answer.ResetAt != time.Now().Add(wait).Unix() {
			t.Errorf("%s, Retry-After %q, %+v; want 429 and ten seconds", refused.Status, refused.Header.Get("Retry-After"), answer)
		}
		if refused.Header.Get("Access-Control-Allow-Origin") != "*" || !strings.Contains(refused.Header.Get("Access-Control-Expose-Headers"), "Retry-After") {
			t.Error("the CORS headers do not let a web page read the refusal")
		}
		for _, free := range [][2]string{{http.MethodGet, "/health"}, {http.MethodOptions, "/read"}, {http.MethodOptions, "/nothing"}} {
			if got := a.call(client1, free[0], free[1], "", 0).StatusCode; got == http.StatusTooManyRequests {
				t.Errorf("%s %s was charged, want that it is free", free[0], free[1])
			}
		}
		for _, paid := range [][2]string{{http.MethodGet, "/nothing"}, {http.MethodPut, "/read"}} {
			got := a.call(client1, paid[0], paid[1], "x", 1)
			if got.StatusCode != http.StatusTooManyRequests || got.Header.Get("Connection") != "close" {
				t.Errorf("%s %s: %s, Connection %q; want 429, close", paid[0], paid[1], got.Status, got.Header.Get("Connection"))
			}
		}
		if got := a.call(client2, http.MethodGet, "/read", "", 0); got.StatusCode != http.StatusOK {
			t.Errorf("another source: %s, want 200", got.Status)
		}
		time.Sleep(wait)
		if got := a.call(client1, http.MethodGet, "/read", "", 0); got.StatusCode != http.StatusOK {
			t.Errorf("after Retry-After: %s, want 200", got.Status)
		}
	})
}

func TestADepositIsChargedForWhatArrivesAndWhatIsStored(t *testing.T) {
	text := func(size int) string { return strings.Repeat("x", size) }
	for _, tt := range []struct {
		name    string
		body    string
		length  int64
		status  int
		charged int64
	}{
		{"stored", text(100), 100, 200, 1000},
		{"stored, without a length", text(100), -1, 200, 1000},
		{"a small one costs a record", "12345", 5, 200, 512},
		{"above the upload limit, not read", text(10_001), 10_001, 413, 0},
		{"longer than every budget", "x", 1 << 40, 413, 0},
		{"a length alone costs no more than a record", "", 5000, 400, 512},
		{"a body that ends early", text(700), 5000, 400, 700},
		{"a length above the budget", text(9000), 9000, 429, 0},
		{"without a length, above the budget", text(9000), -1, 429, 0},
		{"not text", text(600) + "\xff", 601, 400, 601},
		{"too much to store", text(900), 900, 429, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newTestAPI(perMinute(100, 100), perMinute(10_000, 100_000))
				a.deposit(client1, 200) // 2000 bytes in the store
				var body io.Reader = strings.NewReader(tt.body)
				if tt.length > int64(len(tt.body)) {
					body = io.MultiReader(body, brokenReader{})
				}
				r := httptest.NewRequest(http.MethodPost, "/messages", body)
				r.RemoteAddr, r.ContentLength = client1+":4000", tt.length
				w := httptest.NewRecorder()
				a.ServeHTTP(w, r)
				if w.Code != tt.status {
					t.Errorf("%d %s, want %d", w.Code, w.Body, tt.status)
				}
				left, anyone := 98_000-tt.charged, ratelimit.Source{}
				if _, err := a.admission.budgets.Take(ratelimit.Deposit, anyone, left+1); err == nil {
					t.Errorf("more than %d bytes are left in the global budget: the deposit was charged too little", left)
				}
				if _, err := a.admission.budgets.Take(ratelimit.Deposit, anyone, left); err != nil {
					t.Errorf("less than %d bytes are left in the global budget: the deposit was charged too much", left)
				}
			})
		})
	}
}

// A few kilobytes can be decompressed to megabytes, which take long to parse.
func TestACompressedDepositIsChargedForItsDecompressedSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(perMinute(100, 100), perMinute(10_000, 100_000))
		var zipped bytes.Buffer
		z := gzip.NewWriter(&zipped)
		_, err := io.WriteString(z, strings.Repeat("x", 4000)+"\xff")
		if err := errors.Join(err, z.Close()); err != nil {
			t.Fatal(err)
		}
		for i, want := range []int{400, 400, 429, 429} { // not text, until the budget is used up
			r := httptest.NewRequest(http.MethodPost, "/messages", bytes.NewReader(zipped.Bytes()))
			r.RemoteAddr = client1 + ":4000"
			r.Header.Set("Content-Encoding", "gzip")
			w := httptest.NewRecorder()
			a.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("deposit %d: %d %s, want %d", i+1, w.Code, w.Body, want)
			}
		}
	})
}

// brokenReader is the rest of a body whose connection has ended.
type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func TestClientsWithoutASourceShareTheGlobalBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(perMinute(2, 5), perMinute(1, 1))
		for i := range 5 {
			if got := a.call("192.168.1.1", http.MethodGet, "/read", "", 0); got.StatusCode != http.StatusOK {
				t.Fatalf("call %d: %s, want 200", i, got.Status)
			}
		}
		for _, from := range []string{"192.168.1.1", "127.0.0.1", client1} {
			if got := a.call(from, http.MethodGet, "/read", "", 0); got.StatusCode != http.StatusTooManyRequests {
				t.Errorf("%s, above the global budget: %s, want 429", from, got.Status)
			}
		}
	})
}

// answerWith returns a handler that answers with a word, which shows that it was called.
func answerWith(word string) api.Handler {
	return func(w http.ResponseWriter, _ *http.Request) error {
		_, err := io.WriteString(w, word)
		return err
	}
}

func TestLimitsOfASource(t *testing.T) {
	v4 := netip.MustParsePrefix("203.0.113.1/32")
	v6, network := netip.MustParsePrefix("2001:db8:1:2::/64"), netip.MustParsePrefix("2001:db8:1::/48")
	circuit := netip.MustParsePrefix("fc00:dead:beef:4dad::7/128")
	for _, tt := range []struct {
		name  string
		quota Quota
		from  source.Source
		want  []quota.Limit
	}{
		{"no source", 10000, source.Source{Listener: "tcp"}, nil},
		{"IPv4", 10000, source.Source{Key: v4}, []quota.Limit{{Name: "203.0.113.1/32", Max: 1000}}},
		{"rounded up", 11, source.Source{Key: v4}, []quota.Limit{{Name: "203.0.113.1/32", Max: 2}}},
		{"at least one", 1, source.Source{Key: v4}, []quota.Limit{{Name: "203.0.113.1/32", Max: 1}}},
		{"IPv6", 10000, source.Source{Key: v6, Network: network}, []quota.Limit{
			{Name: "2001:db8:1:2::/64", Max: 1000}, {Name: "within 2001:db8:1::/48", Max: 4000}}},
		{"a Tor circuit", 10000, source.Source{Key: circuit, Listener: "onion", Onion: true}, []quota.Limit{
			{Name: "fc00:dead:beef:4dad::7/128", Max: 1000}, {Name: "onion", Max: 5000}}},
		{"through Tor, without a circuit", 11, source.Source{Listener: "onion", Onion: true}, []quota.Limit{{Name: "onion", Max: 5}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := httptest.NewRequest("GET", "/api/v1/challenge", nil)
			r = r.WithContext(request.NewContext(r.Context(), &request.Info{Source: tt.from}))
			if got := tt.quota.Limits(r); !slices.Equal(got, tt.want) {
				t.Errorf("Limits = %v, want %v", got, tt.want)
			}
		})
	}
}
