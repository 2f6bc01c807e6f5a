//go:build slow

package problems

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/alert"
	"github.com/holdmail/holdmail/appliance/internal/monitor/dismissals"
	"github.com/holdmail/holdmail/appliance/status"
)

// fault is a condition of the model, with what the receiver has been told of it.
type fault struct {
	words string // in its posts
	// show puts the fault into the figures. It is nil for one that only a call can show.
	show func(*status.Snapshot)

	present bool
	seen    bool      // a call has been made since the start of the relay
	changed time.Time // when present or seen did
	told    bool      // a post has called it present since it began
}

// model is a relay with its faults, and the receiver of its alerts. The checks, the collector and the watcher are real.
type model struct {
	t      *testing.T
	random *rand.Rand
	now    time.Time
	folder string
	server *httptest.Server

	mu sync.Mutex // guards the rest while a round runs

	disk, store, clock, backup, address, gatekeeper, ann, bob *fault

	lost, toldLost int64
	lastLoss       time.Time
	reachable      bool
	disturbed      time.Time // the last restart, or the end of the last outage of the receiver or the store
	posts          int
	last           map[string]bool // by the words of a fault, whether its last post has called it present

	watcher *alert.Watcher
	next    time.Time // its round
}

func newModel(t *testing.T, seed uint64) *model {
	m := &model{t: t, random: rand.New(rand.NewPCG(seed, 0)), now: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), folder: t.TempDir(), reachable: true, last: map[string]bool{}}
	m.server = httptest.NewServer(m)
	t.Cleanup(m.server.Close)
	m.disk = &fault{words: "is full", show: func(s *status.Snapshot) { s.Store.Disk.FreeBytes = 0 }}
	m.clock = &fault{words: "the clock", show: func(s *status.Snapshot) { s.ClockSynced = false }}
	m.backup = &fault{words: "backup has failed", show: func(s *status.Snapshot) {
		s.BackupResults = []status.BackupResult{{Kind: status.WholeBackup, Failed: m.backup.changed, Cause: "no disk"}}
	}}
	m.store = &fault{words: "cannot be written", show: func(s *status.Snapshot) {
		s.Store = status.Store{File: s.Store.File, Problem: "input/output error", Failing: true}
		s.Losses = &status.AllLosses{Problem: s.Store.Problem}
	}}
	m.address = &fault{words: "the relay does not answer", show: func(*status.Snapshot) {}}
	m.gatekeeper = &fault{words: "the Gatekeeper"}
	m.ann = &fault{words: "notifications fail"}
	m.bob = &fault{words: "notifications fail"}
	m.restart()
	return m
}

func (m *model) faults() []*fault {
	return []*fault{m.disk, m.clock, m.backup, m.address, m.gatekeeper, m.ann, m.bob, m.store} // the store hides the disk
}

func (m *model) restart() {
	for _, f := range m.faults() {
		f.seen = false
	}
	none, _ := dismissals.Open("")
	c := New(Options{Figures: m.figures, Probe: func(context.Context) {}, Notified: m.notified, Dismissals: none, Booted: m.now, Started: m.now})
	c.Watch()
	m.watcher = alert.New(alert.Options{AlertURL: m.server.URL + "/alerts", StateFile: filepath.Join(m.folder, "alerts.json"), Check: c.Check})
	m.next, m.disturbed = m.now, m.now
}

func (m *model) figures(context.Context) status.Snapshot {
	s := status.Snapshot{
		Time: m.now, Instance: "model", Endpoint: m.server.URL, ClockSynced: true, Gatekeeper: &status.Gatekeeper{},
		Store:  status.Store{File: "mail.db", Disk: &status.Disk{FreeBytes: 2, FloorBytes: 1}},
		Losses: &status.AllLosses{Listed: status.Losses{Expired: status.Loss{Count: m.lost, Last: m.lastLoss}}},
	}
	for _, f := range m.faults() {
		if f.present && f.show != nil {
			f.show(&s)
		}
	}
	switch {
	case m.gatekeeper.seen && m.gatekeeper.present:
		s.Gatekeeper.Problem = "connection refused"
	case m.gatekeeper.seen:
		s.Gatekeeper.Answered = &m.gatekeeper.changed
	}
	failing, untested := m.notified()
	s.Notifications = []status.Notifications{{Of: status.ListedURLs, Failing: len(failing), Sent: int64(2 - len(failing) - len(untested))}}
	return s
}

func (m *model) notified() (failing, untested []string) {
	for url, f := range map[string]*fault{"ann": m.ann, "bob": m.bob} {
		if !f.seen {
			untested = append(untested, url)
		} else if f.present {
			failing = append(failing, url)
		}
	}
	return failing, untested
}

// ServeHTTP is the relay's address, and the receiver.
func (m *model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	text, _ := io.ReadAll(r.Body)
	switch isPost := r.URL.Path == "/alerts"; {
	case isPost && !m.reachable, !isPost && m.address.present:
		w.WriteHeader(http.StatusBadGateway)
	case isPost:
		m.posts++
		for _, paragraph := range strings.Split(string(text), "\n\n")[1:] {
			line, _, _ := strings.Cut(paragraph, "\n")
			m.hear(line)
		}
	default:
		io.WriteString(w, `{"check":"`+r.FormValue("check")+`","self":true}`)
	}
}

// hear checks that a line is true at the moment at which it arrives.
func (m *model) hear(line string) {
	present := !strings.HasPrefix(line, "Resolved")
	if _, count, isLoss := strings.Cut(line, "expired before they were fetched: "); isLoss {
		if !strings.HasPrefix(line, "Problem") || !strings.HasPrefix(count, fmt.Sprint(m.lost, ",")) || m.lost == m.toldLost {
			m.t.Errorf("%v: got %q after %d losses, of which %d were told", m.now, line, m.lost, m.toldLost)
		}
		m.toldLost = m.lost
		return
	}
	about := slices.DeleteFunc(m.faults(), func(f *fault) bool { return !strings.Contains(line, f.words) })
	for _, f := range about {
		if present && len(about) == 1 && !f.present || !present && f.present && (f.told || len(about) == 1) {
			m.t.Errorf("%v: got %q, which is not true", m.now, line)
		}
		f.told = present && f.present && (f.seen || f.show != nil)
	}
	if present && !slices.ContainsFunc(about, func(f *fault) bool { return f.present }) {
		m.t.Errorf("%v: got %q without such a fault", m.now, line)
	}
	for _, f := range about {
		m.last[f.words] = present
	}
}

// pass makes the rounds of a time, and compares after each what is overdue.
func (m *model) pass(d time.Duration) {
	end := m.now.Add(d)
	for !m.next.After(end) && !m.t.Failed() {
		m.now = m.next
		m.next = m.watcher.Round(m.t.Context(), m.now)
		m.compare()
	}
	m.now = end
}

// The longest times until a post is due. An address is called once an hour, and the budget of posts may add another.
const (
	toBegin = 2*time.Hour + 20*time.Minute
	toEnd   = 6*time.Hour + toBegin
)

func (m *model) compare() {
	m.mu.Lock()
	defer m.mu.Unlock()
	settled := func(since time.Time, d time.Duration) bool {
		return m.now.Sub(since) > d && m.now.Sub(m.disturbed) > toBegin
	}
	if !m.reachable {
		return
	}
	for _, f := range m.faults() {
		tested := func(f *fault) bool {
			return f.show != nil && (f != m.disk || !m.store.present) || f.seen && f.show == nil
		}
		mayLast := func(other *fault) bool {
			return other.words == f.words && (other.present || !tested(other) || !settled(other.changed, toEnd))
		}
		switch told := m.last[f.words]; {
		case f.present && tested(f) && settled(f.changed, toBegin) && !told:
			m.t.Errorf("%v: %q is present since %v, and was not posted", m.now, f.words, f.changed)
		case told && !slices.ContainsFunc(m.faults(), mayLast):
			m.t.Errorf("%v: %q is absent since %v, and was not resolved", m.now, f.words, f.changed)
		}
	}
	if !m.store.present && settled(m.lastLoss, toEnd) && m.toldLost != m.lost {
		m.t.Errorf("%v: %d of %d losses were posted", m.now, m.toldLost, m.lost)
	}
}

// step lets one thing happen. Without faults, that is a restart, an outage of the receiver, or a call that works.
func (m *model) step(faults bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.faults()[m.random.IntN(len(m.faults()))]
	switch n := m.random.IntN(10); {
	case n == 0:
		m.restart()
	case n == 1 || n == 2 && !m.reachable:
		m.reachable, m.disturbed = !m.reachable, m.now
	case n <= 3 && !f.seen:
		f.seen, f.changed = true, m.now
	case !faults:
	case n <= 5:
		m.lost += 1 + m.random.Int64N(3)
		m.lastLoss = m.now
	default:
		f.present = !f.present
		f.seen, f.changed = true, m.now
		f.told = false
		if f == m.store {
			m.disturbed = m.now
		}
	}
}

// run takes steps for so many days. They are seconds to a day apart.
func (m *model) run(days int, faults bool) {
	for end := m.now.AddDate(0, 0, days); m.now.Before(end) && !m.t.Failed(); {
		m.step(faults)
		longest := []time.Duration{time.Minute, 20 * time.Minute, 3 * time.Hour, 24 * time.Hour}[m.random.IntN(4)]
		m.pass(time.Duration(m.random.Int64N(int64(longest))))
	}
}

func TestTheReceiverKnowsTheTruthForNinetyDays(t *testing.T) {
	seed, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64)
	m := newModel(t, seed)
	if m.run(10, false); m.posts > 0 {
		t.Fatalf("a healthy relay has made %d posts", m.posts)
	}
	m.run(90, true)
	t.Logf("RAPID_SEED=%d: %d posts, %d losses", seed, m.posts, m.lost)
	if m.posts < 50 || m.toldLost == 0 {
		t.Errorf("%d posts have told of %d losses, want more of both", m.posts, m.toldLost)
	}
}
