package didcomm_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

var (
	_ didcomm.Mailbox  = (*mailbox.Service)(nil)
	_ didcomm.Verifier = (*auth.Verifier)(nil)
)

const (
	uploadLimit = 100_000
	ann         = "did:cid:ann"
	id1         = "11111111-1111-4111-8111-111111111111"
	id2         = "22222222-2222-4222-8222-222222222222"

	envelope = `{"protected":"e30","ciphertext":"AA","recipients":[{"header":{"kid":"did:cid:ann#k1"}}]}`
)

// store is a mailbox.Store with one mailbox, ann's.
type store struct {
	packed   []string // the deposited envelopes
	messages []storage.Message
	err      error // of every call; List yields it after the messages
	removals []string
	selftest bool // The last removal was part of a self-test.
}

func (s *store) AddAll(_ context.Context, all []storage.Envelope) (ids [][]string, err error) {
	if s.err != nil {
		return nil, s.err
	}
	for _, e := range all {
		s.packed = append(s.packed, string(e.Body))
		ids = append(ids, []string{id1, id2}[:len(e.Recipients)])
	}
	return ids, nil
}

func (s *store) List(_ context.Context, recipient, after string) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		if recipient != ann {
			return
		}
		at := slices.IndexFunc(s.messages, func(msg storage.Message) bool { return msg.ID == after })
		if at < 0 && after != "" {
			yield(storage.Message{}, fmt.Errorf("listing: %w", storage.ErrInvalidID))
			return
		}
		for _, msg := range s.messages[at+1:] {
			if !yield(msg, nil) {
				return
			}
		}
		if s.err != nil {
			yield(storage.Message{}, s.err)
		}
	}
}

func (s *store) Remove(ctx context.Context, recipient string, ids []string) (int, error) {
	s.selftest = storage.IsSelftest(ctx)
	s.removals = append(s.removals, recipient+": "+strings.Join(ids, " "))
	return len(ids), s.err
}

func (s *store) Ready(context.Context) error { return s.err }

// verifier accepts the challenge "valid" with the signature "ann".
type verifier struct {
	issued   int           // number of challenges
	limits   []quota.Limit // of the last challenge
	redeemed []auth.Proof
	err      error // of Challenge and Spend
	nextErr  error // of NextChallenge
	refusal  error // of Verify, for correct proofs
}

func (v *verifier) Challenge(_ context.Context, limits ...quota.Limit) (string, error) {
	v.issued++
	v.limits = limits
	return fmt.Sprintf("challenge-%d", v.issued), v.err
}

func (v *verifier) BoundChallenge(_ context.Context, id did.ID, limits ...quota.Limit) (string, error) {
	v.issued++
	v.limits = limits
	return fmt.Sprintf("challenge-%d-for-%s", v.issued, id), v.err
}

func (v *verifier) NextChallenge(_ context.Context, _ auth.Redeemed, owner did.ID, limits ...quota.Limit) (string, error) {
	v.issued++
	v.limits = limits
	return fmt.Sprintf("next-%d", v.issued), v.nextErr
}

func (v *verifier) Redeem(_ context.Context, p auth.Proof) (auth.Redeemed, error) {
	v.redeemed = append(v.redeemed, p)
	return auth.Redeemed{}, v.err
}

func (v *verifier) Verify(context.Context, auth.Redeemed) (did.ID, error) {
	p := v.redeemed[len(v.redeemed)-1]
	id, err := did.Parse(p.DID)
	switch {
	case err != nil:
		return "", err
	case p.Challenge != "valid":
		return "", auth.ErrChallenge
	case p.DID == "did:cid:unreachable":
		return "", fmt.Errorf("%w: connection refused", resolve.ErrUnreachable)
	case p.Audience != "" && p.Audience != "https://relay.example/didcomm":
		return "", auth.ErrAudience
	case p.Signature != "ann":
		return "", auth.ErrSignature
	}
	return id, v.refusal
}

// relay serves the API with a store and a verifier for tests.
type relay struct {
	store    *store
	verifier *verifier
	api      *didcomm.API
	http.Handler
}

func newRelay(endpoint string) relay {
	r := relay{store: &store{}, verifier: &verifier{}}
	r.api = &didcomm.API{
		Mailbox:     &mailbox.Service{Store: r.store, MaxRecipients: 3, Waiters: mailbox.NewWaiters(3)},
		Verifier:    r.verifier,
		UploadLimit: uploadLimit,
		Endpoint:    endpoint,
	}
	return r.serve()
}

// serve returns r with the calls that its API has now.
func (r relay) serve() relay {
	chargeNothing := func(_ ratelimit.Class, h api.Handler) api.Handler { return h }
	r.Handler = api.Router("", api.NewLog(slog.New(slog.DiscardHandler)), chargeNothing, api.Table{Routes: r.api.Routes(), Rules: r.api.Rules()})
	return r
}

// call sends a request and returns the response and its body.
func (r relay) call(t testing.TB, method, path, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	req := httptest.NewRequest(method, path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	r.ServeHTTP(w, req)
	response, err := io.ReadAll(w.Result().Body)
	if err != nil {
		t.Fatal(err)
	}
	return w.Result(), string(response)
}

// check fails the test unless the response is JSON with this status and body.
func check(t testing.TB, res *http.Response, got string, status int, want string) {
	t.Helper()
	if res.StatusCode != status || got != want {
		t.Errorf("response = %d %s, want %d %s", res.StatusCode, got, status, want)
	}
	if mediaType := res.Header.Get("Content-Type"); mediaType != "application/json" {
		t.Errorf("Content-Type = %q", mediaType)
	}
}

// signed returns the body of a call with a proof, with more members after those of the
// proof.
func signed(did, challenge, signature, more string) string {
	return fmt.Sprintf(`{"did":%q,"challenge":%q,"signature":%q%s}`, did, challenge, signature, more)
}

func TestHealth(t *testing.T) {
	r := newRelay("")
	res, body := r.call(t, "GET", "/health", "")
	check(t, res, body, 200, `{"ready":true}`)
	for err, reason := range map[error]string{
		fmt.Errorf("statfs /secret: %w", storage.ErrDiskFull): "the disk is full",
		fmt.Errorf("4 of 4 bytes: %w", storage.ErrFull):       "storage is full",
		storage.ErrClosed:               "storage is closed",
		storage.ErrBroken:               "storage is read-only after several failed writes",
		storage.ErrReopening:            "storage is opened again after a failed write",
		errors.New("open /secret: EIO"): "storage is not ready",
	} {
		r.store.err = err
		res, body := r.call(t, "GET", "/health", "")
		check(t, res, body, 503, fmt.Sprintf(`{"ready":false,"reason":%q}`, reason))
	}
	r.store.err = storage.ErrFullForNewOwners
	res, body = r.call(t, "GET", "/health", "")
	check(t, res, body, 200, `{"ready":true,"reason":"storage is full, except for mailboxes that are in use"}`)
	r.store.err = storage.ErrPartlyDamaged
	res, body = r.call(t, "GET", "/health", "")
	check(t, res, body, 200, `{"ready":true,"reason":"some of the mail is damaged"}`)
}

func TestCapabilities(t *testing.T) {
	res, body := newRelay("").call(t, "GET", "/api/v1/capabilities", "")
	check(t, res, body, 200, `{"didcomm":true,"lightning":false,"names":false,"cashu":false}`)
}

func TestEndpoint(t *testing.T) {
	res, body := newRelay("https://relay.example/didcomm").call(t, "GET", "/api/v1/didcomm-endpoint", "")
	check(t, res, body, 200, `{"endpoint":"https://relay.example/didcomm"}`)
	res, body = newRelay("").call(t, "GET", "/api/v1/didcomm-endpoint", "")
	check(t, res, body, 200, `{"endpoint":null}`)
}

func TestChallenge(t *testing.T) {
	r := newRelay("")
	res, body := r.call(t, "GET", "/api/v1/challenge", "")
	check(t, res, body, 200, `{"challenge":"challenge-1"}`)
	if got := res.Header.Get("Cache-Control"); got != "no-store" {
		t.Errorf("Cache-Control = %q", got)
	}
	r.verifier.err = fmt.Errorf("issuing: %w", storage.ErrTooManyChallenges)
	res, body = r.call(t, "GET", "/api/v1/challenge", "")
	check(t, res, body, 429, `{"error":"too many live challenges"}`)
	if res.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
}

func TestAChallengeCountsTowardsTheLimitsOfItsRequest(t *testing.T) {
	r := newRelay("")
	r.call(t, "GET", "/api/v1/challenge", "")
	if r.verifier.limits != nil {
		t.Errorf("limits = %v, want none", r.verifier.limits)
	}
	want := quota.Limit{Name: "ann", Max: 3}
	r.api.ChallengeLimits = func(*http.Request) []quota.Limit { return []quota.Limit{want} }
	r.call(t, "GET", "/api/v1/challenge", "")
	if len(r.verifier.limits) != 1 || r.verifier.limits[0] != want {
		t.Errorf("limits = %v, want %v", r.verifier.limits, want)
	}
}

func TestHeadIssuesNoChallenge(t *testing.T) {
	r := newRelay("")
	for _, path := range []string{"/health", "/api/v1/challenge", "/api/v1/capabilities", "/api/v1/didcomm-endpoint"} {
		res, body := r.call(t, "HEAD", path, "")
		check(t, res, body, 200, "")
	}
	if r.verifier.issued != 0 {
		t.Errorf("%d challenges were issued", r.verifier.issued)
	}
}

func TestRoutes(t *testing.T) {
	got := []string{}
	for _, route := range (&didcomm.API{}).Routes() {
		got = append(got, route.Method+" "+route.Path)
	}
	slices.Sort(got)
	want := []string{
		"GET /", "GET /api/v1/capabilities", "GET /api/v1/challenge", "GET /api/v1/didcomm-endpoint", "GET /health",
		"HEAD /", "HEAD /api/v1/capabilities", "HEAD /api/v1/challenge", "HEAD /api/v1/didcomm-endpoint", "HEAD /health",
		"POST /", "POST /api/v1/deliver", "POST /api/v1/messages", "POST /api/v1/messages/fetch", "POST /api/v1/messages/remove",
	}
	for _, route := range want { // a persona's endpoint has the same calls
		method, path, _ := strings.Cut(route, " ")
		want = append(want, method+" /as/:persona"+strings.TrimSuffix(path, "/"))
	}
	want = append(want, "POST /archive", "POST /archive/api/v1/messages")
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("routes = %q", got)
	}
}

func TestResponsesToStorageErrors(t *testing.T) {
	calls := map[string]string{
		"/api/v1/messages":        envelope,
		"/api/v1/messages/fetch":  signed(ann, "valid", "ann", ""),
		"/api/v1/messages/remove": signed(ann, "valid", "ann", `,"ids":["`+id1+`"]`),
	}
	for _, tt := range []struct {
		err     error
		status  int
		message string
		retry   string
	}{
		{storage.ErrFull, 429, "mailbox full", "60"},
		{storage.ErrDiskFull, 503, "the disk is full", "60"},
		{storage.ErrBroken, 503, "storage is read-only after several failed writes", "60"},
		{storage.ErrReopening, 503, "storage is opened again after a failed write", "10"},
		{storage.ErrClosed, 503, "storage is closed", "10"},
		{errors.New("/secret: EIO"), 500, "internal error", ""},
	} {
		for path, body := range calls {
			t.Run(tt.message+path, func(t *testing.T) {
				r := newRelay("")
				r.store.err = fmt.Errorf("did:cid:ann: %w", tt.err)
				res, got := r.call(t, "POST", path, body)
				check(t, res, got, tt.status, fmt.Sprintf(`{"error":%q}`, tt.message))
				if got := res.Header.Get("Retry-After"); got != tt.retry {
					t.Errorf("Retry-After = %q, want %q", got, tt.retry)
				}
			})
		}
	}
}

func message(id, body string) storage.Message {
	at := time.Date(2026, 1, 2, 4, 4, 5, 678_999_999, time.FixedZone("CET", 3600))
	return storage.Message{ID: id, Received: at, Size: int64(len(body)), Body: parts{text: [][]byte{[]byte(body)}}}
}
