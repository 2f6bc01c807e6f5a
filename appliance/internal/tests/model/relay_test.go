package model

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/payloads"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/proof"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/relay"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/table"
)

const routeTimeout = 30 * time.Minute

// limits are the settings of a relay.
type limits struct {
	ttl          time.Duration
	mailbox, all int64 // messages
	box          int64 // bytes of OpenPayload
}

// node is a holdmail: its real parts, from the HTTP handlers to the store.
type node struct {
	world *world
	host  string
	store *bolt.Store
	limits

	// These change at a restart.
	directory *directory.Directory
	parcels   *parcel.Store
	dispatch  *dispatch.Service
	proofs    *proof.Verifier
	stop      func()

	mu      sync.Mutex // guards the rest
	handler http.Handler
	closed  []string // DIDs that are not on its list of owners
}

// bubbleClock is the time of the test, for a store.
type bubbleClock struct{ start time.Time }

func (bubbleClock) Now() time.Time           { return time.Now() }
func (c bubbleClock) Elapsed() time.Duration { return time.Since(c.start) }
func (bubbleClock) Boot() string             { return "boot" }
func (bubbleClock) Synced() bool             { return true }

func newRelay(w *world, host string, l limits) *node {
	store, err := bolt.OpenMemory(bolt.Options{
		Caps:       storage.Caps{RecipientBytes: 1 << 20, TotalBytes: 1 << 26, RecipientMessages: l.mailbox, TotalMessages: l.all, Challenges: 1},
		Shares:     storage.Shares{Extras: storage.Totals{Bytes: 1 << 24, Messages: l.all / 4}},
		MessageTTL: l.ttl, ChallengeTTL: time.Minute,
		Hooks: storage.HookCaps{Deliveries: 1, Bytes: 1, HookDeliveries: 1, HookBytes: 1}, HookTTL: time.Minute,
		Policies: storage.PolicyCaps{Bytes: 1 << 20, SourceBytes: 1 << 20}, Clock: bubbleClock{time.Now()}})
	w.must(err)
	r := &node{world: w, host: host, store: store, limits: l}
	r.start()
	w.Cleanup(func() {
		r.stop()
		w.must(store.Close())
	})
	return r
}

// start builds everything that stands on the store, as package server does.
func (r *node) start() {
	log, url, rows := slog.New(slog.DiscardHandler), "https://"+r.host, table.Table{Rows: r.store.Rows()}
	own, err := safehttp.ParseEndpoint(url)
	r.world.must(err)
	places := &services.Directory{Resolver: documents{}, Names: []did.ID{did.ID("did:web:" + r.host)}, Endpoints: []safehttp.Endpoint{own}}
	sender := &deliver.Service{
		Courier: courier{r.world},
		Slots:   deliver.NewSlots(8, deliver.Memory{Budget: membudget.NewBudget(8 << 20), PerClient: 4 << 20}),
	}
	r.directory = &directory.Directory{Table: rows, MaxDIDs: 100, Now: time.Now, Serves: r.Keeps}
	r.parcels = parcel.New(parcel.Options{
		Table: rows, Window: r.ttl, Now: time.Now, Log: log,
		Caps: parcel.Caps{All: 1 << 26, Box: r.box, Staged: 1 << 26, Source: 1 << 26, Unaddressed: 1 << 26},
	})
	r.proofs = &proof.Verifier{Directory: r.directory, IsHere: func(u string) bool { return u == url }, Now: time.Now, Started: time.Now()}
	o := dispatch.Options{
		Store: r.store.Mailbox(), Directory: places, Sender: sender, Slots: 8, RouteTimeout: routeTimeout,
		Others: []dispatch.Outbox{relay.Outbox(r.parcels, places, sender)}, Arrived: func([]string) {}, Log: log,
	}
	mail := &mailbox.Service{Store: r.store.Mailbox(), MaxRecipients: 10, Recent: mailbox.NewRecent(r.ttl), Owners: r, StoreTTL: r.ttl}
	payload := &relay.Service{
		Directory: r.directory, Parcels: r.parcels, Services: places, Ceilings: openpayload.Ceilings(r.ttl), URL: url,
		Charge: func(context.Context, int64) error { return nil },
	}
	r.connect(o, mail, payload)

	free := func(_ ratelimit.Class, h api.Handler) api.Handler { return h }
	calls := &didcomm.API{Mailbox: mail, UploadLimit: 1 << 20}
	others := &payloads.API{Relay: payload, Directory: r.directory, Parcels: r.parcels, Charge: free}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handler = api.Router("", api.NewLog(log), free, api.Table{Routes: calls.Routes(), Rules: calls.Rules()}, api.Table{Routes: others.Routes()})

	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.dispatch.Run(ctx) })
	r.stop = func() {
		cancel()
		running.Wait()
	}
}

func (r *node) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	h := r.handler
	r.mu.Unlock()
	h.ServeHTTP(w, req)
}

// Keeps implements mailbox.Owners.
func (r *node) Keeps(id did.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.Contains(r.closed, string(id))
}

// Names implements mailbox.Owners.
func (*node) Names(did.ID) bool { return false }

func (r *node) close(to []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = to
}

// documents gives the DID of each host the services of a relay.
type documents struct{}

func (documents) Services(_ context.Context, id did.ID) ([]did.Service, error) {
	url := "https://" + strings.TrimPrefix(string(id), "did:web:")
	return []did.Service{
		{ID: "#" + policy.Forward, Types: []string{policy.RelayService}, Endpoints: []string{url}},
		{ID: "#" + policy.Store, Types: []string{policy.CacheService}, Endpoints: []string{url}},
		{ID: "#" + policy.Archive, Types: []string{policy.ArchiveService}, Endpoints: []string{url + deliver.ArchivePath}},
	}, nil
}
