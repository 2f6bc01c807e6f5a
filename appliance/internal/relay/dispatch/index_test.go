package dispatch

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// counted is a store that counts the notes that are read.
type counted struct {
	Store
	reads *atomic.Int64
}

func (c counted) Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error] {
	return func(yield func(storage.NotedEnvelope, error) bool) {
		for n, err := range c.Store.Notes(ctx, after) {
			if c.reads.Add(1); !yield(n, err) {
				return
			}
		}
	}
}

func (c counted) Noted(ctx context.Context, id string) (storage.NotedEnvelope, error) {
	c.reads.Add(1)
	return c.Store.Noted(ctx, id)
}

func (c counted) NoteChanges(ctx context.Context, version string) (storage.NoteChanges, error) {
	return c.Store.(Changes).NoteChanges(ctx, version)
}

// countReads restarts the relay with a store that counts the notes that are read.
func (w simulated) countReads() *atomic.Int64 {
	reads := new(atomic.Int64)
	w.wrapStore = func(s Store) Store { return counted{s, reads} }
	w.restart()
	return reads
}

// backlog stores this many envelopes for each of some owners, in turns, and returns the owners.
func (w *world) backlog(plan policy.Action, owners, each int) (names []string) {
	w.Helper()
	var round []storage.Envelope
	for i := range owners {
		name := fmt.Sprint(ann, i)
		w.setPlan(name, plan, nil)
		names = append(names, name)
		round = append(round, storage.Envelope{Recipients: []string{mailbox.OutboxOf(name)}, Body: []byte("x"), Note: w.decide(name, "x", mailbox.Labels{}).Job})
	}
	if _, err := w.store.Mailbox().AddAll(w.Context(), slices.Repeat(round, each)); err != nil {
		w.Fatal(err)
	}
	w.service.JobsStored()
	return names
}

// figures returns how many copies wait, and how many dead letters there are, in the report of a service.
func figures(t testing.TB, s *Service) (waiting, dead int64) {
	t.Helper()
	r, err := s.Report(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range r.Targets {
		waiting += target.Waiting
	}
	for _, d := range r.DeadLetters {
		dead += d.Count
	}
	return waiting, dead
}

func wantFigures(t testing.TB, s *Service, waiting, dead int64) {
	t.Helper()
	if gotWaiting, gotDead := figures(t, s); gotWaiting != waiting || gotDead != dead {
		t.Errorf("%d copies wait and there are %d dead letters, want %d and %d", gotWaiting, gotDead, waiting, dead)
	}
}

func wantReads(t testing.TB, what string, reads *atomic.Int64, most int64) {
	t.Helper()
	if n := reads.Swap(0); n > most {
		t.Errorf("%s has read %d notes, want at most %d", what, n, most)
	}
}

func TestAReportReadsOnlyWhatHasChanged(t *testing.T) {
	simulate(t, func(w simulated) {
		reads := w.countReads()
		owner := w.backlog(forwardTo("friend.example"), 1, 50)[0]
		w.friend.status.Store(http.StatusForbidden)
		w.pass(15 * time.Minute)
		w.end()
		wantFigures(w, w.service, 0, 50)
		reads.Store(0)

		for m, err := range w.store.Mailbox().List(w.Context(), owner, "") {
			if n, errRemove := w.store.Mailbox().Remove(w.Context(), owner, []string{m.ID}); n != 1 {
				w.Fatal(err, errRemove)
			}
			break
		}
		wantFigures(w, w.service, 0, 49)
		wantReads(w, "a report after a removal", reads, 0)

		w.deposit(owner, "short", mailbox.Labels{TTL: time.Minute})
		wantFigures(w, w.service, 1, 49)
		wantReads(w, "a report after a deposit", reads, 1)

		w.clock.Advance(time.Minute)
		wantFigures(w, w.service, 0, 49)
		w.clock.Advance(testTTL)
		wantFigures(w, w.service, 0, 0)
		wantReads(w, "a report after an expiry", reads, 0)
	})
}

func TestNotesWithoutRoomInTheIndexAreSentAndCounted(t *testing.T) {
	w := newWorld(t, "friend", "other")
	w.others["friend"].stop()
	w.open()
	w.service.indexes()[0].maxBytes = 10 * entryBytes
	w.setPlan(ann, copyTo("friend"), nil)
	w.setPlan(bob, forwardTo("other"), nil)
	var want []string
	for i := range 30 {
		want = append(want, fmt.Sprint(i))
		w.deposit(ann, want[i], mailbox.Labels{})
	}
	w.deposit(bob, "behind them", mailbox.Labels{})
	wantFigures(t, w.service, 31, 0)
	w.run()
	w.eventually("the mail of another owner is sent", w.sent(bob))
	wantFigures(t, w.service, 30, 0)
	w.restartWith("friend")
	w.eventually("all are sent", w.sent(ann))
	wantBodies(t, "the friend", w.others["friend"].got(), want...)
	wantFigures(t, w.service, 0, 0)
}

// forgetful is a store that says that no note has changed.
type forgetful struct{ Store }

func (f forgetful) NoteChanges(ctx context.Context, version string) (storage.NoteChanges, error) {
	c, err := f.Store.(Changes).NoteChanges(ctx, version)
	c.Replaced, c.Removed = nil, nil
	return c, err
}

func TestMailDoesNotDependOnWhatTheStoreSaysAboutChanges(t *testing.T) {
	for name, wrap := range map[string]func(Store) Store{
		"it misses them":        func(s Store) Store { return forgetful{s} },
		"it has no such method": func(s Store) Store { return struct{ Store }{s} },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w simulated) {
				w.wrapStore = wrap
				w.restart()
				owner := w.backlog(forwardTo("a.example", "b.example"), 1, maxQueued+2)[0]
				w.pass(time.Minute)
				left := maxQueued
				for n := range w.store.Mailbox().Notes(w.Context(), "") { // a whole queue of notes that are gone
					if left--; left < 0 {
						break
					}
					if _, err := w.store.Mailbox().Settle(w.Context(), n.ID, storage.Settlement{Remove: []string{mailbox.OutboxOf(owner)}}); err != nil {
						w.Fatal(err)
					}
				}
				w.pass(25 * time.Minute)
				wantBodies(w, "the mailbox", w.bodies(owner), "x", "x")
				wantFigures(w, w.service, 0, 2)
			})
		})
	}
}

func TestAReportFollowsTheTurnsOfLateTargets(t *testing.T) {
	simulate(t, func(w simulated) {
		w.end()
		p := newPlan(policy.Action{Entry: "copy", Steps: []policy.Step{storeIn("copy", 2, 1, "here", "a.example", "b.example")}}, 0, asListed, isHere, anywhere)
		p.advance()
		p.storeHere()
		p.giveUp(1, "down")
		p.giveUp(2, "down")
		x := w.service.indexes()[0]
		n := storage.NotedEnvelope{ID: "1", Note: job{Mailbox: ann, Plan: p}.encode()}
		notes := &oneNote{NotedEnvelope: n, expires: 5*rotationTime + time.Minute}
		x.notes = notes
		var names []string
		for _, notes.age = range []time.Duration{0, 2 * time.Minute, rotationTime + 2*time.Minute} {
			r, err := w.service.Report(w.Context())
			if len(r.Targets) != 1 || err != nil {
				w.Fatalf("the report is %+v, %v", r, err)
			}
			names = append(names, r.Targets[0].Name)
		}
		if want := []string{"https://b.example", "https://a.example", "https://b.example"}; !slices.Equal(names, want) {
			w.Errorf("the copy waits for %q, want %q", names, want)
		}
	})
}

// oneNote is an outbox with a note that never changes.
type oneNote struct {
	Store
	storage.NotedEnvelope
	age, expires time.Duration
}

func (o *oneNote) Noted(context.Context, string) (storage.NotedEnvelope, error) {
	o.Left = o.expires - o.age
	return o.NotedEnvelope, nil
}

func (o *oneNote) Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error] {
	return func(yield func(storage.NotedEnvelope, error) bool) {
		if after == "" {
			yield(o.Noted(ctx, o.ID))
		}
	}
}

func (o *oneNote) NoteChanges(context.Context, string) (storage.NoteChanges, error) {
	return storage.NoteChanges{Age: o.age, Complete: true}, nil
}

// endlessNotes is an outbox with ever more notes.
type endlessNotes struct {
	Store
	note func(i int) []byte
}

func (e endlessNotes) Notes(context.Context, string) iter.Seq2[storage.NotedEnvelope, error] {
	return func(yield func(storage.NotedEnvelope, error) bool) {
		for i := 0; yield(storage.NotedEnvelope{ID: uuid.NewV4().String(), Note: e.note(i), Left: time.Hour}, nil); i++ {
		}
	}
}

// The assembly counts on this when it sets the limit of the heap.
func TestAFullIndexFitsIntoItsMemory(t *testing.T) {
	p := newPlan(forwardTo(strings.Repeat("x", maxNameBytes)), 0, asListed, isHere, anywhere)
	p.advance()
	for _, owners := range []int{1, 1000, 1 << 20} {
		s := New(Options{Store: endlessNotes{note: func(i int) []byte { return job{Mailbox: fmt.Sprint(ann, i%owners), Plan: p}.encode() }}})
		x, before := s.indexes()[0], heap()
		x.maxBytes /= 4
		if err := x.use(t.Context(), true, func(*indexed) {}); err != nil {
			t.Fatal(err)
		}
		if used := heap() - before; used > int64(x.maxBytes) || !x.full {
			t.Errorf("the index for %d owners takes %d bytes, want at most %d", owners, used, x.maxBytes)
		}
	}
}

// failingOver are Peers whose store has restarted so often.
type failingOver struct {
	Peers
	restarts int64
}

func (f *failingOver) Restarts() int64 { return f.restarts }

// After a failover, other changes have the numbers of those that were lost, so the list of the store seems complete.
func TestAReportAfterAFailoverReadsAllNotes(t *testing.T) {
	p := newPlan(forwardTo("friend.example"), 0, asListed, isHere, anywhere)
	p.advance()
	j, peers := job{Mailbox: ann, Plan: p}, &failingOver{}
	notes := &oneNote{ID: "1", Note: j.deadLetter("refused"), expires: time.Hour}
	s := New(Options{Store: notes, Peers: peers})
	wantFigures(t, s, 0, 1)
	notes.Note = j.encode()
	wantFigures(t, s, 0, 1)
	peers.restarts++
	wantFigures(t, s, 1, 0)
}

// twoNotes is an outbox with an envelope that has a second note, as a parcel of OpenPayload may.
type twoNotes struct {
	*oneNote
	second []byte
}

func (o twoNotes) Notes(ctx context.Context, after string) iter.Seq2[storage.NotedEnvelope, error] {
	return func(yield func(storage.NotedEnvelope, error) bool) {
		for n := range o.oneNote.Notes(ctx, after) {
			if yield(n, nil) {
				n.Note = o.second
				yield(n, nil)
			}
		}
	}
}

func TestASecondNoteIsCountedAfterTheFirstIsReadAgain(t *testing.T) {
	p := newPlan(forwardTo("friend.example"), 0, asListed, isHere, anywhere)
	p.advance()
	j := job{Mailbox: ann, Plan: p}
	first := &oneNote{ID: "1", Note: j.encode(), expires: time.Hour}
	s := New(Options{Store: twoNotes{first, j.deadLetter("refused")}})
	wantFigures(t, s, 1, 1)
	s.indexes()[0].markChanged("1")
	wantFigures(t, s, 1, 1)
}
