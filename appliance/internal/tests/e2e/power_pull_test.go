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
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// TestPowerCutsLeaveTheResultsOfPull cuts the power of a home computer while it works off a backlog. Once a delivery has
// begun, the results of all earlier ones to its path are on the disk.
func TestPowerCutsLeaveTheResultsOfPull(t *testing.T) {
	t.Parallel()
	const backlog, cuts = 100, 12
	disk, h := faultdisk.NewRecorded(t), pairedHome(t, nil, "HOLDMAIL_HOOK_MAX_LIVE=0")
	begun := make(chan int, 2*backlog) // positions in the record of the disk
	to := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { begun <- disk.Now() }))
	defer to.Close()
	h.relay.start(t)
	hook := h.addHook(t, "door")
	pull := []string{"pull", "--once", "--relay", h.relay.URL, "--to", to.URL, "--state", filepath.Join(disk.Dir, "state")}
	h.run(t, pull...) // registers the hook
	for i := range backlog {
		h.deliver(t, hook, fmt.Sprint("ring ", i))
	}
	h.run(t, pull...)
	if len(begun) != backlog {
		t.Fatalf("%d deliveries were handed over, want %d", len(begun), backlog)
	}
	starts := make([]int, backlog)
	for i := range starts {
		starts[i] = <-begun
	}

	rnd, c := rand.New(rand.NewPCG(seed(), 2)), faultdisk.NewCutter(disk)
	for _, at := range c.Moments(rnd, cuts, starts[1], starts[backlog-1]) {
		content := c.Cut(at, rnd)
		started, _ := slices.BinarySearch(starts, at+1)
		for _, f := range try(t, func(t testing.TB) {
			log := h.run(t, "hook", "log", "--json", "--state", filepath.Join(content.Mount(t), "state"))
			if got := strings.Count(log, `"accepted"`); got != started-1 && got != started {
				t.Errorf("the log has %d results after %d deliveries have begun", got, started)
			}
		}) {
			t.Errorf("after a power cut at %d of %d: %s", at, c.End(), f)
		}
	}
}
