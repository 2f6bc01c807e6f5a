package pull

import (
	"net/http"
	"strconv"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// addBatch adds the n deliveries of a poll.
func (p *Pull) addBatch(n int) (batch []sealed, last *pending) {
	for i := range n {
		last = p.addWaiting(strconv.Itoa(i), "hook", 10)
		batch = append(batch, sealed{ID: last.entry.ID, Hook: "hook"})
	}
	return batch, last
}

func TestHowLongARoundLasts(t *testing.T) {
	const ms = time.Millisecond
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
		{name: "a backlog", batch: maxBatch, earlier: maxBatch, way: 30 * ms, saving: 5 * ms, want: 22 * ms},
		{name: "its program is behind", batch: maxBatch, earlier: maxBatch + 1, saving: 5 * ms},
		{name: "its program has the last", batch: maxBatch, running: true, saving: 5 * ms},
		{name: "only its latest event runs", batch: maxBatch, gathers: true, saving: 5 * ms},
		{name: "a distant relay", batch: 5, live: true, way: 30 * ms, saving: 5 * ms},
		{name: "a slow program", batch: 5, live: true, saving: ms, want: 6 * ms},
		{name: "a slow disk", batch: 5, live: true, way: 30 * ms, saving: time.Second, want: 150 * ms},
		{name: "a commit hangs", batch: 5, live: true, stall: time.Minute, want: 150 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := idlePull(t)
			p.polls.max = maxBatch
			batch, d := p.addBatch(tt.earlier + tt.batch)
			batch = batch[tt.earlier:]
			if tt.gathers {
				p.gathering["hook"] = time.Now()
			}
			d.live, d.progress("").running = tt.live, tt.running
			p.polls.quickest, p.round.saving = tt.way, tt.saving
			p.queueOf(d, "").took = tt.took
			p.beginRound(batch)
			p.round.saving = tt.saving
			start, r, waited := time.Now(), p.round, make(chan time.Duration)
			go func() { r.await(nil); waited <- time.Since(start) }()
			time.Sleep(tt.stall)
			for p.launch(t.Context()); p.round.isOn(); p.launch(t.Context()) {
				p.wait(t.Context(), p.longestWait())
			}
			if got := <-waited; got != tt.want {
				t.Errorf("%s: the next deliveries have waited for %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func TestTheWaitForARoundCountsAgainstTheSendersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, hook, request := idlePull(t), Hook{Name: "hook"}, webhook.Request{Method: http.MethodPost}
		p.Relay = &Relay{}
		p.polls.asked, p.polls.took = time.Now(), time.Second
		want := time.Now().Add(time.Second + hook.deadlineFor(request))
		time.Sleep(time.Second + maxRound)
		s := &sealed{ID: "a", Hook: "hook", ReceivedAt: time.Now().UnixMilli(), Live: true}
		p.admit(s, s.received(), hook, "/", request)
		if got := p.pending["a"].answerBy; !got.Equal(want) {
			t.Errorf("the sender waits until %v, want %v", got, want)
		}
	})
}

func TestWhenThePollOfARoundBegins(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		name         string
		batch        int
		commit, want time.Duration
	}{
		{"senders wait", 5, 7 * ms, 7 * ms},
		{"their commit hangs", 5, time.Minute, maxRound},
		{"a backlog", maxBatch, 7 * ms, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, polled := idlePull(t), make(chan time.Time, 1)
			defer p.end()
			p.Relay, _ = NewRelay("http://127.0.0.1:1", "token", "")
			p.Relay.SetTransport(pollTimes(polled))
			p.polls.max, p.polls.prepared, p.polls.connected = maxBatch, true, true
			batch, last := p.addBatch(tt.batch)
			last.live = true
			p.beginRound(batch)
			start := time.Now()
			p.startPoll(t.Context())
			time.Sleep(tt.commit)
			p.round.addCommit(tt.commit)
			if got := (<-polled).Sub(start); got != tt.want {
				t.Errorf("%s: the poll has begun after %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

// pollTimes is a transport that only reports when it is used.
type pollTimes chan<- time.Time

func (c pollTimes) RoundTrip(*http.Request) (*http.Response, error) {
	c <- time.Now()
	return nil, http.ErrServerClosed
}

func TestTheAnswersOfARoundShareOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := idlePull(t)
		defer p.end()
		p.Relay, _ = NewRelay("http://127.0.0.1:1", "token", "")
		p.Relay.SetTransport(http.NewFileTransportFS(fstest.MapFS{}))
		p.polls.busy, p.polls.max = true, maxBatch
		batch, last := p.addBatch(5)
		last.live = true
		p.beginRound(batch)
		for _, s := range batch[:4] {
			p.acknowledge(s.ID, &webhook.Response{Status: 200})
			p.launch(t.Context())
		}
		last.progress("").running = true
		p.launch(t.Context())
		if p.acks.calls != 1 || p.acks.waiting() {
			t.Errorf("%d calls, and %d answers wait; want 1 and 0", p.acks.calls, len(p.acks.answers))
		}
	})
}
