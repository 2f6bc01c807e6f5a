//go:build slow

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// backlogOnRecord is a backlog that pull has worked off on a disk that records its writes.
type backlogOnRecord struct {
	*homeComputer
	disk   *faultdisk.Recorded
	ids    []string
	starts []int // for each delivery, the position in the record at which the program got it

	mu    sync.Mutex // guards calls
	calls []backlogCall
}

type backlogCall struct {
	at     int
	id     string
	repeat bool
}

func recordBacklog(t *testing.T, size int, flags ...string) (b *backlogOnRecord, pull func(t testing.TB, folder string) []backlogCall) {
	b = &backlogOnRecord{homeComputer: pairedHome(t, nil, "HOLDMAIL_HOOK_MAX_LIVE=0"), disk: faultdisk.NewRecorded(t)}
	to := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.calls = append(b.calls, backlogCall{b.disk.Now(), r.Header.Get("Holdmail-Delivery-Id"), r.Header.Get("Holdmail-Repeat") != ""})
	}))
	t.Cleanup(to.Close)
	pull = func(t testing.TB, folder string) (calls []backlogCall) {
		b.run(t, "pull", "--once", "--relay", b.relay.URL, "--to", to.URL, "--state", filepath.Join(folder, "state"))
		b.mu.Lock()
		defer b.mu.Unlock()
		calls, b.calls = b.calls, nil
		return calls
	}
	b.relay.start(t)
	hook := b.addHook(t, "door", flags...)
	pull(t, b.disk.Dir) // registers the hook
	for i := range size {
		b.deliver(t, hook, fmt.Sprint("ring ", i))
	}
	for _, c := range pull(t, b.disk.Dir) {
		b.starts, b.ids = append(b.starts, c.at), append(b.ids, c.id)
	}
	if len(b.starts) != size {
		t.Fatalf("%d deliveries were handed over, want %d", len(b.starts), size)
	}
	return b, pull
}

// cut calls check with what each of some power cuts leaves, and with how many deliveries had begun by then.
func (b *backlogOnRecord) cut(t *testing.T, check func(t testing.TB, folder string, started int)) {
	const cuts = 12
	rnd, c := rand.New(rand.NewPCG(seed(), 2)), faultdisk.NewCutter(b.disk)
	for _, at := range c.Moments(rnd, cuts, b.starts[1], b.starts[len(b.starts)-1]) {
		content := c.Cut(at, rnd)
		started, _ := slices.BinarySearch(b.starts, at+1)
		for _, f := range try(t, func(t testing.TB) { check(t, content.Mount(t), started) }) {
			t.Errorf("after a power cut at %d of %d: %s", at, c.End(), f)
		}
	}
}

// TestPowerCutsLeaveTheResultsOfPull cuts the power of a home computer while it works off the backlog of a hook with an order.
// Once a delivery has begun, the results of all earlier ones to its path are on the disk.
func TestPowerCutsLeaveTheResultsOfPull(t *testing.T) {
	t.Parallel()
	b, _ := recordBacklog(t, 100, "--order", "strict")
	b.cut(t, func(t testing.TB, folder string, started int) {
		log := b.run(t, "hook", "log", "--json", "--state", filepath.Join(folder, "state"))
		if got := strings.Count(log, `"accepted"`); got != started-1 && got != started {
			t.Errorf("the log has %d results after %d deliveries have begun", got, started)
		}
	})
}

// Without an order, a power cut loses the last results. Their deliveries run again, and must be marked.
func TestPowerCutsMarkWhatPullMayHaveRun(t *testing.T) {
	t.Parallel()
	b, pull := recordBacklog(t, 200)
	b.cut(t, func(t testing.TB, folder string, started int) {
		for _, c := range pull(t, folder) {
			if i := slices.Index(b.ids, c.id); i < started && !c.repeat {
				t.Errorf("delivery %d of the %d that had begun runs again without a mark", i+1, started)
			}
		}
	})
}

// Once a webhook has left the relay, the journal has the only copy. The webhooks fill its redo log more than once.
func TestPowerCutsLeaveEachLoneWebhookThatHasLeftTheRelay(t *testing.T) {
	t.Parallel()
	disk := faultdisk.NewRecorded(t)
	h, _, hooks := homeWithProgram(t, []string{"--state", filepath.Join(disk.Dir, "state")}, "door")
	b := &backlogOnRecord{homeComputer: h, disk: disk}
	for i := range 100 {
		b.starts = append(b.starts, disk.Now())
		h.deliver(t, hooks["door"], fmt.Sprint(i, strings.Repeat("x", 8000)))
		h.drained(t)
	}
	h.stop(t)
	b.cut(t, func(t testing.TB, folder string, started int) {
		log := h.run(t, "hook", "log", "--json", "--state", filepath.Join(folder, "state"))
		if got := strings.Count(log, `"deliveryId"`); got < started-1 {
			t.Errorf("the log has %d deliveries after %d have left the relay", got, started-1)
		}
	})
}
