package history_test

import (
	"context"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

const other = "http://127.0.0.1:9/other"

// newLog returns a log with four deliveries: one accepted by two targets, one refused by the second of
// them, one that waits, and one of another hook that was set aside.
func newLog(t testing.TB) *history.Log {
	t.Helper()
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(filepath.Join(t.TempDir(), "ledger.db"), key, journal.Limits{LedgerBytes: 1 << 20, LogBytes: 1 << 20, LogAge: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	now := time.Now().Truncate(time.Millisecond)
	entry := func(id, hook string, age time.Duration, states ...journal.State) *journal.Entry {
		e := &journal.Entry{ID: id, Hook: hook, Received: now.Add(-age), Arrived: now, Sealed: []byte("sealed " + id)}
		for i, s := range states {
			e.Targets = append(e.Targets, journal.Target{To: []string{"", other}[i], State: s, Tries: 1, Status: 200})
		}
		return e
	}
	err = j.Save(now,
		entry("a1", "app", 3*time.Hour, journal.Accepted, journal.Accepted), entry("b2", "app", 2*time.Hour, journal.Accepted, journal.Refused),
		entry("c3", "app", time.Minute, journal.Waiting), entry("d4", "door", time.Second, journal.SetAside))
	if err != nil {
		t.Fatal(err)
	}
	return &history.Log{Journal: j, Change: history.ChangeClosed(j)}
}

// serve returns a client of a log, whose server ends with the test.
func serve(t testing.TB, log *history.Log) history.Client {
	t.Helper()
	folder, err := os.MkdirTemp("", "log") // a short path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	path := filepath.Join(folder, "s")
	s, err := history.Listen(path, log)
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || durable.Perm(info) != 0o600 {
		t.Errorf("the socket has the mode %v, %v; want 0600", info.Mode(), err)
	}
	ctx, stop := context.WithCancel(context.Background())
	served := make(chan bool)
	go func() { s.Serve(ctx, slog.New(slog.DiscardHandler)); close(served) }()
	t.Cleanup(func() { stop(); <-served })
	return history.Client{Socket: path}
}

// deliveries are the methods that a Log and a Client have.
type deliveries interface {
	List(context.Context, history.Selection) iter.Seq2[journal.Entry, error]
	Request(context.Context, string) (history.Request, error)
	Again(context.Context, history.Selection, string) ([]uint64, error)
}

// both runs a test with a log, and with a client of a log.
func both(t *testing.T, test func(t *testing.T, log *history.Log, d deliveries)) {
	t.Run("log", func(t *testing.T) { log := newLog(t); test(t, log, log) })
	t.Run("client", func(t *testing.T) { log := newLog(t); test(t, log, serve(t, log)) })
}

func TestOnlyDoctorSeesASettledFailureAsARepeat(t *testing.T) {
	both(t, func(t *testing.T, log *history.Log, d deliveries) {
		for _, state := range []journal.State{journal.Refused, journal.Accepted} {
			e := journal.Entry{ID: string(state), Event: [32]byte{1}, Digests: [][32]byte{{1}}, Sealed: []byte("sealed"), Targets: []journal.Target{{State: state}}}
			if err := log.Journal.Save(time.Now(), &e); err != nil {
				t.Fatal(err)
			}
		}
		var got []journal.State
		for _, owed := range []bool{true, false} {
			for e, err := range d.List(t.Context(), history.Selection{IDs: []string{"refused"}, Owed: owed}) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, e.Targets[0].State)
			}
		}
		if want := []journal.State{journal.Repeat, journal.Refused}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// list returns the ids of a selection, and the error at the end.
func list(t testing.TB, d deliveries, s history.Selection) (ids string) {
	t.Helper()
	for e, err := range d.List(t.Context(), s) {
		if err != nil {
			return ids + err.Error()
		}
		ids += e.ID + " "
	}
	return strings.TrimSpace(ids)
}

func TestListSelectsDeliveries(t *testing.T) {
	both(t, func(t *testing.T, _ *history.Log, d deliveries) {
		for _, tt := range []struct {
			s    history.Selection
			want string
		}{
			{history.Selection{}, "a1 b2 c3 d4"},
			{history.Selection{Hook: "app"}, "a1 b2 c3"},
			{history.Selection{Failed: true}, "b2 c3 d4"},
			{history.Selection{Hook: "door", Failed: true}, "d4"},
			{history.Selection{Since: time.Now().Add(-time.Hour)}, "c3 d4"},
			{history.Selection{Newest: 3}, "d4 c3 b2"},
			{history.Selection{Newest: 1, Before: 3, Failed: true}, "b2"},
			{history.Selection{Newest: 9, Hook: "app"}, "c3 b2 a1"},
			{history.Selection{Before: 3}, "a1 b2"},
			{history.Selection{IDs: []string{"4", "b2"}}, "d4 b2"},
			{history.Selection{IDs: []string{"1", "no"}}, `a1 "no": the log has no such delivery`},
		} {
			if got := list(t, d, tt.s); got != tt.want {
				t.Errorf("List(%+v) = %q, want %q", tt.s, got, tt.want)
			}
		}
	})
}

func TestRequestReturnsWhatTheRelaySealed(t *testing.T) {
	both(t, func(t *testing.T, _ *history.Log, d deliveries) {
		for _, id := range []string{"2", "b2"} {
			if r, err := d.Request(t.Context(), id); err != nil || r.Entry.ID != "b2" || string(r.Sealed) != "sealed b2" {
				t.Errorf("Request(%q) = %+v, %v", id, r, err)
			}
		}
		if _, err := d.Request(t.Context(), "5"); err == nil || !strings.Contains(err.Error(), journal.ErrNotFound.Error()) {
			t.Errorf("Request of a missing delivery = %v, want %v", err, journal.ErrNotFound)
		}
	})
}

func TestAgainMakesDeliveriesWait(t *testing.T) {
	for _, tt := range []struct {
		name string
		s    history.Selection
		to   string
		want string // states of the targets after that
	}{
		{"one", history.Selection{IDs: []string{"1", "a1"}}, "", "waiting* waiting* | accepted refused | waiting | aside"},
		{"failed targets only", history.Selection{Failed: true}, "", "accepted accepted | accepted waiting* | waiting | waiting*"},
		{"another target", history.Selection{Failed: true}, "http://127.0.0.1:9/new", "accepted accepted | accepted refused waiting* | waiting waiting* | aside waiting*"},
		{"one of its targets", history.Selection{IDs: []string{"1"}}, other, "accepted waiting* | accepted refused | waiting | aside"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			both(t, func(t *testing.T, log *history.Log, d deliveries) {
				if _, err := d.Again(t.Context(), tt.s, tt.to); err != nil {
					t.Fatal(err)
				}
				if got := states(t, log); got != tt.want {
					t.Errorf("states %s\n  want %s", got, tt.want)
				}
			})
		})
	}
}

// states returns the states of all targets, with a star for those that get the delivery as a repeat.
func states(t testing.TB, log *history.Log) string {
	t.Helper()
	var all []string
	for e, err := range log.Journal.Oldest() {
		if err != nil {
			t.Fatal(err)
		}
		var own []string
		for _, target := range e.Targets {
			own = append(own, string(target.State)+map[bool]string{true: "*"}[target.Marked])
		}
		all = append(all, strings.Join(own, " "))
	}
	return strings.Join(all, " | ")
}

func TestFollowersGetEachResult(t *testing.T) {
	log := newLog(t)
	c := serve(t, log)
	next, stop := iter.Pull2(c.Follow(t.Context(), history.Selection{Hook: "app"}))
	defer stop()
	if e, err, ok := next(); !ok || err != nil || e.Number != 0 {
		t.Fatalf("the first one is %+v, %v, %v; want an empty one", e, err, ok)
	}
	log.Tried(journal.Entry{Number: 8, Hook: "door"})
	log.Tried(journal.Entry{Number: 9, Hook: "app"})
	if e, err, _ := next(); err != nil || e.Number != 9 {
		t.Errorf("got %+v, %v; want the delivery 9", e, err)
	}
}

func TestAFollowerThatIsTooSlowDelaysNobody(t *testing.T) {
	log := newLog(t)
	results := log.Follow(t.Context(), history.Selection{})
	for n := range uint64(2000) {
		log.Tried(journal.Entry{Number: n})
	}
	var errs []error
	for _, err := range results {
		if err != nil {
			errs = append(errs, err)
		}
	}
	if !slices.Equal(errs, []error{history.ErrBehind}) {
		t.Errorf("errors %v, want %v", errs, history.ErrBehind)
	}
}
