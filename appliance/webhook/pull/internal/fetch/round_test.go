package fetch

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
)

const ms = time.Millisecond

// sink is a Sink that takes all deliveries, and gives each the same progress.
type sink struct {
	progress Progress
	gathers  bool
	last     Delivery
}

func (*sink) Prepare()                              {}
func (*sink) Room() (bool, error)                   { return false, nil }
func (*sink) Expects(string, int64, time.Time) bool { return true }
func (*sink) Begin(bool)                            {}
func (s *sink) Arrive(d *Delivery) Arrival          { s.last = *d; return Arrival{Fate: Taken} }
func (s *sink) Progress(string) Progress            { return s.progress }
func (s *sink) Gathers() bool                       { return s.gathers }

// source is a Source that reports when it is polled, and fails.
type source chan time.Time

func (s source) Next(context.Context, time.Duration, int, string, time.Time) (Batch, error) {
	s <- time.Now()
	return Batch{}, errors.New("it is down")
}

func (source) Acknowledge(context.Context, []string, map[string]webhook.Response) error { return nil }
func (source) Renew() bool                                                              { return false }
func (source) MaxBatch() int64                                                          { return MaxBatch }
func (source) Time() time.Time                                                          { return time.Now() }

// newFetcher returns a Fetcher that is connected, and has asked for a full batch.
func newFetcher(t *testing.T, s *sink) *Fetcher {
	f := &Fetcher{Source: make(source, 1), Sink: s, Loop: loop.New(), Log: slog.New(slog.DiscardHandler), Now: time.Now, Report: func(Report) {}}
	f.connected, f.max = true, MaxBatch
	t.Cleanup(f.Loop.End)
	return f
}

func batchOf(n int) []Delivery {
	batch := make([]Delivery, n)
	batch[n-1].ID = "last"
	return batch
}

func TestHowLongARoundLasts(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		batch, earlier         int
		live, running, gathers bool
		way, saving, stall     time.Duration
		took                   time.Duration
		want                   time.Duration
	}{
		{name: "few senders", batch: 4, live: true},
		{name: "all run side by side", batch: 5, live: true, running: true},
		{name: "a quick program has the last", batch: 5, live: true, running: true, took: ms, want: 2 * ms},
		{name: "no sender waits", batch: 5},
		{name: "a backlog", batch: MaxBatch, earlier: MaxBatch, way: 30 * ms, saving: 5 * ms, want: 22 * ms},
		{name: "its program is behind", batch: MaxBatch, earlier: MaxBatch + 1, saving: 5 * ms},
		{name: "its program has the last", batch: MaxBatch, running: true, saving: 5 * ms},
		{name: "only its latest event runs", batch: MaxBatch, gathers: true, saving: 5 * ms},
		{name: "a distant relay", batch: 5, live: true, way: 30 * ms, saving: 5 * ms},
		{name: "a slow program", batch: 5, live: true, saving: ms, want: 6 * ms},
		{name: "a slow disk", batch: 5, live: true, way: 30 * ms, saving: time.Second, want: 150 * ms},
		{name: "a commit hangs", batch: 5, live: true, stall: time.Minute, want: 150 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			progress := Progress{Ahead: tt.earlier + tt.batch, Live: tt.live, Untried: true, Running: tt.running, Took: tt.took}
			f := newFetcher(t, &sink{progress: progress, gathers: tt.gathers})
			f.quickest, f.round.saving = tt.way, tt.saving
			f.beginRound(batchOf(tt.batch))
			f.round.saving = tt.saving
			start, r, waited := time.Now(), f.round, make(chan time.Duration)
			go func() { r.await(nil); waited <- time.Since(start) }()
			time.Sleep(tt.stall)
			for f.SendAcknowledgements(t.Context()); f.round.isOn(); f.SendAcknowledgements(t.Context()) {
				f.Loop.Wait(t.Context(), f.LongestWait(time.Hour))
			}
			if got := <-waited; got != tt.want {
				t.Errorf("%s: the next deliveries have waited for %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func TestTheWaitForARoundCountsAgainstTheSendersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sink{}
		f := newFetcher(t, s)
		f.asked = time.Now()
		time.Sleep(time.Second + maxRound)
		f.polled(batchOf(1), nil, time.Second)
		if want := f.asked.Add(time.Second); !s.last.Came.Equal(want) {
			t.Errorf("the delivery came at %v, want %v", s.last.Came, want)
		}
	})
}

func TestWhenThePollOfARoundBegins(t *testing.T) {
	for _, tt := range []struct {
		name         string
		batch        int
		commit, want time.Duration
	}{
		{"senders wait", 5, 7 * ms, 7 * ms},
		{"their commit hangs", 5, time.Minute, maxRound},
		{"a backlog", MaxBatch, 7 * ms, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFetcher(t, &sink{progress: Progress{Ahead: tt.batch, Live: true}})
			f.beginRound(batchOf(tt.batch))
			start := time.Now()
			f.Poll(t.Context())
			time.Sleep(tt.commit)
			f.Committed(tt.commit)
			if got := (<-f.Source.(source)).Sub(start); got != tt.want {
				t.Errorf("%s: the poll has begun after %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func TestTheAnswersOfARoundShareOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sink{progress: Progress{Ahead: 5, Live: true}}
		f := newFetcher(t, s)
		f.beginRound(batchOf(5))
		for _, id := range []string{"a", "b", "c", "d"} {
			f.Acknowledge(id, &webhook.Response{Status: 200})
			f.SendAcknowledgements(t.Context())
		}
		s.progress.Running = true
		f.SendAcknowledgements(t.Context())
		if f.acks.calls != 1 || f.OwesAcknowledgements() {
			t.Errorf("%d calls, and %d answers wait; want 1 and 0", f.acks.calls, len(f.acks.answers))
		}
	})
}

func TestOnlyASenderThatCameDuringThePollWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Fetcher
		for _, poll := range []struct {
			took, waited time.Duration
			urgent       bool
		}{
			{time.Second, 500 * ms, false}, // it came before the start
			{20 * time.Second, 0, true},
			{0, 500 * ms, true}, // between two polls
			{0, 5 * time.Second, false},
			{time.Hour, 0, false}, // the computer has slept
			{0, 500 * ms, false},
		} {
			asked, waited := time.Now(), poll.waited.Milliseconds()
			time.Sleep(poll.took)
			f.updateWaitingSince(asked, pollWait, 1)
			if got := f.isUrgent(&Delivery{Live: true, WaitedMs: &waited}); got != poll.urgent {
				t.Errorf("%+v: urgent is %v", poll, got)
			}
		}
	})
}
