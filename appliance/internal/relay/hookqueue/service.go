package hookqueue

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// Options configure a Service.
type Options struct {
	Store   Store
	Sealer  Sealer
	MaxLive int // senders that may wait for an answer at the same time

	// Rows keeps the time of the last poll over a restart, under a key with Topic. It may be nil.
	Rows storage.Rows

	// MaxPolls is how many calls of Next may wait at the same time. Another call ends the oldest, since
	// its client may be gone. It must be above zero.
	MaxPolls int

	// KeepLeases is for a home computer that registers hooks while it works on deliveries, and would get those
	// twice. A Registry must be a LeaseKeeper for it.
	KeepLeases bool

	// Registry and Peers are for relays that share the Store. Both are nil for a single relay. Topic identifies the
	// messages about this queue.
	Registry Registry
	Peers    Peers
	Topic    string
}

// Service is the queue. Anyone may call Deliver for a registered hook. The caller must make
// sure that only the home computer reaches the other methods. It is safe for concurrent use.
type Service struct {
	store      Store
	registry   Registry
	sealer     Sealer
	home       *homeClock
	maxLive    int
	maxPolls   int
	keepLeases bool
	peers      Peers                       // nil for a single relay
	topic      string                      // for peers
	name       string                      // of this relay, for the others
	ended      chan struct{}               // closed by End
	digest     atomic.Pointer[knownDigest] // nil if the hooks must be read

	mu         sync.Mutex                // guards the rest; never held while sealing, reading or writing
	pending    map[string]*PendingAnswer // by delivery
	pollers    []*poller                 // in the order in which they came
	polled     map[string]time.Time      // until when the home computer counts as connected without a poll here, by relay
	disconnect *time.Timer               // fires at the last of those times; nil before the first
	isEnded    bool
}

// Open returns a Service with the hooks that are registered in the store.
func Open(ctx context.Context, o Options) (*Service, error) {
	s := &Service{
		store:      o.Store,
		registry:   o.Registry,
		sealer:     o.Sealer,
		home:       newHomeClock(o.Rows, o.Topic),
		maxLive:    o.MaxLive,
		maxPolls:   o.MaxPolls,
		keepLeases: o.KeepLeases,
		peers:      o.Peers,
		topic:      o.Topic,
		name:       rand.Text(),
		ended:      make(chan struct{}),
		pending:    map[string]*PendingAnswer{},
		polled:     map[string]time.Time{},
	}
	if s.peers != nil {
		s.peers.Hear(s.topic, s.hear)
	}
	if s.registry != nil {
		return s, nil
	}
	var err error
	s.registry, err = openRegistry(ctx, o.Store)
	return s, err
}

// Registration is a hook to register.
type Registration struct {
	Hook       storage.Hook
	AnswerWait time.Duration // how long its senders wait for an answer; 0 means MaxAnswerWait, or less after PendingAnswer.Hurry
}

// Register replaces the registered hooks. Once it returns nil, they survive a crash.
//
// Without Options.KeepLeases, Register also ends all leases. A home computer registers when it starts,
// perhaps after a crash, and must get back the deliveries that it had leased but not acknowledged, before
// newer ones. It ends the polls that wait too: one on a dead connection would lease the next delivery to nobody.
func (s *Service) Register(ctx context.Context, registrations []Registration) error {
	hooks := make(map[storage.Hook]time.Duration, len(registrations))
	for _, r := range registrations {
		hooks[r.Hook] = min(max(r.AnswerWait, 0), MaxAnswerWait)
	}
	register := s.registry.Register
	if keeper, ok := s.registry.(LeaseKeeper); ok && s.keepLeases {
		register = keeper.RegisterKeepingLeases
	}
	if !s.keepLeases {
		s.mu.Lock()
		s.endPolls()
		s.mu.Unlock()
		s.tell(news{Registers: true})
	}
	if err := register(ctx, hooks); err != nil {
		return err
	}
	s.digest.Store(nil)
	s.announce()
	return nil
}

// Registered reports whether a hook is registered. It returns an error only if relays share the Store, and
// it cannot be reached.
func (s *Service) Registered(ctx context.Context, hook storage.Hook) (bool, error) {
	_, ok, err := s.registry.AnswerWait(ctx, hook)
	return ok, err
}

// CountHooks returns how many hooks are registered.
func (s *Service) CountHooks(ctx context.Context) (int, error) {
	hooks, err := s.store.Registered(ctx)
	return len(hooks), err
}

// Status describes the stored deliveries.
type Status struct {
	storage.HookTotals
	Oldest time.Time // zero if the queue is empty
}

// Status returns the status of the queue. Its totals include expired deliveries that the
// store has not removed yet, but not if all are expired: then they are zero.
func (s *Service) Status(ctx context.Context) (status Status, err error) {
	for oldest, err := range s.store.List(ctx, "") {
		if err != nil {
			return Status{}, err
		}
		status.Oldest = oldest.Received
		status.HookTotals, err = s.store.Totals(ctx)
		return status, err
	}
	return Status{}, nil
}

// End ends all waits, now and in future: senders get no answer, and polls no deliveries.
func (s *Service) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isEnded {
		s.isEnded = true
		close(s.ended)
	}
	if s.disconnect != nil {
		s.disconnect.Stop()
	}
}
