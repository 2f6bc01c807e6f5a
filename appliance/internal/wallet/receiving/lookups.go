package receiving

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

const (
	// maxMailDelay is how long other mail waits for lookups that bring no keys.
	maxMailDelay = time.Second
	// maxFailedLookupTime is how long failed lookups may take in total, so that strangers cannot make a read endless.
	maxFailedLookupTime = 20 * time.Second
	maxAtOnce           = 4    // lookups at the same time
	maxSenders          = 1000 // how many answers are kept in memory
)

// errRunning means that the lookup of a sender goes on.
var errRunning = errors.New("the lookup has not ended")

// finder is the part of directory that lookups call.
type finder interface {
	refusal(did.ID) error
	party(context.Context, did.ID) (did.Party, error)
}

// lookups looks up senders in the background, each once. It is safe for concurrent use.
type lookups struct {
	finder      finder
	maxFailures int // after this many temporary failures, the other lookups are postponed
	ctx         context.Context
	stop        func()
	working     sync.WaitGroup

	mu       sync.Mutex // guards all below
	answers  map[did.ID]*answer
	queue    []*answer
	workers  int
	wasted   time.Duration // the time that failed lookups have taken
	failures int
}

// answer is the result of one lookup. party and err are valid once done is closed.
type answer struct {
	id    did.ID
	asked time.Time
	done  chan struct{}
	party did.Party
	err   error
}

// newLookups returns lookups that end with ctx. The caller must call close.
func newLookups(ctx context.Context, f finder, maxFailures int) *lookups {
	ctx, stop := context.WithCancel(ctx)
	return &lookups{finder: f, maxFailures: maxFailures, ctx: ctx, stop: stop, answers: map[did.ID]*answer{}}
}

// close ends the lookups that run, and waits for them.
func (l *lookups) close() {
	l.stop()
	l.working.Wait()
}

// start returns the answer for a sender, and begins its lookup if there is none.
func (l *lookups) start(id did.ID) *answer {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a, ok := l.answers[id]; ok {
		return a
	}
	a := &answer{id: id, asked: time.Now(), done: make(chan struct{}), err: l.finder.refusal(id)}
	if a.err == nil && len(l.answers) >= maxSenders {
		a.err = errPostponed
	}
	if a.err != nil {
		close(a.done)
		return a
	}
	l.answers[id] = a
	l.queue = append(l.queue, a)
	if l.workers < maxAtOnce {
		l.workers++
		l.working.Go(l.work)
	}
	return a
}

// work makes the lookups in the queue, until that is empty.
func (l *lookups) work() {
	for a := l.next(); a != nil; a = l.next() {
		start := time.Now()
		a.party, a.err = l.finder.party(l.ctx, a.id)
		l.mu.Lock()
		if a.err != nil {
			l.wasted += time.Since(start)
		}
		if isTemporary(a.err) {
			l.failures++
		}
		l.mu.Unlock()
		close(a.done)
	}
}

// next takes a lookup from the queue. If it returns nil, the worker must end.
func (l *lookups) next() *answer {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.queue) > 0 {
		a := l.queue[0]
		l.queue = l.queue[1:]
		if l.wasted <= maxFailedLookupTime && l.failures < l.maxFailures && l.ctx.Err() == nil {
			return a
		}
		a.err = errPostponed
		close(a.done)
	}
	l.workers--
	return nil
}

// known returns the result for a sender without waiting, and begins no lookup.
func (l *lookups) known(id did.ID) (did.Party, error) {
	l.mu.Lock()
	a, ok := l.answers[id]
	l.mu.Unlock()
	if !ok {
		return did.Party{}, opening.ErrNotLookedUp
	}
	return a.result()
}

// await returns the result for a sender, however long its lookup takes.
func (l *lookups) await(id did.ID) (did.Party, error) {
	a := l.start(id)
	<-a.done
	return a.party, a.err
}

// wait reports whether the lookups that have begun end before ctx does.
func (l *lookups) wait(ctx context.Context) bool {
	l.mu.Lock()
	answers := maps.Clone(l.answers)
	l.mu.Unlock()
	for _, a := range answers {
		select {
		case <-a.done:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// wereSlow reports whether failed lookups have taken longer than mail waits for them.
func (l *lookups) wereSlow() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.wasted > maxMailDelay
}

// isEmpty reports whether all lookups have ended and are forgotten.
func (l *lookups) isEmpty() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.answers) == 0
}

// forget drops the results that are not needed, because nodes recover and senders change their keys.
func (l *lookups) forget(needed map[did.ID]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.answers, func(id did.ID, a *answer) bool { return a.isDone() && !needed[id] })
	if l.workers == 0 {
		l.wasted, l.failures = 0, 0
	}
}

func (a *answer) isDone() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// result returns errRunning until the lookup has ended.
func (a *answer) result() (did.Party, error) {
	if !a.isDone() {
		return did.Party{}, errRunning
	}
	return a.party, a.err
}

// asker gets the senders for one pass over some mail. It waits for a quick node, so that the mail keeps its order.
type asker struct {
	lookups *lookups
	left    time.Duration   // the remaining time for lookups that bring no keys
	late    map[did.ID]bool // senders for which it has returned errRunning
}

func (l *lookups) asker(patience time.Duration) *asker {
	return &asker{lookups: l, left: patience, late: map[did.ID]bool{}}
}

// party is a didcrypt.Lookup. Once it has returned errRunning for a sender it always does, so that no message overtakes an
// earlier one of that sender.
func (a *asker) party(id did.ID) (did.Party, error) {
	if a.late[id] {
		return did.Party{}, errRunning
	}
	answer, start := a.lookups.start(id), time.Now()
	select {
	case <-answer.done:
	case <-time.After(min(a.left, maxMailDelay-start.Sub(answer.asked))): // another pass may have waited already
	}
	party, err := answer.result()
	if err != nil {
		a.left -= time.Since(start)
	}
	if errors.Is(err, errRunning) {
		a.late[id] = true
	}
	return party, err
}

// webTimeout is how long the lookup of a did:web may take without Tor.
const webTimeout = 15 * time.Second

// temporary is the error of a lookup that may succeed later.
type temporary struct{ error }

// Unwrap returns the underlying error.
func (p temporary) Unwrap() error { return p.error }

// errPostponed means that a read could look up a sender, and leaves that to a later one.
var errPostponed error = temporary{opening.ErrNotLookedUp}

// isTemporary reports whether a message that has not opened because of err may open at another try.
func isTemporary(err error) bool {
	if _, ok := errors.AsType[temporary](err); ok {
		return true
	}
	_, onDisk := errors.AsType[*fs.PathError](err)
	return onDisk && !errors.Is(err, fs.ErrNotExist)
}

// directory looks up senders as the flags of a read allow. It is safe for concurrent use.
type directory struct {
	flags   FetchFlags
	network transport.Network
	relays  atomic.Pointer[[]string] // the owner's relays, which may change during --follow
}

func newDirectory(a account) *directory {
	d := &directory{flags: a.flags, network: a.Network}
	d.relays.Store(&a.relays)
	return d
}

// refusal returns nil if the flags allow the lookup of id.
func (d *directory) refusal(id did.ID) error {
	switch {
	case id.Method() == "peer": // party refuses it without a request
		return nil
	case d.flags.Offline:
		return errPostponed
	case id.Method() != "cid" && !d.flags.LookUp:
		// A Gatekeeper has each did:cid itself. For other methods it may ask a host that the sender has chosen.
		return opening.ErrNotLookedUp
	}
	return nil
}

// party returns the keys of a sender. Its error is temporary, unless the node or the host has said that there are no such
// keys, or the host is one that this machine does not call.
func (d *directory) party(ctx context.Context, id did.ID) (party did.Party, err error) {
	all := transport.Directory{Network: d.network, Gatekeeper: d.flags.Gatekeeper, Own: *d.relays.Load(), Private: d.flags.Private}
	if id.Method() == "web" {
		party, err = resolve.Parties{Web: pageAsOutage{all}, Timeout: all.RuleFor("https://host.invalid").Extend(webTimeout)}.Party(ctx, id)
	} else {
		party, err = all.Party(ctx, id)
	}
	isForbidden := errors.Is(err, resolve.ErrUnreachable) && !transport.MayWorkLater(err)
	if err == nil || isForbidden || errors.Is(err, resolve.ErrNotFound) {
		return party, err
	}
	return party, temporary{err}
}

// pageAsOutage is a resolve.Getter that takes a page, or a temporary redirect, for an outage. A proxy answers so while the
// host behind it is down.
type pageAsOutage struct{ resolve.Getter }

// Get implements resolve.Getter.
func (g pageAsOutage) Get(ctx context.Context, from safehttp.Endpoint, mediaTypes string, accept func(document []byte) error) error {
	err := g.Getter.Get(ctx, from, mediaTypes, func(document []byte) error {
		err := accept(document)
		if err != nil && !json.Valid(document) {
			return errors.New("its host answered with a page that is not a DID document")
		}
		return err
	})
	if f, ok := errors.AsType[*safehttp.Failure](err); ok {
		switch f.Status {
		case http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect:
			return errors.New("its host redirects for now, and redirects are not followed")
		}
	}
	return err
}
