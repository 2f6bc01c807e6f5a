package appliance

import (
	"log/slog"
	"math"
	"runtime/debug"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/api/hooks"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/ingress/connlimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// newMemory returns the memory that requests share: the setting, less what the engine copies for a
// commit. All requests through Tor may use half of the setting, or more if the largest upload needs it.
//
// Requests that wait for memory may use a quarter of the connections. Fetches that wait for mail use at
// most half and webhooks that wait for an answer an eighth, so that an eighth is left for requests that
// do not wait.
func newMemory(c config.Config, connections int) connlimit.Memory {
	budget := membudget.NewBudget(c.MemoryBudget - config.CommitBytes(c))
	budget.MaxWaiting = connections / 4
	return connlimit.Memory{
		Budget:    budget,
		PerSource: memoryPerSource(c),
		Onion:     max(c.MemoryBudget/2, config.UploadMemory(c)),
	}
}

// memoryPerSource returns how much memory the requests of one source may use: a quarter of the setting,
// or more if the largest upload needs it.
func memoryPerSource(c config.Config) int64 { return max(c.MemoryBudget/4, config.UploadMemory(c)) }

// heapLimit returns the heap size, in bytes, above which the garbage collector works harder: what
// requests, connections and tables need when all of them are full, and some garbage. Stored mail
// is never on the heap: the memory engine keeps it in a file that exists only in memory.
func heapLimit(c config.Config) int64 {
	const base, connection, entry = 16 << 20, 32 << 10, 512
	limit := base + c.MemoryBudget + dispatchMemory(c) + connection*int64(c.MaxConnections) + entry*int64(c.Caps.Challenges+c.MaxSources)
	return limit + c.Webhook.SealedBytes() + int64(len(c.Webhook.Setups))*hooks.UploadMemory
}

// limitHeap sets the memory limit of the Go runtime, unless GOMEMLIMIT has set it.
func limitHeap(c config.Config) {
	if debug.SetMemoryLimit(-1) == math.MaxInt64 {
		debug.SetMemoryLimit(heapLimit(c))
	}
}

// otherFiles is how many descriptors the relay needs besides its connections: for the database, the
// listeners, notifications and requests to the Gatekeeper.
const otherFiles = 96

// connections returns how many connections may be open: the setting, or fewer if the limit of open
// files is too low. The Go runtime has already raised that limit as far as allowed.
func connections(c config.Config, log *slog.Logger) int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return c.MaxConnections
	}
	allowed := connectionsWithin(limit.Cur, c.MaxConnections)
	if allowed < c.MaxConnections {
		log.Warn("the limit of open files allows fewer connections than HOLDMAIL_MAX_CONNECTIONS", "files", limit.Cur, "connections", allowed)
	}
	return allowed
}

// connectionsWithin returns how many of the wanted connections a limit of open files allows.
func connectionsWithin(files uint64, wanted int) int {
	if files >= uint64(wanted)+otherFiles {
		return wanted
	}
	return max(int(files)-otherFiles, int(files)/2, 1)
}

// maxWaiters returns how many fetches may wait for mail. They use at most half of the connections,
// because a connection with a waiting fetch cannot be closed for another.
func maxWaiters(c config.Config, connections int) int { return min(c.MaxWaiters, connections/2) }
