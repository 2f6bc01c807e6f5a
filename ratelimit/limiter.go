package ratelimit

import (
	"net/netip"
	"sync"
	"time"
)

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
