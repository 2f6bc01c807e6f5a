// Package traffic counts deposits, refusals and the bytes written to disk, for the figures of package status.
//
// It does not know what a request contains, or what reads the counts.
package traffic

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/status"
)

// week is the number of hours for which a Counter keeps counts.
const week = 7 * 24

// Counter counts deposits and refusals in each hour of the last week. It is safe for concurrent use.
// A nil *Counter counts nothing.
type Counter struct {
	path  string // the file that keeps the counts while the relay does not run; "" for none
	start time.Time
	since time.Time // when counting began; zero if that was at start
	gaps  []status.Gap

	inFile int64 // how many events of this run are saved; -1 before the first write

	mu    sync.Mutex // guards the fields below
	hours [week]hourly
	total hourly // the counts since start
}

// hourly has the events of an hour, which is a number of hours since 1970. Its place in Counter.hours is
// that number modulo week, so the next week replaces it.
type hourly struct{ hour, deposits, refusals int64 }

// Deposited counts an envelope or a webhook that the relay has accepted.
func (t *Counter) Deposited() {
	t.count(func(h *hourly) { h.deposits++ })
}

// Refused counts a request that the relay has refused.
func (t *Counter) Refused() {
	t.count(func(h *hourly) { h.refusals++ })
}

func (t *Counter) count(add func(*hourly)) {
	if t == nil {
		return
	}
	now := hourOf(time.Now())
	t.mu.Lock()
	defer t.mu.Unlock()
	h := &t.hours[place(now)]
	if h.hour != now {
		*h = hourly{hour: now}
	}
	add(h)
	add(&t.total)
}

// History returns the counts of the last week, or of the time since counting began.
func (t *Counter) History() status.History {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	began := t.since
	if began.IsZero() {
		began = now.Add(-time.Since(t.start)) // now may be from a clock that was set since start
	}
	last := hourOf(now)
	first := min(max(hourOf(began), last-week+1), last)
	found := status.History{
		Since:         time.Unix(first*3600, 0).UTC(),
		Deposits:      []int64{},
		Refusals:      []int64{},
		TotalDeposits: t.total.deposits,
		TotalRefusals: t.total.refusals,
	}
	found.Began = times.Later(began, found.Since).UTC()
	if began.After(now) { // the clock has been set back
		found.Began = found.Since
	}
	for _, g := range t.gaps {
		if g.To.After(found.Since) {
			found.Gaps = append(found.Gaps, g)
		}
	}
	for hour := first; hour <= last; hour++ {
		h := t.hours[place(hour)]
		if h.hour != hour {
			h = hourly{}
		}
		found.Deposits = append(found.Deposits, h.deposits)
		found.Refusals = append(found.Refusals, h.refusals)
	}
	return found
}

// hourOf returns the number of hours since 1970.
func hourOf(t time.Time) int64 { return t.Unix() / 3600 }

// place returns where an hour is in Counter.hours. A file may contain an hour before 1970.
func place(hour int64) int64 { return ((hour % week) + week) % week }

// maxReasons is how many reasons are counted separately. The relay has about a hundred, and a relay in
// trouble sees a few of them.
const maxReasons = 64

// Refusals counts the refused requests of the last hour by their reason. Its memory is bounded. It is
// safe for concurrent use. A nil *Refusals counts nothing.
type Refusals struct {
	start time.Time // when minute 0 began; it has a monotonic time, so that setting the clock changes nothing

	mu      sync.Mutex // guards reasons
	reasons map[reason]*hour
}

// reason identifies the requests that are counted together.
type reason struct {
	status int
	text   string
	hiding status.Hiding
}

// others is the reason under which requests are counted once there are maxReasons.
var others = reason{text: "other reasons"}

// NewRefusals returns a counter that has counted nothing.
func NewRefusals() *Refusals { return &Refusals{start: time.Now(), reasons: map[reason]*hour{}} }

// Count counts a request that was refused with this HTTP status and this text for the client.
func (r *Refusals) Count(code int, text string, hiding status.Hiding) {
	if r == nil {
		return
	}
	now := r.minute()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.of(reason{code, text, hiding}, now).add(now)
}

// minute returns the number of whole minutes since the start.
func (r *Refusals) minute() int64 { return int64(time.Since(r.start) / time.Minute) }

// of returns the counter for a reason. If there are too many reasons, it forgets those that have not
// occurred within the last hour.
func (r *Refusals) of(why reason, now int64) *hour {
	if h, ok := r.reasons[why]; ok {
		return h
	}
	if len(r.reasons) >= maxReasons {
		for old, h := range r.reasons {
			if now-h.last >= int64(len(h.counts)) {
				delete(r.reasons, old)
			}
		}
	}
	if len(r.reasons) >= maxReasons && why != others {
		return r.of(others, now)
	}
	h := &hour{last: now}
	r.reasons[why] = h
	return h
}

// LastHour returns the refusals of the last hour, the most frequent first.
func (r *Refusals) LastHour() []status.Refusal {
	now := r.minute()
	r.mu.Lock()
	defer r.mu.Unlock()
	all := []status.Refusal{}
	for why, h := range r.reasons {
		if n := h.sum(now); n > 0 {
			all = append(all, status.Refusal{Status: why.status, Reason: why.text, Hiding: why.hiding, Count: n})
		}
	}
	slices.SortFunc(all, func(a, b status.Refusal) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Status, b.Status), cmp.Compare(a.Reason, b.Reason))
	})
	return all
}

// hour counts events in each of the last 60 minutes.
type hour struct {
	last   int64     // newest minute in counts
	counts [60]int64 // the index is the minute modulo 60
}

func (h *hour) add(now int64) {
	h.forget(now)
	h.counts[now%60]++
}

func (h *hour) sum(now int64) (n int64) {
	h.forget(now)
	for _, count := range h.counts {
		n += count
	}
	return n
}

// forget clears the minutes that have left the hour. Two callers may have read the time in another
// order than they got the lock, so now may be a minute older than the last call's.
func (h *hour) forget(now int64) {
	for m := max(h.last+1, now-59); m <= now; m++ {
		h.counts[m%60] = 0
	}
	h.last = max(h.last, now)
}
