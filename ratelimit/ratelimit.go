// Package ratelimit limits what clients may use over time: each source by itself, and all
// of them together. Each budget is a token bucket: it may be spent at once, and refills
// evenly over its window. Limiters in several processes can share their budgets through a Counter.
//
// It knows sources only as address prefixes. Its callers decide what a request costs,
// which source it comes from, and how to answer when a budget is used up.
//
// This package is a part of the program holdmail. To set a relay's limits, begin with
// [github.com/holdmail/holdmail/appliance/config].
//
// The room ratelimit may import: no other room.
package ratelimit

import (
	"math"
	"net/netip"
	"sync"
	"time"
)

// Class is a kind of request with budgets of its own, in a unit of its own.
type Class string

// The classes of the DIDComm API.
const (
	Read    Class = "read"    // counts requests
	Deposit Class = "deposit" // counts bytes
)

// Budget is what may be spent at once, and again over every Window, in the unit of its
// class. All fields but Reserve must be above zero.
//
// A budget above 2^31 is counted in larger units: the smallest power of two that makes
// it fit. Costs are then rounded up to whole units, and the budget is rounded down.
type Budget struct {
	PerSource int64
	Global    int64
	Window    time.Duration

	// Reserve is the last part of Global. Only sources that have spent less than an equal
	// share of the rest within the Window may spend it, so a flood from a few networks cannot
	// shut out clients that make a few requests. Unknown sources may spend it only while no
	// known source makes requests.
	Reserve int64

	// OwnSources means that each Limiter knows other clients by the same Source. They share only Global then.
	OwnSources bool
}

// Source is the origin of a request. The zero Source is an unknown origin: only the
// global budget limits it.
type Source struct {
	// Key has the budget per source: an IPv4 address, or the part of an IPv6 address
	// that belongs to one customer.
	Key netip.Prefix
	// Network, if valid, is a larger prefix that may belong to one customer as well.
	// All Keys within it share four times the budget per source, or half of the global
	// budget, whichever is less.
	Network netip.Prefix
}

// networkTimes is how many budgets per source the Keys of one Network share at most.
const networkTimes = 4

// perNetwork returns the budget that the Keys of one Network share. It is never as large as the
// global budget, unless the budget per source is.
func (b Budget) perNetwork() int64 {
	network := min(b.PerSource, math.MaxInt64/networkTimes) * networkTimes
	return max(b.PerSource, min(network, b.Global/2))
}

// Options configure a Limiter.
type Options struct {
	// Budgets are the budgets of each class. Requests of any other class are free.
	Budgets map[Class]Budget
	// MaxSources is how many Keys, and how many Networks, the Limiter remembers for
	// each class. It must be above zero. When it is reached, only the global budget
	// limits a new source, until the budget of a remembered one is full again.
	MaxSources int
	// Counter, if not nil, makes all Limiters that have it spend from the same budgets.
	Counter Counter
	// Now returns the current time; the default is time.Now. Its monotonic time must
	// never go back. Its wall-clock time may.
	Now func() time.Time
}

// Limiter keeps the budgets of all classes. It is safe for concurrent use.
type Limiter struct {
	now     func() time.Time
	counter *turns // nil without a Counter

	mu      sync.Mutex // guards all buckets: a charge checks several, then spends from all of them
	classes map[Class]*buckets
}

// buckets are the budgets of one class.
type buckets struct {
	global, keys, networks *bucketTable
	fairness               *fairness
}

// everyone is the prefix of the only bucket of a global budget.
var everyone = netip.PrefixFrom(netip.IPv6Unspecified(), 0)

// New returns a Limiter with full budgets.
func New(o Options) *Limiter {
	l := &Limiter{now: o.Now, classes: map[Class]*buckets{}}
	l.counter = newTurns(o.Counter, &l.mu)
	if l.now == nil {
		l.now = time.Now
	}
	for class, b := range o.Budgets {
		global := newBucketTable(1, b.Global, b.Window, o.shared(class, "all"))
		l.classes[class] = &buckets{
			global:   global,
			keys:     newBucketTable(o.MaxSources, b.PerSource, b.Window, o.sharedBySource(class, "source")),
			networks: newBucketTable(o.MaxSources, b.perNetwork(), b.Window, o.sharedBySource(class, "network")),
			fairness: newFairness(b, global, o.MaxSources),
		}
	}
	return l
}

// shared returns the name that the Counter has for one of the budgets of a class, or "" without a Counter.
func (o Options) shared(class Class, budget string) string {
	if o.Counter == nil {
		return ""
	}
	return string(class) + ":" + budget
}

// sharedBySource is like shared, for a budget that each source has.
func (o Options) sharedBySource(class Class, budget string) string {
	if o.Budgets[class].OwnSources {
		return ""
	}
	return o.shared(class, budget)
}

// Take charges cost, in the unit of the class, to every budget that limits the source.
// If one of them has too little left, Take leaves all of them unchanged and returns a
// *Refusal. A cost above a whole budget needs a full budget and spends all of it. Take
// needs constant time, whatever the number of sources.
func (l *Limiter) Take(c Class, from Source, cost int64) (*Receipt, error) {
	r := l.Receipt(c, from)
	if err := r.More(cost); err != nil {
		return nil, err
	}
	return r, nil
}

// Receipt returns a receipt for a source that has charged nothing yet.
func (l *Limiter) Receipt(c Class, from Source) *Receipt {
	r := &Receipt{limiter: l, from: from}
	b, limited := l.classes[c]
	if !limited {
		return r
	}
	r.fairness = b.fairness
	r.debits[0] = debit{table: b.global, prefix: everyone}
	if from.Key.IsValid() {
		r.debits[1] = debit{table: b.keys, prefix: from.Key}
	}
	if from.Network.IsValid() {
		r.debits[2] = debit{table: b.networks, prefix: from.Network}
	}
	return r
}
