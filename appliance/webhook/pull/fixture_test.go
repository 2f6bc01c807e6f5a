package pull_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// relay is a fake relay. It leases each delivery once, until a registration or expireLeases.
type relay struct {
	setup seal.Setup
	url   string

	mu            sync.Mutex // guards the rest
	queue         []delivery
	leased        map[string]bool // the keys are ids
	acked         []string
	answers       map[string]webhook.Response
	ahead         []string // the deliveries that a call has answered and not removed
	hooks         []string
	deadlines     map[string]float64
	registrations int
	polls         int
	asked         int    // how many deliveries the last poll has asked for
	isOld         bool   // refuse a poll for more than 16 deliveries
	down          bool   // answer all calls with an error
	failsAhead    bool   // refuse a call that only answers
	diskFull      bool   // refuse to register hooks
	failed        int    // calls while down
	longestAck    int    // bytes
	losses        string // more fields of the status, each after a comma
	clock         time.Time
	waits         time.Duration // how long a poll waits for deliveries
	added         chan struct{} // has space for one signal
}

// delivery is a delivery in the JSON of the protocol.
type delivery struct {
	ID         string `json:"id"`
	Hook       string `json:"hook"`
	ReceivedAt int64  `json:"receivedAt"`
	WaitedMs   *int64 `json:"waitedMs,omitempty"`
	Restarted  bool   `json:"restarted"`
	Sealed     []byte `json:"sealed"`
	Live       bool   `json:"live"`
	Attempt    int    `json:"attempt"`
}

func newRelay(t testing.TB, setup seal.Setup) *relay {
	r := &relay{setup: setup, leased: map[string]bool{}, answers: map[string]webhook.Response{}, added: make(chan struct{}, 1),
		clock: time.UnixMilli(1760000000000).AddDate(10, 0, 0), waits: 20 * time.Millisecond}
	s := httptest.NewServer(r)
	t.Cleanup(s.Close)
	r.url = s.URL
	return r
}

func (r *relay) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w.Header().Set("Date", r.clock.UTC().Format(http.TimeFormat))
	switch {
	case r.down:
		r.failed++
		http.Error(w, "down", http.StatusServiceUnavailable)
	case !r.setup.Admits(strings.TrimPrefix(q.Header.Get("Authorization"), "Bearer ")):
		http.Error(w, "wrong token", http.StatusUnauthorized)
	case q.Method == "GET" && q.URL.Path == "/relay/v1/status":
		fmt.Fprintf(w, `{"protocol":1,"keyId":%q,"depth":%d,"bytes":0,"oldest":null%s}`, r.setup.KeyID(), len(r.queue), r.losses)
	case q.Method == "PUT" && q.URL.Path == "/relay/v1/hooks":
		r.register(w, q)
	case q.Method == "GET" && q.URL.Path == "/relay/v1/next":
		r.next(w, q)
	case q.Method == "POST" && q.URL.Path == "/relay/v1/ack":
		r.ack(w, q)
	default:
		http.NotFound(w, q)
	}
}

func (r *relay) register(w http.ResponseWriter, q *http.Request) {
	var body struct {
		Hooks     []string
		Deadlines map[string]float64
	}
	if err := json.NewDecoder(q.Body).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if r.diskFull {
		http.Error(w, "the disk is full", http.StatusServiceUnavailable)
		return
	}
	r.hooks, r.deadlines = body.Hooks, body.Deadlines
	r.registrations++
	clear(r.leased)
	w.WriteHeader(http.StatusNoContent)
}

func (r *relay) next(w http.ResponseWriter, q *http.Request) {
	r.polls++
	limit, err := strconv.Atoi(q.FormValue("max"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if r.isOld && limit > 16 {
		http.Error(w, "max must be a whole number from 0 to 16", http.StatusBadRequest)
		return
	}
	r.asked = limit
	batch := r.lease(limit)
	if len(batch) == 0 && q.FormValue("wait") != "0" {
		r.mu.Unlock()
		select {
		case <-r.added:
		case <-q.Context().Done():
		case <-time.After(r.waits):
		}
		r.mu.Lock()
		batch = r.lease(limit)
	}
	told := q.FormValue("registered")
	json.NewEncoder(w).Encode(map[string]any{"deliveries": batch, "register": told != "" && told != r.digest()})
}

// digest returns the SHA-256 of the sorted hashes of the hooks.
func (r *relay) digest() string {
	all, _ := hex.DecodeString(strings.Join(slices.Sorted(slices.Values(r.hooks)), ""))
	return fmt.Sprintf("%x", sha256.Sum256(all))
}

func (r *relay) lease(limit int) []delivery {
	batch := []delivery{}
	for _, d := range r.queue {
		if len(batch) < limit && !r.leased[d.ID] {
			r.leased[d.ID] = true
			batch = append(batch, d)
		}
	}
	return batch
}

func (r *relay) ack(w http.ResponseWriter, q *http.Request) {
	r.longestAck = max(r.longestAck, int(q.ContentLength))
	var body struct {
		IDs     []string
		Answers map[string]webhook.Response
	}
	if err := json.NewDecoder(q.Body).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, id := range body.IDs {
		// After a registration, a delivery can come and be acknowledged again. That has no effect.
		if i := slices.IndexFunc(r.queue, func(d delivery) bool { return d.ID == id }); i >= 0 {
			r.queue = slices.Delete(r.queue, i, i+1)
			r.acked = append(r.acked, id)
		}
	}
	if len(body.IDs) == 0 {
		if r.failsAhead {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		r.ahead = slices.AppendSeq(r.ahead, maps.Keys(body.Answers))
	}
	maps.Copy(r.answers, body.Answers)
	io.WriteString(w, `{"acked":1}`)
}

// add adds deliveries to the queue.
func (r *relay) add(deliveries ...delivery) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue = append(r.queue, deliveries...)
	select {
	case r.added <- struct{}{}:
	default:
	}
}

// expireLeases ends all leases.
func (r *relay) expireLeases() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.leased)
}

// set changes fields while it holds the lock.
func (r *relay) set(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}

// inspect reads fields of the relay while it holds the lock.
func inspect[T any](r *relay, read func() T) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return read()
}

func (r *relay) ackedIDs() []string {
	return inspect(r, func() []string { return slices.Clone(r.acked) })
}

// handler is a fake handler that keeps the deliveries.
type handler struct {
	mu     sync.Mutex // guards the rest
	got    []pull.Delivery
	answer func(d pull.Delivery) (webhook.Response, error) // nil answers 200
}

func (h *handler) Deliver(_ context.Context, d pull.Delivery) (webhook.Response, error) {
	h.mu.Lock()
	h.got = append(h.got, d)
	answer := h.answer
	h.mu.Unlock()
	if answer == nil {
		return webhook.Response{Status: 200}, nil
	}
	return answer(d)
}

func (h *handler) deliveredIDs() (ids []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, d := range h.got {
		ids = append(ids, d.ID)
	}
	return ids
}

// home is a home computer with its relay and handler.
type home struct {
	testing.TB
	key       seal.Key
	relay     *relay
	handler   *handler
	journal   string // path of a file
	limits    journal.Limits
	now       time.Time
	hooks     []pull.Hook
	reporting sync.Mutex  // guards status
	status    pull.Status // the last one
}

func newHome(t testing.TB) *home {
	t.Helper()
	k, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	return &home{
		TB: t, key: k, relay: newRelay(t, k.Setup()), handler: &handler{},
		journal: filepath.Join(t.TempDir(), "journal.db"),
		now:     time.UnixMilli(1760000000000).UTC(),
		hooks:   []pull.Hook{{ID: "secret-id", Name: "app"}},
		limits:  journal.Limits{LedgerBytes: 1 << 20, LogBytes: 16 << 20, LogAge: 7 * 24 * time.Hour},
	}
}

func hookHash(id string) string {
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:])
}

func post(body string, headers ...[2]string) webhook.Request {
	return webhook.Request{Method: "POST", URL: "https://relay.example/hooks/secret-id?a=%2f", Headers: headers, Body: []byte(body)}
}

// seal returns a sealed delivery of a request.
func (h *home) seal(id string, received time.Time, r webhook.Request) delivery {
	h.Helper()
	b, err := h.key.Setup().Seal(id, received, r.AppendJSON(nil))
	if err != nil {
		h.Fatal(err)
	}
	return delivery{ID: id, Hook: hookHash("secret-id"), ReceivedAt: received.UnixMilli(), Sealed: b, Attempt: 1}
}

// newPull returns a pull with short pauses. The caller closes the journal.
func (h *home) newPull(handler pull.Handler) (*pull.Pull, *journal.Journal) {
	h.Helper()
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		h.Fatal(err)
	}
	r, err := pull.NewRelay(h.relay.url, h.key.Token(), "")
	if err != nil {
		h.Fatal(err)
	}
	p := pull.New(r, h.key, handler, j, slog.New(slog.DiscardHandler))
	p.Hooks = h.readHooks
	p.Now = func() time.Time { return h.now }
	p.Report = func(s pull.Status) {
		h.reporting.Lock()
		defer h.reporting.Unlock()
		h.status = s
	}
	p.ShortPauses()
	return p, j
}

func (h *home) readHooks() ([]pull.Hook, error) { return h.hooks, nil }

func inspectStatus(h *home) pull.Status {
	h.reporting.Lock()
	defer h.reporting.Unlock()
	return h.status
}

// pullOnce starts pull, and stops it when the relay has no more deliveries.
func (h *home) pullOnce() error {
	h.Helper()
	h.relay.expireLeases()
	p, l := h.newPull(h.handler)
	defer l.Close()
	p.Once = true
	return p.Run(h.Context())
}

func (h *home) mustPullOnce() {
	h.Helper()
	if err := h.pullOnce(); err != nil {
		h.Fatal(err)
	}
}

// expect fails the test unless the handler got exactly the first list of deliveries, in this
// order, and the second is acknowledged, in any order. Ids are separated by spaces.
func (h *home) expect(delivered, acked string) {
	h.Helper()
	if ids := strings.Join(h.handler.deliveredIDs(), " "); ids != delivered {
		h.Errorf("the handler got %q, want %q", ids, delivered)
	}
	ids := h.relay.ackedIDs()
	slices.Sort(ids)
	if ids := strings.Join(ids, " "); ids != acked {
		h.Errorf("acknowledged %q, want %q", ids, acked)
	}
}

// eventually waits until ok returns true. It fails the test after a minute.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-tick.C {
		if ok() {
			return
		}
	}
	t.Fatalf("this did not happen: %s", what)
}
