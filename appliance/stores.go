package appliance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/admission"
	"github.com/holdmail/holdmail/appliance/api/didcomm"
	"github.com/holdmail/holdmail/appliance/auth"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/dispatch"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/webhook/queue"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
)

// challengeTTL is how long a challenge is valid.
const challengeTTL = 5 * time.Minute

// stores are the parts of an open engine.
type stores struct {
	mailbox    mailStore
	challenges auth.Challenges
	rows       storage.Rows
	webhooks   func(storage.Computer) (queue.Store, queue.Registry) // the registry is nil for an engine that serves one relay
	expired    func(context.Context) error                          // removes expired webhook deliveries
	figures    figures
	backup     copier           // nil for an engine without a file
	peers      *redis.Peers     // nil for an engine that serves one relay
	now        func() time.Time // the best known wall-clock time
	io.Closer
}

// mailStore keeps mail and delivery policies.
type mailStore interface {
	mailbox.Store
	dispatch.Store
	dispatch.Personas
	didcomm.Policies
	admission.PolicyStore
	// SetListedPolicy is like SetPolicy, and may use all of the reserve for policies.
	SetListedPolicy(ctx context.Context, scope storage.PolicyScope, r storage.PolicyRecord, from storage.Source) error
}

// copier is an engine with a file, which can be copied for a backup.
type copier interface {
	// Copy returns a copy of everything but the challenges at one moment. The caller closes the file. Copy
	// calls progress with the number of bytes that are copied.
	Copy(ctx context.Context, progress func(copied int64)) (*os.File, error)
	// Check reads everything. It returns how much mail there is, and a line for each damage. It does not keep others
	// waiting, and calls progress with the number of bytes that it has read.
	Check(ctx context.Context, progress func(read int64)) (storage.Totals, []string, error)
	// KeepCompact gives free space in the engine's file back to the disk, until ctx ends.
	KeepCompact(ctx context.Context)
}

// figures are what the operator wants to know about an engine.
type figures interface {
	// Totals returns the number and the size of all messages. It takes little time.
	Totals(context.Context) (storage.Totals, error)
	// Figures counts what is in the store. It may take a second, and does not keep others waiting.
	Figures(context.Context) (storage.Figures, error)
	// CheckWriting returns nil if a removal could be committed now. It writes nothing. The error is
	// storage.ErrReopening while the engine recovers from a failed write, and storage.ErrBroken if a
	// restart may help.
	CheckWriting(context.Context) error
	// Recount reads everything in the store. The error says what is damaged.
	Recount(context.Context) (storage.Totals, error)
}

// openStores opens the engine that c names. If ctx ends while it verifies the database, it returns an error.
func openStores(ctx context.Context, c config.Config, log *slog.Logger) (stores, error) {
	options := storeOptions(c, log)
	options.Start = ctx
	switch c.Engine {
	case "memory":
		s, err := bolt.OpenMemory(options)
		if err != nil {
			return stores{}, err
		}
		return stores{s.Mailbox(), s.Challenges(), s.Rows(), webhooksIn(s), s.Hooks().RemoveExpired, s, nil, nil, s.Now, s}, nil
	case "bolt":
		return openBolt(c, options)
	case "redis":
		return openRedis(c, options)
	}
	return stores{}, fmt.Errorf("unknown engine %q", c.Engine)
}

func storeOptions(c config.Config, log *slog.Logger) bolt.Options {
	return bolt.Options{
		Options: storage.Options{
			Caps: c.Caps, Shares: shares(c), MessageTTL: c.MessageTTL, ChallengeTTL: challengeTTL,
			Hooks: c.Webhook.Caps, HookTTL: c.Webhook.TTL, Computers: computersOf(c),
			Policies: policyCaps(),
			Clock:    clock.System{},
		},
		DiskFloor: c.DiskFloor,
		Log:       log,
	}
}

// makeDataFolder creates the data folder if necessary, for its owner alone.
func makeDataFolder(c config.Config) error {
	// A new folder must be on the disk before any deposit in it is.
	if err := durable.MakeFolder(c.DataFolder); err != nil {
		return fmt.Errorf("creating the data folder: %w", err)
	}
	return nil
}

// removeUnfinished removes what a crash has left of the relay's small files while they were replaced.
func removeUnfinished(c config.Config, log *slog.Logger) {
	if !hasDataFolder(c) {
		return
	}
	if err := durable.RemoveUnfinished(c.DataFolder, "backup.json", "notify.json", "traffic.json"); err != nil {
		log.Warn("files that a crash has left cannot be removed", "folder", c.DataFolder, "cause", err)
	}
}

// openRedis opens the store on a Redis server. The data folder has what concerns this relay only.
func openRedis(c config.Config, options bolt.Options) (stores, error) {
	if err := makeDataFolder(c); err != nil {
		return stores{}, err
	}
	s, err := redis.Open(redis.Options{
		Options: options.Options, URL: c.RedisURL, AcceptEviction: c.Eviction == "accept", CopyBytes: config.CommitBytes(c), Log: options.Log,
	})
	if errors.Is(err, redis.ErrEviction) {
		err = fmt.Errorf("%w, or set HOLDMAIL_REDIS_EVICTION to accept", err)
	}
	if err != nil {
		return stores{}, err
	}
	webhooks := func(c storage.Computer) (queue.Store, queue.Registry) {
		return s.Hooks().Of(c), s.Hooks().Of(c).Registry()
	}
	return stores{s.Mailbox(), s.Challenges(), s.Rows(), webhooks, s.Hooks().RemoveExpired, s, nil, s.Peers(), s.Now, s}, nil
}

// openBolt opens the database.
func openBolt(c config.Config, options bolt.Options) (stores, error) {
	if err := makeDataFolder(c); err != nil {
		return stores{}, err
	}
	s, err := bolt.Open(dataFile(c), options)
	if err != nil {
		return stores{}, err
	}
	return stores{s.Mailbox(), s.Challenges(), s.Rows(), webhooksIn(s), s.Hooks().RemoveExpired, s, s, nil, s.Now, s}, nil
}

func webhooksIn(s *bolt.Store) func(storage.Computer) (queue.Store, queue.Registry) {
	return func(c storage.Computer) (queue.Store, queue.Registry) { return s.Hooks().Of(c), nil }
}

// hasDataFolder reports whether the relay may keep files, such as the URLs for notifications.
func hasDataFolder(c config.Config) bool { return c.Engine != "memory" }

// noBackup returns why the engine has no file that can be copied, or nil.
func noBackup(c config.Config) error {
	switch c.Engine {
	case "bolt":
		return nil
	case "redis":
		return errors.New("this relay keeps mail in Redis: back up the Redis server instead")
	}
	return errors.New("this relay keeps mail in memory only, and a backup could not be restored")
}

// dataFile returns the path of the database, or "" for an engine without a file.
func dataFile(c config.Config) string {
	if c.Engine != "bolt" {
		return ""
	}
	return filepath.Join(c.DataFolder, "holdmail.db")
}

// watchMailboxes wakes fetches that wait for mail when somebody else has stored some, until ctx ends.
func (a *Appliance) watchMailboxes(ctx context.Context) {
	if a.stores.peers != nil {
		a.waiters.Watch(ctx, a.stores.peers)
	}
}
