package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"
	"golang.org/x/sync/semaphore"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/internal/challenge"
	"github.com/holdmail/holdmail/storage/internal/ids"
	"github.com/holdmail/holdmail/storage/internal/policyroom"
)

// Options configure a Store.
type Options struct {
	storage.Options
	URL string       // includes the user and the password; AddressForm describes it
	Log *slog.Logger // nil discards everything

	// AcceptEviction allows a server that deletes mail when its memory is full.
	AcceptEviction bool

	// CopyBytes limits how many bytes of envelopes are copied at the same time. An envelope that needs more is
	// copied alone. It must be above zero.
	CopyBytes int64

	// Replicas is how many replicas must have a write before it succeeds, or NoReplicas. Zero means none without
	// Sentinels. With Sentinels it means all healthy replicas, and at least one while they list any. Challenges,
	// reads and removals never wait.
	Replicas int

	// ExactDatabase is for a store that serves no relay. It uses the database of the URL, even if the relays with that
	// URL stay in database 0, where older versions have kept their mail.
	ExactDatabase bool
	// RanBefore means that this relay has used Redis before, so mail in database 0 may be its own.
	RanBefore bool
	// MoveCommand, if not nil, returns the command that moves everything from one URL to another.
	MoveCommand func(from, to string) string

	// SentinelFile, if not empty, is the path of a file in which the store keeps the Sentinels that have answered. They
	// then count towards the majority from its next start on.
	SentinelFile string
}

// Store is an open engine. It is safe for concurrent use.
type Store struct {
	opts          Options
	log           *slog.Logger
	address       address
	pool          *redis.Pool
	groups        map[string]group // the group for each name of a call
	issued        *challenge.Table // the challenges that this process has issued, for the limits per client
	deliveries    ids.Deliveries
	copyBytes     *semaphore.Weighted
	lateWrites    lateWrites
	createdMillis atomic.Int64                    // when this Store last began a new store, by the server's clock
	backlogLock   *semaphore.Weighted             // held while a backlog is adopted
	policyLock    chan struct{}                   // has an element while a policy is changed
	policyRoom    policyroom.Room[string, string] // guarded by policyLock
	evictions     policyroom.Evictions
	peers         *Peers
	masters       *masters
	replicas      replicas
	warnings      warnings
	stop          context.CancelFunc // ends background
	background    sync.WaitGroup
	closed        atomic.Bool
	down          atomic.Bool // the last call could not reach the server
	unsuitable    atomic.Bool // the log has called the server unsuitable since the last call that succeeded
	server        atomic.Pointer[server]
	restarts      atomic.Int64 // how often the runID of server has changed
	lastLoss      lastLoss
	location      atomic.Pointer[location]
	opened        time.Time
	inspectedAt   atomic.Int64 // when server was read, in nanoseconds since opened
	failedAt      atomic.Int64 // when a call last failed, in nanoseconds since opened
	clock         relayClock
	withPolicy    recipientSet
	searchBudgets searchBudgets
	survey        survey
}

const (
	// callTimeout limits how long a call takes, with waiting for a connection and making one.
	callTimeout = 5 * time.Second

	// maxConnections limits the connections of one process. A call occupies one for a moment only.
	maxConnections = 32
)

// Open returns a store on the server at o.URL. It returns an error if the server is not suitable. If the
// server cannot be reached, Open logs that, and the store works as soon as the server is there.
func Open(o Options) (*Store, error) {
	address, err := parseAddress(o.URL)
	if err != nil {
		return nil, err
	}
	address = address.inUse(context.Background(), o.RanBefore && !o.ExactDatabase, true)
	s := &Store{
		opened: time.Now(), opts: o, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)), address: address, issued: challenge.New(o.Options),
		copyBytes: semaphore.NewWeighted(o.CopyBytes), policyLock: make(chan struct{}, 1), backlogLock: semaphore.NewWeighted(1),
		lateWrites: newLateWrites(),
		groups:     newGroups(),
	}
	s.pool = &redis.Pool{
		DialContext: s.dial, TestOnBorrowContext: s.checkConnection,
		MaxActive: maxConnections, MaxIdle: maxConnections, Wait: true, IdleTimeout: time.Minute,
	}
	s.failedAt.Store(int64(-time.Second)) // no call has failed yet
	s.peers = newPeers(s)
	s.peers.Hear(consumedTopic, s.hearConsumed)
	s.start()
	c, err := s.connect(context.Background())
	if err == nil {
		s.release(c)
		err = s.checkEviction()
		if !errors.Is(err, errUnsuitable) { // a server that is refused stays as it is
			err = errors.Join(err, s.claimForOnlyComputer(context.Background()))
		}
	}
	// A relay with the URL of a Sentinel runs, so that status and doctor can say what to write instead.
	if errors.Is(err, errUnsuitable) || errors.Is(err, errSentinel) && o.ExactDatabase {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// start begins to follow the Sentinels and the replicas, until Close.
func (s *Store) start() {
	ctx, stop := context.WithCancel(context.Background())
	s.stop, s.warnings.log = stop, s.log
	s.replicas.slots, s.replicas.probes = make(chan struct{}, maxWaitingConnections), make(chan chan<- error)
	s.masters = s.followMasters(ctx)
	if s.mayWait() {
		s.background.Go(func() { s.watchReplicas(ctx) })
	}
}

// Close closes the connections. Everything stays on the server, including live challenges.
func (s *Store) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	s.issued.Close()
	s.leaveTimeline()
	s.stop()
	s.background.Wait() // a closed pool panics if it is asked with a context that has ended
	return s.pool.Close()
}

// connect returns a connection, on which everything ends with ctx or after callTimeout.
func (s *Store) connect(ctx context.Context) (redis.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := s.pool.GetContext(ctx)
	return withDeadline(ctx, c), s.explain(err)
}

// release returns a connection to the pool, which closes it if it has failed.
func (s *Store) release(c redis.Conn) { _ = c.Close() }

// send runs a script for one call, or for a batch. A write that a client relies on then waits for the replicas.
func (s *Store) send(ctx context.Context, name string, args ...any) (reply, error) {
	if s.closed.Load() {
		return reply{}, storage.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return reply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	waiting := s.mayWait() && needsReplicas(ctx, name)
	if waiting {
		leave, err := s.admit(ctx)
		if err != nil {
			return reply{}, err
		}
		defer leave()
	}
	for {
		c, err := s.connect(ctx)
		if err != nil {
			return reply{}, err
		}
		var r reply
		if waiting {
			r, err = s.write(ctx, c, name, args...)
		} else {
			r, err = s.callOn(c, name, args...)
		}
		if err != nil && c.Err() == errReplaced {
			err = errReplaced
		}
		s.release(c)
		if !isReadOnly(err) {
			return r, markUnknown(s.explain(err))
		}
		s.recheckConnections() // the server has become a replica, and has changed nothing
	}
}

// explain returns the storage error for an error of the client library, and logs when the server goes and
// comes back.
func (s *Store) explain(err error) error {
	_, known := errors.AsType[statusError](err)
	_, taken := errors.AsType[storage.TakenError](err)
	if err == nil || known || taken || errors.Is(err, storage.ErrNotReplicated) {
		if s.down.Swap(false) {
			s.unsuitable.Store(false)
			s.log.Info("Redis can be reached again", "address", s.address.Shown)
		}
		return err
	}
	switch {
	case s.closed.Load():
		return storage.ErrClosed
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, errReplaced), errors.Is(err, errPromoting): // a failover is no outage, and has its own line in the log
		return fmt.Errorf("%w: %w", storage.ErrUnavailable, err)
	case strings.Contains(err.Error(), "OOM command not allowed"):
		return fmt.Errorf("%w: Redis has reached maxmemory", storage.ErrMemoryFull)
	}
	s.recheckConnections()
	// A server that comes back unsuitable is news too: waiting does not help then.
	if news := errors.Is(err, errUnsuitable) && !s.unsuitable.Swap(true); !s.down.Swap(true) || news {
		s.log.Error("Redis cannot be used; the relay retries with each request", "address", s.address.Shown, "cause", err)
	}
	return fmt.Errorf("%w: %w", storage.ErrUnavailable, err)
}

// checkOpen returns storage.ErrClosed if the store is closed.
func (s *Store) checkOpen(doing string) error {
	if s.closed.Load() {
		return fmt.Errorf("%s: %w", doing, storage.ErrClosed)
	}
	return nil
}
