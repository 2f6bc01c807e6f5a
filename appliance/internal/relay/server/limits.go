package server

import (
	"log/slog"
	"maps"
	"math"
	"runtime/debug"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/admission"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/hooks"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage/redis"
)

// newAdmission returns the budgets of all calls. Relays that are peers share them. It returns nil, which
// charges nothing, if they are off.
func newAdmission(c config.Config, peers *redis.Peers) *admission.Admission {
	if !c.RateLimit {
		return nil
	}
	o := admissionOptions(c)
	if peers != nil {
		o.Counter = peers
	}
	return admission.New(o)
}

// admissionOptions returns the budget of every class of calls. A quarter of each is reserved for clients that spend
// little. Each home computer has budgets of its own. Several relays have the same numbers for different Tor circuits.
func admissionOptions(c config.Config) admission.Options {
	budgets := map[ratelimit.Class]ratelimit.Budget{
		ratelimit.Read:                       {PerSource: c.ReadPerSource, Global: c.ReadGlobal, Reserve: c.ReadGlobal / 4, Window: c.RateWindow},
		ratelimit.Deposit:                    {PerSource: c.DepositPerSource, Global: c.DepositGlobal, Reserve: c.DepositGlobal / 4, Window: c.RateWindow},
		admission.ByOnion(ratelimit.Read):    {PerSource: c.ReadPerSource, Global: c.Onion.ReadGlobal, Reserve: c.Onion.ReadGlobal / 4, Window: c.RateWindow, OwnSources: true},
		admission.ByOnion(ratelimit.Deposit): {PerSource: c.DepositPerSource, Global: c.Onion.DepositGlobal, Reserve: c.Onion.DepositGlobal / 4, Window: c.RateWindow, OwnSources: true},
	}
	if c.NodeURL != "" {
		maps.Copy(budgets, nodeBudgets(budgets))
	}
	home := admission.HomeCallsPerDelivery * c.Webhook.Rate
	for _, setup := range c.Webhook.Setups {
		budgets[admission.DeliveryClass(setup.KeyID())] = ratelimit.Budget{PerSource: c.Webhook.RatePerHook, Global: c.Webhook.Rate, Reserve: c.Webhook.Rate / 4, Window: time.Minute}
		budgets[admission.HomeClass(setup.KeyID())] = ratelimit.Budget{PerSource: home, Global: home, Window: time.Minute}
	}
	if c.OpenPayload.On {
		maps.Copy(budgets, openPayloadBudgets(c))
	}
	return admission.Options{
		Budgets:           budgets,
		MaxSources:        c.MaxSources,
		UploadLimit:       c.UploadLimit,
		CircuitsPerWindow: c.Onion.CircuitsPerWindow,
		Window:            c.RateWindow,
	}
}

// nodeClass begins the names of the classes that calls to an Archon node are charged to.
const nodeClass ratelimit.Class = "node "

// nodeCallsPerRead is how many calls to the node a client may make for each read. A wallet looks up two DIDs
// for each message, so the default of 300 reads lets it read 1,000 messages at once and make other calls too.
const nodeCallsPerRead = 10

// nodeBudgets returns the budgets for calls to an Archon node, which follow those for mail.
func nodeBudgets(mail map[ratelimit.Class]ratelimit.Budget) map[ratelimit.Class]ratelimit.Budget {
	times := func(n int64, b ratelimit.Budget) ratelimit.Budget {
		b.PerSource, b.Global, b.Reserve = n*b.PerSource, n*b.Global, n*b.Reserve
		return b
	}
	all := map[ratelimit.Class]ratelimit.Budget{}
	for class, n := range map[ratelimit.Class]int64{ratelimit.Read: nodeCallsPerRead, ratelimit.Deposit: 1} {
		all[nodeClass+class] = times(n, mail[class])
		all[admission.ByOnion(nodeClass+class)] = times(n, mail[admission.ByOnion(class)])
	}
	return all
}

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
	const base, connection, entry = 15 << 20, 32 << 10, 512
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
