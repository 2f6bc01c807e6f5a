package plan

import (
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const day = 24 * time.Hour

// disk is a History in memory. The number of a delivery is its index plus one, and so is its id.
type disk struct{ entries []journal.Entry }

func clone(e journal.Entry) journal.Entry { return (&pending{entry: e}).copy() }

func (d *disk) list(backwards bool, keep func(*journal.Entry) bool) iter.Seq2[journal.Entry, error] {
	return func(yield func(journal.Entry, error) bool) {
		all := slices.All(d.entries)
		if backwards {
			all = slices.Backward(d.entries)
		}
		for _, e := range all {
			if keep(&e) && !yield(clone(e), nil) {
				return
			}
		}
	}
}

func (d *disk) Waiting() iter.Seq2[journal.Entry, error] {
	return d.list(false, (*journal.Entry).Waits)
}

func (d *disk) Newest() iter.Seq2[journal.Entry, error] {
	return d.list(true, func(*journal.Entry) bool { return true })
}

func (d *disk) OfHook(hash string) iter.Seq2[journal.Entry, error] {
	return d.list(false, func(e *journal.Entry) bool { return e.HookHash == hash })
}

func (d *disk) Search(uint64, string, bool) iter.Seq2[journal.Entry, error] {
	return d.list(true, func(e *journal.Entry) bool { return e.Waits() || e.Failed() })
}

func (d *disk) Find(number uint64) (journal.Entry, error) { return clone(d.entries[number-1]), nil }
func (d *disk) Had([32]byte, string) (bool, error)        { return false, nil }

func (d *disk) save(e *journal.Entry) {
	if e.Number == 0 {
		d.entries = append(d.entries, journal.Entry{})
		e.Number, e.Sealed = uint64(len(d.entries)), nil
	}
	d.entries[e.Number-1] = clone(*e)
}

// crash does what the journal does when it is opened after a crash.
func (d *disk) crash() {
	for _, e := range d.entries {
		for i := range e.Targets {
			t := &e.Targets[i]
			if !t.Started.IsZero() {
				t.Tries, t.CutShort, t.Marked, t.Started = t.Tries+1, t.CutShort+1, true, time.Time{}
			}
			t.Due, t.Marked = false, t.Marked || t.Due
		}
	}
}

// requests is an Inspector for which a target is a script if it begins with a slash. The keys are ids.
type requests map[string]webhook.Request

func (r requests) Request(e journal.Entry) webhook.Request { return r[e.ID] }
func (requests) Filter(journal.Entry) Filtered             { return Filtered{} }

func (requests) Verify(journal.Entry) (identity.Identity, error) {
	return identity.Identity{}, errors.New("its signature is wrong")
}

func (requests) Kind(to string) Kind {
	if strings.HasPrefix(to, "/") {
		return Script
	}
	return URL
}

// run is a try, with the result that it has or will have.
type run struct {
	Try
	Result
	began, ends time.Duration
}

// world drives a Plan as a pull does, on a simulated clock.
type world struct {
	*Plan
	t        *testing.T
	config   Config
	disk     disk
	requests requests
	hooks    map[string]Rules
	clock    Time
	program  func(Try) Result // it is asked at the start of a try

	running, runs []*run // the second has those that have ended
	acknowledged  []string
	syncs         int
	ended         func(*run) // it may be nil
	rested        func()     // it is called when only time can pass; it may be nil
}

// newWorld returns a world with the defaults of holdmail pull, and with one hook, "shop", for a URL that accepts.
func newWorld(t *testing.T, seed uint64, adjust func(*Config)) *world {
	w := &world{t: t, requests: requests{}, hooks: map[string]Rules{"shop": {Line: "shop", Targets: []string{"a"}}}, program: answering(200)}
	w.clock = Time{time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), time.Second}
	w.config = Config{
		TryFor: time.Hour, TryURLsFor: 3 * day, SenderWait: 9 * time.Second, Random: rand.New(rand.NewPCG(seed, 1)).Int64N,
		Retry: retry.Backoff{Min: time.Second, Max: 5 * time.Minute}, Probe: retry.Backoff{Min: time.Second, Max: 8 * time.Second},
		History: &w.disk, Inspector: w.requests,
	}
	if adjust != nil {
		adjust(&w.config)
	}
	w.open()
	return w
}

// status returns the result of a try of a millisecond. 0 stands for a refused connection.
func status(code int) Result {
	r := Result{Outcome: Failed, Status: code, Took: time.Millisecond, MayHaveRun: code == 502 || code == 504}
	switch code {
	case 0:
		r.Outcome, r.Err = Unreachable, errors.New("connection refused")
	case 200:
		r.Outcome = Accepted
	}
	return r
}

func answering(code int) func(Try) Result { return func(Try) Result { return status(code) } }

func (w *world) open() {
	var err error
	if w.Plan, err = New(w.config); err != nil {
		w.t.Fatal(err)
	}
	w.SetRules(w.clock, maps.Clone(w.hooks))
}

func (w *world) setHook(name string, r Rules) {
	r.Line = name + strconv.Itoa(int(w.clock.Awake)) + r.Order + r.Verify
	w.hooks[name] = r
	w.SetRules(w.clock, maps.Clone(w.hooks))
}

// restart stops or kills the run, and starts another, which finds the wall clock changed by so much.
func (w *world) restart(kill bool, jump time.Duration) {
	for len(w.running) > 0 && !kill {
		r := w.running[0]
		r.Result = Result{Outcome: Stopped, MayHaveRun: true}
		if w.requests.Kind(r.Target.To) == Script {
			r.Outcome, r.CutShort = Interrupted, true
		}
		w.end(r)
	}
	if kill {
		w.running = nil
		w.disk.crash()
	} else {
		w.Stop()
		w.commit()
	}
	w.clock.Wall = w.clock.Wall.Add(jump)
	w.open()
}

// add adds a delivery to a hook, and returns its id.
func (w *world) add(hook string, adjust ...func(*Arrival)) string {
	id := strconv.Itoa(len(w.requests) + 1)
	a := Arrival{Entry: journal.Entry{ID: id, HookHash: hook, Hook: hook, Method: "POST", Received: w.clock.Wall}}
	for _, f := range adjust {
		f(&a)
	}
	w.requests[id] = a.Request
	w.Add(w.clock, a)
	return id
}

// saved returns the first target of a delivery as the disk has it.
func (w *world) saved(id string) journal.Target {
	number, _ := strconv.Atoi(id)
	return w.disk.entries[number-1].Targets[0]
}

func (w *world) commit() {
	entries, sync := w.Unsaved()
	for _, e := range entries {
		for _, r := range w.running {
			isThere := func(t journal.Target) bool {
				return t.To == r.Target.To && (t.State == journal.Waiting || t.State == journal.Dropped)
			}
			if r.Entry.ID == e.ID && !slices.ContainsFunc(e.Targets, isThere) {
				w.t.Fatalf("delivery %s runs at %s, and is saved with %+v", e.ID, r.Target.To, e.Targets)
			}
		}
		w.disk.save(e)
	}
	if sync {
		w.syncs++
	}
	w.Saved(w.clock, entries)
}

// work starts and saves all that it can, and returns when there is more.
func (w *world) work() time.Duration {
	for {
		step := w.Next(w.clock, true)
		for _, a := range step.Acknowledgements {
			w.acknowledged = append(w.acknowledged, a.ID)
		}
		for _, try := range step.Tries {
			r := w.program(try)
			w.running = append(w.running, &run{try, r, w.clock.Awake, w.clock.Awake + r.Took})
			if w.requests.Kind(try.Target.To) == Script && r.Outcome != Unreachable {
				w.ScriptStarts(w.clock, try.Entry.ID, try.Target.To)
			}
		}
		if !w.HasUnsaved() {
			return step.Wake
		}
		w.commit()
	}
}

func (w *world) end(r *run) {
	w.running, w.runs = without(w.running, r), append(w.runs, r)
	w.Finished(w.clock, r.Entry.ID, r.Target.To, r.Result)
	if w.ended != nil {
		w.ended(r)
	}
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	for end := w.clock.Awake + d; ; {
		next := min(w.work(), end)
		if w.rested != nil {
			w.rested()
		}
		if w.clock.Awake == end {
			return
		}
		for _, r := range w.running {
			next = min(next, r.ends)
		}
		if next <= w.clock.Awake {
			w.t.Fatalf("at %v, the plan wants to wake at %v", w.clock.Awake, next)
		}
		w.clock = Time{w.clock.Wall.Add(next - w.clock.Awake), next}
		for _, r := range slices.Clone(w.running) {
			if r.ends == next {
				w.end(r)
			}
		}
	}
}

// tries returns the runs of a delivery that have ended.
func (w *world) tries(id string) []*run {
	return slices.DeleteFunc(slices.Clone(w.runs), func(r *run) bool { return r.Entry.ID != id })
}

func (w *world) expect(id string, want journal.State) {
	w.t.Helper()
	if got := w.saved(id); got.State != want {
		w.t.Fatalf("at %v, delivery %s is %s after %d tries and %v of failures; want %s", w.clock.Awake, id, got.State, got.Tries, got.Failing, want)
	}
}
