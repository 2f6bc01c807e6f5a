package dispatch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

const ann, bob = "did:web:ann.example", "did:web:bob.example"

// other is another relay: an HTTPS server on loopback.
type other struct {
	address string

	mu       sync.Mutex // guards the rest
	server   *httptest.Server
	received []string // bodies, in the order of arrival
	headers  []http.Header
	answer   func(w http.ResponseWriter, r *http.Request, body string) // nil accepts everything
}

func (o *other) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // this relay has hung up
	}
	o.mu.Lock()
	o.received, o.headers = append(o.received, string(body)), append(o.headers, r.Header)
	answer := o.answer
	o.mu.Unlock()
	if answer != nil {
		answer(w, r, string(body))
		return
	}
	accept(w)
}

func accept(w io.Writer) { fmt.Fprintf(w, `{"ids":[%q]}`, uuid.NewV4().String()) }

func answering(code int) func(http.ResponseWriter, *http.Request, string) {
	return func(w http.ResponseWriter, _ *http.Request, _ string) {
		w.WriteHeader(code)
		if code == http.StatusForbidden {
			fmt.Fprintf(w, `{"error":%q}`, mailbox.ErrNotKept)
		}
	}
}

// got returns the bodies that have arrived. Repeats of the last one count once.
func (o *other) got() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Compact(slices.Clone(o.received))
}

// start opens the server, at the same address as before.
func (o *other) start(t testing.TB) {
	t.Helper()
	l, err := net.Listen("tcp", o.address)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(o)
	server.Listener.Close()
	server.Listener = l
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.server = server
}

func (o *other) stop() {
	o.mu.Lock()
	server := o.server
	o.mu.Unlock()
	server.CloseClientConnections()
	server.Close()
}

// world is a relay with its store in a file, and the other relays that it knows.
type world struct {
	testing.TB
	clock  *clock.Fake // nil for the clock of the machine
	file   string
	others map[string]*other
	client *http.Client // trusts the others

	store   *bolt.Store
	service *Service
	end     func() // ends the runner

	// These stand between the service and the store, or the other relays, if a test sets them.
	wrapStore func(Store) Store
	wrapSend  func(Sender) Sender

	mu      sync.Mutex // guards arrived
	arrived []string
}

func newWorld(t testing.TB, names ...string) *world {
	t.Helper()
	w := &world{TB: t, file: filepath.Join(t.TempDir(), "db"), others: map[string]*other{}}
	for _, name := range names {
		w.others[name] = &other{address: "127.0.0.1:" + redistest.FreePort(t)}
		w.others[name].start(t)
		w.client = w.others[name].server.Client() // all test servers have the same certificate
		w.client.Transport.(*http.Transport).DisableKeepAlives = true
	}
	t.Cleanup(func() {
		w.close()
		for _, o := range w.others {
			o.stop()
		}
	})
	return w
}

const (
	testTTL = time.Hour
	slots   = 8
)

// open opens the store, and makes a service that does not run yet.
func (w *world) open() {
	w.Helper()
	o := storage.Options{
		Caps:       storage.Caps{RecipientBytes: 1 << 28, TotalBytes: 1 << 28, RecipientMessages: 1e5, TotalMessages: 1e5, Challenges: 1},
		MessageTTL: testTTL, ChallengeTTL: time.Minute,
		Hooks:   storage.HookCaps{Deliveries: 1, Bytes: 1, HookDeliveries: 1, HookBytes: 1},
		HookTTL: time.Minute, Policies: storage.PolicyCaps{Bytes: 1 << 20, SourceBytes: 1 << 20}, Clock: clock.System{},
	}
	if w.clock != nil {
		o.Clock = w.clock
	}
	var err error
	if w.store, err = bolt.Open(w.file, bolt.Options{Options: o}); err != nil {
		w.Fatal(err)
	}
	var store Store = w.store.Mailbox()
	if w.wrapStore != nil {
		store = w.wrapStore(store)
	}
	var sender Sender = &deliver.Service{Courier: courier{w.client}, Slots: deliver.NewSlots(slots, deliver.Memory{Budget: membudget.NewBudget(8 << 20), PerClient: 4 << 20})}
	if w.wrapSend != nil {
		sender = w.wrapSend(sender)
	}
	w.service = New(Options{
		Store: store, Personas: w.store.Mailbox(), Directory: w, Sender: sender, Slots: slots, RouteTimeout: time.Hour, Log: slog.New(slog.DiscardHandler),
		Arrived: func(mailboxes []string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.arrived = append(w.arrived, mailboxes...)
		},
	})
	w.service.delays = newDelays(time.Millisecond)
}

// run starts the runner.
func (w *world) run() {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.service.Run(ctx)
	}()
	w.end = func() {
		cancel()
		<-ended
	}
}

// restartWith starts another relay while the runner is stopped, for tests of the order. A relay that returns between
// the tries of two envelopes gets the second one first.
func (w *world) restartWith(name string) {
	w.end()
	w.others[name].start(w)
	w.run()
}

func (w *world) close() {
	w.Helper()
	if w.end != nil {
		w.end()
	}
	if w.store != nil {
		if err := w.store.Close(); err != nil {
			w.Error(err)
		}
	}
	w.store, w.end = nil, nil
}

// Here implements Directory.
func (w *world) Here(t policy.Target) bool { return isHere(t) }

// Locate implements Directory. The relay with the DID did:web:NAME has the given NAME.
func (w *world) Locate(_ context.Context, t policy.Target, _ string) (services.Place, error) {
	o, ok := w.others[strings.TrimPrefix(t.ServiceDID, "did:web:")]
	if !ok {
		return services.Place{}, errors.New("no such relay")
	}
	to, err := safehttp.ParseEndpoint("https://" + o.address)
	return services.Place{Endpoints: []safehttp.Endpoint{to}}, err
}

// courier is an deliver.Courier that treats addresses on loopback as public. An safehttp.Courier hides
// what they answer.
type courier struct{ client *http.Client }

func (c courier) Send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message) error {
	var last error
	for _, target := range m.Targets {
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, to.Below(target.Path).String(), strings.NewReader(string(m.Body)))
		if err != nil {
			return err
		}
		r.Header = m.Header()
		r.Header.Set("Content-Type", m.MediaType)
		res, err := c.client.Do(r)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && strings.Contains(err.Error(), "refused"):
			return &safehttp.Failure{Party: safehttp.Host, Message: "the endpoint's host refused the connection"}
		case err != nil:
			return &safehttp.Failure{Party: safehttp.Relay, Message: "the endpoint hung up before its answer was whole"}
		}
		answer, _ := io.ReadAll(res.Body)
		res.Body.Close()
		if res.StatusCode/100 == 2 {
			return target.Accept(res.StatusCode, answer)
		}
		last = &safehttp.Failure{Party: safehttp.Relay, Status: res.StatusCode, ByRelay: verdict.IsByRelay(res.StatusCode, answer), Message: fmt.Sprintf("the endpoint answered %d", res.StatusCode)}
		if res.StatusCode != http.StatusNotFound {
			break
		}
	}
	return last
}

// setPlan sets the policy of a mailbox: one rule with this action for all mail.
func (w *world) setPlan(name string, a policy.Action, limits *policy.Constraints) {
	w.Helper()
	w.set(storage.PolicyScope{Recipient: name}, policy.Record{Constraints: limits, Policy: &policy.Policy{
		Scope: policy.Scope{Type: policy.DIDScope, DID: name}, Operator: name, Revision: 1, TTLSeconds: 60,
		Rules: []policy.Rule{{ID: "all", Action: a}},
	}})
}

// set sets a record for the first time.
func (w *world) set(scope storage.PolicyScope, r policy.Record) {
	w.Helper()
	document, err := json.Marshal(r)
	if err != nil {
		w.Fatal(err)
	}
	if _, err := policy.ParseRecord(document); err != nil {
		w.Fatal(err)
	}
	if err := w.store.Mailbox().SetPolicy(w.Context(), scope, storage.PolicyRecord{Revision: 1, Document: document}, storage.Source{}); err != nil {
		w.Fatal(err)
	}
}

// freely charges nothing.
func freely(int64) error { return nil }

// decide returns the decision for one mailbox.
func (w *world) decide(to, body string, labels mailbox.Labels) mailbox.Decision {
	w.Helper()
	decisions, err := w.service.Decide(w.Context(), []byte(body), labels, []string{to}, func(int64) error { return nil })
	if err != nil {
		w.Fatal(err)
	}
	return decisions[0]
}

// deposit stores an envelope as package mailbox does.
func (w *world) deposit(to, body string, labels mailbox.Labels) {
	w.Helper()
	d := w.decide(to, body, labels)
	if d.Refused != nil {
		w.Fatal(d.Refused)
	}
	e := storage.Envelope{Body: []byte(body), TTL: d.TTL, Note: d.Job}
	if !d.Away {
		e.Recipients = append(e.Recipients, to)
	}
	if d.Archive {
		e.Recipients = append(e.Recipients, mailbox.ArchiveOf(to))
	}
	if d.Job != nil {
		e.Recipients = append(e.Recipients, mailbox.OutboxOf(to))
	}
	if _, err := w.store.Mailbox().Add(context.Background(), e); err != nil {
		w.Fatal(err)
	}
	w.service.JobsStored()
}

// bodies returns the messages under a name in the store.
func (w *world) bodies(name string) (all []string) {
	w.Helper()
	for m, err := range w.store.Mailbox().List(context.Background(), name, "") {
		if err != nil {
			w.Fatal(err)
		}
		var b strings.Builder
		if _, err := m.Body.WriteTo(&b); err != nil {
			w.Fatal(err)
		}
		all = append(all, b.String())
	}
	return all
}

// eventually waits until ok returns true.
func (w *world) eventually(what string, ok func() bool) {
	w.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			w.Fatal("it never happened: ", what)
		}
	}
}

// sent returns a function that reports whether the outbox of a mailbox is empty.
func (w *world) sent(name string) func() bool {
	return func() bool {
		for range w.store.Mailbox().List(context.Background(), mailbox.OutboxOf(name), "") {
			return false
		}
		return true
	}
}
