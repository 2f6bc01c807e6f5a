package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// errReplaced ends all connections to a server that was the master.
var errReplaced = errors.New("the Sentinels have replaced this master")

// term is the time in which one server is the master.
type term struct {
	host string
	ctx  context.Context // ends with the term
	end  context.CancelCauseFunc
}

func newTerm(host string) *term {
	ctx, end := context.WithCancelCause(context.Background())
	return &term{host, ctx, end}
}

// masters follows all Sentinels, and knows which server is the master. It is safe for concurrent use.
type masters struct {
	store  *Store
	known  chan struct{} // closed once a Sentinel has named the master, or all have failed
	once   sync.Once
	events []chan struct{} // for each Sentinel; an element has it asked now

	mu       sync.Mutex    // guards the rest
	answers  []answer      // the last one of each Sentinel
	heard    chan struct{} // closed and replaced after each answer
	switches int           // that Sentinels have reported
	term     *term         // nil before the first report
	last     report        // of all Sentinels together; it stays while none answers
}

// answer is a report or the reason for its absence.
type answer struct {
	report
	err      error
	asked    time.Time // before the question for the report
	switched int       // the value of masters.switches when this Sentinel last changed its master
}

var errNotAsked = errors.New("it has not answered yet")

// followMasters starts to follow the Sentinels of the store until ctx ends. Without Sentinels there is one term.
func (s *Store) followMasters(ctx context.Context) *masters {
	m := &masters{store: s, known: make(chan struct{}), heard: make(chan struct{}), answers: slices.Repeat([]answer{{err: errNotAsked}}, len(s.address.sentinels))}
	if s.address.master == "" {
		m.term = newTerm(s.address.url.Host)
		close(m.known)
	}
	for i, sentinel := range s.address.sentinels {
		events := make(chan struct{}, 1)
		m.events = append(m.events, events)
		s.background.Go(func() { s.address.pollSentinel(ctx, sentinel, events, func(a answer) { m.hear(i, a) }) })
		s.background.Go(func() {
			denied := "the Sentinel " + sentinel.Host + " does not tell the relay of a failover, so it notices one up to a second later: allow +subscribe &+switch-master"
			for ; ctx.Err() == nil; pause(ctx, retryInterval, nil) {
				if err := s.address.hearSwitches(ctx, sentinel, events, func() { s.warnings.set(denied, nil) }); isDenied(err) {
					s.warnings.set(denied, err)
				}
			}
		})
	}
	return m
}

// hear takes the answer of a Sentinel.
func (m *masters) hear(i int, now answer) {
	sentinel := "the Sentinel " + m.store.address.sentinels[i].Host
	m.store.warnings.set(sentinel+" cannot be used: check that it runs, its password, and the name of the master in the URL", now.err)
	m.store.warnings.set(sentinel+" does not list the replicas, so the relay relies on the master: allow +sentinel|replicas", now.unlisted)
	m.mu.Lock()
	defer m.mu.Unlock()
	a := &m.answers[i]
	if a.err = now.err; a.err == nil {
		if a.master != "" && a.master != now.master {
			m.switches++
			a.switched = m.switches
		}
		a.report, a.asked = now.report, now.asked
	}
	m.decide()
	m.store.warnings.set(sentinelsMissing, m.checkNamed())
	close(m.heard)
	m.heard = make(chan struct{})
	if m.term != nil || !slices.ContainsFunc(m.answers, func(a answer) bool { return a.err == errNotAsked }) {
		m.once.Do(func() { close(m.known) })
	}
}

const sentinelsMissing = "the URL of Redis does not name all Sentinels, so a split of the network can lose mail: " +
	"name all of them. If one is gone for good, send SENTINEL RESET to the others"

// checkNamed returns an error if Sentinels that the relay does not ask could promote a replica that it has given up.
// With one replica, it gives up none. The caller holds m.mu.
func (m *masters) checkNamed() error {
	if r := m.last; m.store.opts.Replicas == 0 && r.listed > 1 && r.others >= len(m.answers) {
		return fmt.Errorf("it names %d of %d", len(m.answers), r.others+1)
	}
	return nil
}

// decide begins a term if the master has changed. The caller holds m.mu.
func (m *masters) decide() {
	m.last = combine(m.answers, m.last)
	if old, r := m.term, m.last; r.master != "" && (old == nil || old.host != r.master) {
		m.term = newTerm(r.master)
		if old != nil {
			old.end(errReplaced)
			m.store.log.Warn("the Sentinels have replaced the Redis master", "old", old.host, "new", r.master)
		}
	}
}

// combine returns the master of the Sentinel that knows the latest failover, because others may be cut off. Of its
// replicas it returns the most that a Sentinel reports, because each Sentinel may lead the next failover. A
// minority takes nothing back from the last result: it may be cut off together with this relay.
func combine(all []answer, last report) report {
	answers := slices.DeleteFunc(slices.Clone(all), func(a answer) bool { return a.err != nil })
	if len(answers) == 0 {
		return last
	}
	r := slices.MaxFunc(answers, func(a, b answer) int { return cmp.Or(cmp.Compare(a.epoch, b.epoch), a.switched-b.switched) }).report
	for _, a := range answers {
		if a.master == r.master && a.unlisted == nil {
			r.listed, r.healthy, r.unlisted = max(r.listed, a.listed), max(r.healthy, a.healthy), nil
			r.givenUp = common(r.givenUp, a.givenUp)
		}
	}
	switch minority := 2*len(answers) < len(all); {
	case minority && r.epoch < last.epoch:
		return last
	case minority && r.master == last.master:
		r.healthy, r.givenUp = max(r.healthy, last.healthy), common(r.givenUp, last.givenUp)
	}
	return r
}

// common returns the elements that are in both lists.
func common(a, b []string) (both []string) {
	for _, v := range a {
		if slices.Contains(b, v) {
			both = append(both, v)
		}
	}
	return both
}

// current returns the present term. While no Sentinel answers, that is the last one.
func (m *masters) current(ctx context.Context) (*term, error) {
	select {
	case <-m.known:
	case <-ctx.Done():
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.term != nil {
		return m.term, nil
	}
	failed := errNoMaster
	for i, a := range m.answers {
		failed = fmt.Errorf("%w; %s: %w", failed, m.store.address.sentinels[i].Host, a.err)
	}
	return nil, failed
}

// state returns the present term, which may be nil, and what the Sentinels have reported last.
func (m *masters) state() (*term, report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.term, m.last
}
