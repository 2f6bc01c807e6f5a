package dispatch

import (
	"errors"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/storage"
)

// failure is what an error means for the next tries.
type failure struct {
	reason       string
	final        bool // another try would have the same result
	unconfirmed  bool // it is final, although the target may have the envelope
	working      bool // the target has read the envelope, and would take others
	allMailboxes bool // it may concern the envelopes of all mailboxes
	silent       bool // the target was reached, and has not answered
	backoff      backoff
	retryAfter   time.Duration

	envelope string    // the id of the envelope that was tried
	received time.Time // when that envelope arrived
	probe    bool      // probeWithNewer has tried it, after an older one had failed
	hung     bool      // the try has kept a slot for long
}

// failureOf judges the error of a try.
func failureOf(err error) failure {
	f, ok := errors.AsType[*safehttp.Failure](err)
	switch {
	case errors.Is(err, deliver.ErrSlow):
		return failure{reason: err.Error(), backoff: rejectedBackoff, silent: true}
	case errors.Is(err, deliver.ErrUnconfirmed), errors.Is(err, errSentBack), errors.Is(err, errMayReturn):
		return failure{reason: err.Error(), final: true, unconfirmed: true}
	case errors.Is(err, ErrNoRoute):
		return failure{reason: err.Error(), final: true}
	case errors.Is(err, storage.ErrFull):
		return failure{reason: reasonNoRoom, backoff: unreachableBackoff}
	case !ok: // the cause is in this relay: it has no slot, or its disk is full
		return failure{reason: err.Error(), backoff: unreachableBackoff}
	case f.Status == http.StatusInternalServerError: // it may be about this envelope, so Retry-After must not stop others
		return failure{reason: f.Message, backoff: rejectedBackoff}
	case f.Status == http.StatusRequestEntityTooLarge && f.Limit.Name == posting.Space:
		return failure{reason: reasonNoRoomForPart, final: true, working: true}
	case f.Status != 0:
		return failure{reason: f.Message, final: verdict.Of(f.Status, f.ByRelay, f.RetryAfter).Ends(), backoff: rejectedBackoff, retryAfter: f.RetryAfter}
	case f.Party == safehttp.Relay:
		return failure{reason: f.Message, backoff: rejectedBackoff, silent: true} // the cause may be the size of this envelope
	}
	return failure{reason: f.Message, allMailboxes: true, backoff: unreachableBackoff}
}

// lookupFailure returns the error of a try that did not find the service. The owner of the mailbox reads
// its message, so that has no address.
func lookupFailure(err error) error {
	message := err.Error()
	if f, ok := errors.AsType[*safehttp.Failure](err); ok {
		message = f.Message
	} else if errors.Is(err, resolve.ErrUnreachable) {
		message = "the service cannot be looked up now"
	}
	return &safehttp.Failure{Party: safehttp.Name, Message: message, Cause: err}
}

const (
	firstRetry = 10 * time.Second

	// maxDelays is how many delays are remembered, in less than 1.5 MiB. A target whose delay is
	// forgotten is tried too early.
	maxDelays = 2048
)

// backoff says how the time between two tries grows: it begins at first, and is multiplied by factor up to max.
type backoff struct {
	first  time.Duration
	factor float64
	max    time.Duration
}

var (
	// unreachableBackoff is for targets that were not reached, which costs little.
	unreachableBackoff = backoff{first: firstRetry, factor: 2, max: 30 * time.Minute}
	// rejectedBackoff is for targets that may have received the whole envelope. With shorter times, an owner could make
	// this relay flood a web server. Only the first envelope of a queue is tried again, and one more.
	rejectedBackoff = backoff{first: 30 * time.Second, factor: 3, max: 6 * time.Hour}
	// otherMailboxesBackoff is for the envelopes of other mailboxes after an unreachable target. The time is short,
	// because an owner may be able to cause failures that do not concern the others.
	otherMailboxesBackoff = backoff{first: firstRetry, factor: 2, max: 5 * time.Minute}
)

// delays remembers when targets can be tried again. It is safe for concurrent use.
type delays struct {
	unit time.Duration // it is firstRetry, except in tests, which shorten all times by it

	mu    sync.Mutex // guards byKey
	byKey *simplelru.LRU[queueKey, delay]
}

// delay says until when envelopes must wait for a target, and why.
type delay struct {
	accepted bool // the target took the last envelope
	hung     bool // the last try kept a slot for long
	tried    triedSet

	// size is the size of the last envelope that failed, in bytes. Envelopes of less than half that size need not wait: a
	// sender could otherwise hold up all mail with one envelope that is too large for the connection. It is
	// zero if the failure does not depend on the envelope.
	size   int64
	tries  int       // number of failures since the last success
	since  time.Time // when the first envelope began to wait, or earlier if it had waited before a restart
	until  time.Time
	reason string // why the last try failed

	failingFor  time.Duration // the last failure came so long after since
	retryAfter  time.Duration // the target has asked for this pause after the last failure
	untriedWait time.Duration // an envelope that was not tried waits only so long after the last failure
}

// lastFailure returns the time of the last failure, or zero.
func (d delay) lastFailure() time.Time {
	if d.tries == 0 {
		return time.Time{}
	}
	return d.since.Add(d.failingFor)
}

// appliesTo reports whether envelopes of a size must wait.
func (d delay) appliesTo(size int64) bool { return size >= d.size/2 }

// forSize returns the delay of envelopes of a size. It is zero unless they must wait.
func (d delay) forSize(size int64) delay {
	if !d.appliesTo(size) {
		return delay{}
	}
	return d
}

// triedSet counts the different envelopes that have failed, and remembers the last few.
type triedSet struct {
	count int32
	last  [8]uint16 // shortID makes them
}

// shortID returns a hash of an id. A collision only makes one of the envelopes wait longer.
func shortID(id string) uint16 { return uint16(crc32.ChecksumIEEE([]byte(id))) }

func (t triedSet) has(id string) bool {
	return slices.Contains(t.last[:min(int(t.count), len(t.last))], shortID(id))
}

// overflowed reports whether the set has forgotten some. So many failures are probably the fault of the target.
func (t triedSet) overflowed() bool { return int(t.count) > len(t.last) }

func (t *triedSet) add(id string) {
	if !t.has(id) {
		t.last[int(t.count)%len(t.last)] = shortID(id)
		t.count++
	}
}

// staleAfter is how long after its end a delay is forgotten. Envelopes that wait are tried sooner, so the
// next failure has nothing to do with the last one.
const staleAfter = 10 * time.Minute

func newDelays(unit time.Duration) *delays {
	byKey, err := simplelru.NewLRU[queueKey, delay](maxDelays, nil)
	if err != nil {
		panic(err) // maxDelays is below one
	}
	return &delays{unit: unit, byKey: byKey}
}

// get returns the delay of envelopes of a size for a key. It is zero unless they wait.
func (d *delays) get(key queueKey, size int64) delay {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.getLocked(key, size, time.Now())
}

// getLocked does what get does. The caller holds d.mu.
func (d *delays) getLocked(key queueKey, size int64, now time.Time) delay {
	if found, ok := d.byKey.Get(key); ok && found.appliesTo(size) && now.Sub(found.until) < staleAfter {
		return found
	}
	return delay{}
}

// clear removes the delay for a key, because its target has accepted an envelope of this size. Larger ones that
// have failed still wait.
func (d *delays) clear(key queueKey, size int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	larger, _ := d.byKey.Get(key)
	if larger.appliesTo(size) {
		larger = delay{}
	}
	larger.accepted = true
	d.byKey.Add(key, larger)
}

// health returns how the target of a key has done before.
func (d *delays) health(key queueKey) health {
	d.mu.Lock()
	defer d.mu.Unlock()
	if found, _ := d.byKey.Get(key); found.accepted {
		return reliable
	}
	if d.getLocked(key, math.MaxInt64, time.Now()).tries > 0 {
		return failing
	}
	return unknown
}

// inherit makes envelopes wait for a target that failed with the envelopes of another mailbox.
func (d *delays) inherit(key queueKey, other delay) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if d.getLocked(key, 0, now).since.IsZero() {
		d.byKey.Add(key, delay{since: now, until: other.until, reason: other.reason})
	}
}

// extend makes the delay for a key longer after a failure. before is how long its envelopes had waited
// before the last restart. size is as in delay.
func (d *delays) extend(key queueKey, b backoff, f failure, size int64, before time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	known := d.getLocked(key, size, now)
	// Envelopes of many sizes count together, or a web server that accepts none would get many.
	if larger := d.getLocked(key, math.MaxInt64, now); !larger.accepted {
		known = larger
		if f.probe { // the envelope before it still waits
			size = min(size, larger.size)
		}
	}
	// If the delay had ended before the envelope came, the target may have worked meanwhile.
	anew := !f.probe && !known.tried.has(f.envelope) && known.appliesTo(size) && f.received.After(known.until)
	if since := now.Add(-before); known.since.IsZero() || anew || since.Before(known.since) {
		known.since = since
	}
	known.tried.add(f.envelope)
	if !f.probe || known.tries == 0 {
		known.tries++
	}
	known.failingFor, known.retryAfter, known.hung = now.Sub(known.since), f.retryAfter, f.hung
	known.until = now.Add(max(b.after(known.tries-1, d.unit), f.retryAfter))
	known.untriedWait = b.after(int(known.tried.count)-2, d.unit)
	known.reason = strings.Clone(f.reason[:min(len(f.reason), maxReasonBytes)]) // the clone lets the rest of the text be freed
	known.accepted, known.size = false, size
	d.byKey.Add(key, known)
}

// shortenForUntried shortens the delay for a key, because an envelope waits that was not tried. For that one, only the failures of
// different envelopes count: one that fails again and again says little about the target. Tries that hang
// are costly, so their delay is shortened only for an envelope that has just arrived, and only until a second one has failed.
func (d *delays) shortenForUntried(key queueKey, arrived bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	known, _ := d.byKey.Peek(key)
	if known.hung && (!arrived || known.tried.count > 1) {
		return
	}
	if known.tries > 0 && known.retryAfter == 0 && known.until.Sub(known.lastFailure()) > known.untriedWait {
		known.until = known.lastFailure().Add(known.untriedWait)
		d.byKey.Add(key, known)
	}
}

// after returns the time to wait after the given number of tries, varied by a fifth, so that relays that failed
// together do not return together.
func (b backoff) after(tries int, unit time.Duration) time.Duration {
	wait := float64(b.first)
	for range tries {
		wait = min(wait*b.factor, float64(b.max))
	}
	return scaled(time.Duration(wait*(0.8+0.4*rand.Float64())), unit)
}

// scaled returns d in the proportion of unit to firstRetry.
func scaled(d, unit time.Duration) time.Duration {
	return time.Duration(float64(d) * (float64(unit) / float64(firstRetry)))
}
