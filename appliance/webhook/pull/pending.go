package pull

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// pending is a delivery in memory. It stays there while it waits for a target or for its commit.
type pending struct {
	entry     journal.Entry
	position  int              // counts the deliveries in the order in which they came
	request   *webhook.Request // nil if it must be read from the journal
	keptBytes int64            // what request adds to Pull.keptBytes
	path      string           // the path of the request below the hook
	orderPath string           // deliveries of one hook keep their order if this is equal
	live      bool             // its sender waits for a response
	answerBy  time.Time        // when the relay stops waiting for that response
	changed   bool             // it has changed since it was saved
	at        map[string]*progress
	filtered  filterResult
	push      *push         // nil until Pull.pushOf has read it
	urgent    bool          // its sender was waiting when it came, as Pull.isUrgent decides
	excluded  bool          // Pull.Only leaves it out, so it stays as it is
	fetched   bool          // this run has fetched it
	waited    time.Duration // its time at the relay, if this run has fetched it and the relay says so
}

// compareArrival orders deliveries as they came from the relay. A replay leaves a delivery in its place.
func compareArrival(a, b *pending) int {
	// An unsaved delivery has the number 0, which wraps around here and sorts last.
	if c := cmp.Compare(a.entry.Number-1, b.entry.Number-1); c != 0 || a.entry.Number != 0 {
		return c
	}
	return a.position - b.position
}

// maxOrderPathBytes is how much of a path is compared for ordering. It is less than the journal stores.
const maxOrderPathBytes = 256

// orderPathOf returns a delivery's normalized path, without the query.
func orderPathOf(e journal.Entry) string {
	path, _, _ := strings.Cut(e.Path[:min(len(e.Path), maxOrderPathBytes)], "?")
	if clean, err := cleanPath(cmp.Or(path, "/")); err == nil {
		return clean
	}
	return path
}

// visit returns the HTTP method if d may come from a browser (see journal.Entry.IsVisit), and otherwise "". In an ordered
// hook, a visit blocks or supersedes only visits with the same method, since those may be a sender's real events.
func (d *pending) visit() string {
	if d.entry.IsVisit() {
		return d.entry.Method
	}
	return ""
}

// progress is the unsaved state of a delivery at one target.
type progress struct {
	queued  bool          // it is in a queue, or with the handler
	running bool          // the handler has it
	paused  bool          // it waits for its next try in a queue with a strict order
	failed  time.Duration // eventLoop.awake at the last failed try in this run, or 0
	hurry   func()        // ends the backoff early, but respects Retry-After; nil if there is none left to end, and with Once
}

// isRunning reports whether a handler has the delivery.
func (d *pending) isRunning() bool {
	for _, at := range d.at {
		if at.running {
			return true
		}
	}
	return false
}

// progress returns the state at a target.
func (d *pending) progress(to string) *progress {
	if d.at == nil {
		d.at = map[string]*progress{}
	}
	if d.at[to] == nil {
		d.at[to] = &progress{}
	}
	return d.at[to]
}

// target returns the entry of a target for which the delivery waits, or nil.
func (d *pending) target(to string) *journal.Target { return d.targetIn(journal.Waiting, to) }

// targetIn returns the entry of a target if it is in the given state, and otherwise nil.
func (d *pending) targetIn(state journal.State, to string) *journal.Target {
	i := slices.IndexFunc(d.entry.Targets, func(t journal.Target) bool { return t.To == to && t.State == state })
	if i < 0 {
		return nil
	}
	return &d.entry.Targets[i]
}

// answers reports whether a target's response goes to the sender: only the first target's response does.
func (d *pending) answers(to string) bool { return d.live && d.entry.Targets[0].To == to }

// load adds the journal's waiting deliveries to p.pending.
func (p *Pull) load() error {
	only := slices.Sorted(slices.Values(p.Only))
	for e, err := range p.Journal.Waiting() {
		if err != nil {
			return err
		}
		_, isNamed := slices.BinarySearch(only, e.Number)
		p.addPending(&pending{entry: e, excluded: p.Only != nil && !isNamed})
	}
	return nil
}

// includeEarlier includes the excluded deliveries that the order "strict" puts before an included one, and returns them.
func (p *Pull) includeEarlier() (included []*pending) {
	if p.Only == nil {
		return nil
	}
	type line struct{ hookHash, path string }
	last := map[line]uint64{}
	for _, d := range p.pending {
		if l := (line{d.entry.HookHash, d.orderPath}); !d.excluded && p.waitsInStrictOrder(d) {
			last[l] = max(last[l], d.entry.Number)
		}
	}
	for _, d := range p.pending {
		if d.excluded && d.entry.Number < last[line{d.entry.HookHash, d.orderPath}] && p.waitsInStrictOrder(d) {
			d.excluded = false
			included = append(included, d)
		}
	}
	return included
}

// waitsInStrictOrder reports whether a delivery waits for a target of its hook, and that hook has the order "strict".
func (p *Pull) waitsInStrictOrder(d *pending) bool {
	hook := p.hooks.served[d.entry.HookHash]
	return hook.Order == strict && slices.ContainsFunc(d.entry.Targets, func(t journal.Target) bool {
		return t.State == journal.Waiting && (!t.Extra || slices.Contains(hook.targets(), t.To))
	})
}

// maxWaiting is how many deliveries can wait here. Each takes about a kilobyte of memory.
const maxWaiting = 20_000

// hookUsage is the number and size of a hook's pending deliveries.
type hookUsage struct {
	deliveries int
	bytes      int64 // their size in the log
}

// addPending adds a delivery to p.pending, and to its hook's usage.
func (p *Pull) addPending(d *pending) {
	if d.entry.LogBytes == 0 {
		d.entry.LogBytes = int64(len(d.entry.Sealed))
	}
	p.arrivals++
	d.position, d.orderPath = p.arrivals, orderPathOf(d.entry)
	p.pending[d.entry.ID] = d
	if d.entry.Number == 0 {
		p.unsavedNew[d] = true
	}
	p.changeUsage(d, 1)
}

// removePending removes a delivery that is settled.
func (p *Pull) removePending(d *pending) {
	if p.pending[d.entry.ID] == d {
		delete(p.pending, d.entry.ID)
		p.changeUsage(d, -1)
		p.freeRequest(d)
	}
}

// maxKeptBytes limits the decrypted requests that stay in memory although the journal has them.
const maxKeptBytes = 4 << 20

// keepRequest keeps the request of a delivery that was saved, if there is room, so that its first try need not decrypt
// it again.
func (p *Pull) keepRequest(d *pending) {
	if d.request == nil || d.keptBytes > 0 {
		return
	}
	d.keptBytes = d.entry.LogBytes + int64(cap(d.request.Headers))*headerBytes
	p.keptBytes += d.keptBytes
	if p.keptBytes > maxKeptBytes {
		p.freeRequest(d)
	}
}

// freeRequest frees the decrypted request of a delivery. The next try decrypts it again, and checks its path again.
func (p *Pull) freeRequest(d *pending) {
	p.keptBytes -= d.keptBytes
	d.request, d.keptBytes = nil, 0
}

func (p *Pull) changeUsage(d *pending, sign int) {
	r := p.usage[d.entry.HookHash]
	r.deliveries, r.bytes = r.deliveries+sign, r.bytes+int64(sign)*d.entry.LogBytes
	p.usage[d.entry.HookHash] = r
	if r.deliveries == 0 {
		delete(p.usage, d.entry.HookHash)
	}
}

// fits returns an error if a delivery of a hook does not fit. One hook gets at most half
// of the room, so that its flood does not stop the others.
func (p *Pull) fits(hookHash string, size int64) error {
	if err := p.Journal.FitsShare(hookHash); err != nil {
		return err
	}
	deliveries, bytes := 1, size
	for d := range p.unsavedNew {
		deliveries, bytes = deliveries+1, bytes+int64(len(d.entry.Sealed))
	}
	r := p.usage[hookHash]
	if len(p.pending) >= maxWaiting || r.deliveries >= maxWaiting/2 || r.deliveries > 0 && r.bytes+size > p.Journal.Usage().LogMax/2 {
		return journal.ErrLogFull
	}
	return p.Journal.Fits(deliveries, bytes)
}

// hold records that a delivery of an ordered hook was left at the relay for lack of room. The hook's later deliveries stay
// there too, until registering the hooks ends all leases, and the relay starts again with the oldest.
type hold struct {
	id       string
	size     int64
	received time.Time
	since    time.Time
	cause    error
}

// maxHold is how long a hold lasts at most. Its delivery may have expired at the relay.
const maxHold = time.Minute

// leaveAtRelay leaves a delivery at the relay for lack of room. With inOrder, the later ones of its hook stay there too.
func (p *Pull) leaveAtRelay(s *sealed, inOrder bool, cause error) arrival {
	if _, held := p.holds[s.Hook]; !held && inOrder {
		p.holds[s.Hook] = hold{s.ID, int64(len(s.Sealed)), s.received(), time.Now(), cause}
	}
	p.polls.problem = cause.Error()
	if p.Once {
		p.errOnce = cause
	}
	return left
}

// checkHold returns an error if a delivery would overtake one that was left at the relay.
func (p *Pull) checkHold(s *sealed) error {
	h, held := p.holds[s.Hook]
	if held && h.id == s.ID && !p.polls.connected { // the relay is too full for a registration
		delete(p.holds, s.Hook)
		return nil
	}
	return h.cause
}

// isHoldOver reports whether the deliveries of a hook should be fetched again from the oldest.
func (p *Pull) isHoldOver() bool {
	for hash, h := range p.holds {
		if time.Since(h.since) >= maxHold || p.usage[hash].deliveries == 0 && p.fits(hash, h.size) == nil && p.fitsAhead(h.received) == nil {
			return true
		}
	}
	return false
}
