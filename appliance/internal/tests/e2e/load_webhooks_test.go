//go:build slow && load

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// eventBody returns 8 KB of JSON that no other number has.
func eventBody(i int) []byte {
	const commit = `{"id":"6113728f27ae82c7b1a177c8d03f9e96e0adf246","message":"Fix the door","n":1},`
	return fmt.Appendf(nil, `{"commits":[%s{}],"number":%d}`, strings.Repeat(commit, 8000/len(commit)), i)
}

// webhookRoute is the way of an event through the program of a side: a relay, one hook, pull and a local web server.
type webhookRoute struct {
	side
	home  *homeComputer
	state disk // pull keeps its journal here.
	hook  string
	to    *homeProgram
}

// newWebhookRoute starts the relay and the web server, and registers the hook.
func newWebhookRoute(t *testing.T, s side) *webhookRoute {
	h := pairedHome(t, nil, "HOLDMAIL_HOOK_RATE=100000", "HOLDMAIL_HOOK_RATE_PER_ADDRESS=100000")
	s.startRelay(t, h.relay)
	r := &webhookRoute{s, h, newDisk(t, s.group), h.addHook(t, "door"), startProgram(t)}
	h.command = func() *exec.Cmd { return r.pull() }
	mustRun(t, r.pull("--once"))
	return r
}

func (r *webhookRoute) pull(flags ...string) *exec.Cmd {
	return r.home.holdmail(r.program, append([]string{"pull", "--state", r.state.dir, "--relay", r.home.relay.URL, "--to", r.to.URL + "/{hook}"}, flags...)...)
}

// startLiveRoutes returns a route for each side, on which senders get the answers of the web server.
func startLiveRoutes(t *testing.T, sides [2]side) (routes [2]*webhookRoute) {
	for i, s := range sides {
		r := newWebhookRoute(t, s)
		r.home.start(t)
		c, number := r.home.relay.connections(t, 1)[0], 0
		eventually(t, time.Minute, func() (bool, string) {
			number--
			return r.send(c, number) == nil, r.home.log.String()
		})
		routes[i] = r
	}
	return routes
}

// send sends an event, and returns an error unless the web server has answered it.
func (r *webhookRoute) send(c *connection, i int) error {
	answer, err := c.call(http.MethodPost, r.hook, "application/json", eventBody(i))
	if err == nil && string(answer) != "done /door" {
		return fmt.Errorf("%s answers %q, want the answer of the web server", r.program, answer)
	}
	return err
}

// measure runs work, and adds to f what pull writes to the model of a card, and the processor time of both processes.
func (r *webhookRoute) measure(t *testing.T, f *figure, work func()) {
	used := func() time.Duration { return r.home.relay.processorTime(t) + processorTime(t, r.home.cmd.Process.Pid) }
	before := used()
	r.disk.measure(t, new(faultdisk.Counts), func() { r.state.measure(t, &f.written, work) })
	f.processor += used() - before
}

// pullRate measures one "holdmail pull --once" of n deliveries to one path, which wait at the relay.
func pullRate(n int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r := newWebhookRoute(t, s)
		share(t, r.home.relay.connections(t, 16), n, func(c *connection, i int) error {
			_, err := c.call(http.MethodPost, r.hook, "application/json", eventBody(i))
			return err
		})
		f, _ := s.timeCommand(t, r.state, n, r.pull("--once"))
		if got, left := len(r.to.calls("/door", http.StatusOK)), r.home.depth(t); got != n || left != 0 {
			t.Fatalf("%s has handed over %d deliveries and left %d at the relay, want %d and 0", s.program, got, left, n)
		}
		return f
	})
}

// liveRate measures n events of senders that each wait for the answer before their next event.
func liveRate(senders, n int) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		const parts = 2
		var took [2]time.Duration
		routes := startLiveRoutes(t, sides)
		for turn := range 2 * parts {
			which, first := sideOfTurn(turn), turn/2*n/parts
			r := routes[which]
			connections := r.home.relay.connections(t, senders)
			r.measure(t, &figures[which], func() {
				start := time.Now()
				share(t, connections, n/parts, func(c *connection, i int) error { return r.send(c, first+i) })
				took[which] += time.Since(start)
			})
		}
		for i := range figures {
			figures[i].value, figures[i].messages = float64(n)/took[i].Seconds(), n
		}
		return figures
	}
}

// liveWrites measures the kilobytes that pull writes for each of n events, as the kernel counts them for its process.
func liveWrites(senders, n int) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		for i, r := range startLiveRoutes(t, sides) {
			before := writtenBytes(t, r.home.cmd.Process.Pid)
			r.measure(t, &figures[i], func() { share(t, r.home.relay.connections(t, senders), n, r.send) })
			figures[i].value = float64(writtenBytes(t, r.home.cmd.Process.Pid)-before) / 1000 / float64(n)
		}
		return figures
	}
}

// liveCost measures n events of senders, in turns, and returns what cost makes of the process of each pull. used is its
// processor time for each event.
func liveCost(senders, n int, cost func(t *testing.T, pid int, used time.Duration) float64) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		const parts = 4
		var used [2]time.Duration
		routes := startLiveRoutes(t, sides)
		for turn := range 2 * parts {
			which, first := sideOfTurn(turn), turn/2*n/parts
			r := routes[which]
			before := processorTime(t, r.home.cmd.Process.Pid)
			share(t, r.home.relay.connections(t, senders), n/parts, func(c *connection, i int) error { return r.send(c, first+i) })
			used[which] += processorTime(t, r.home.cmd.Process.Pid) - before
			figures[which].value = cost(t, r.home.cmd.Process.Pid, used[which]/time.Duration(n))
		}
		return figures
	}
}

func microseconds(_ *testing.T, _ int, used time.Duration) float64 { return used.Seconds() * 1e6 }

// highestMemory returns the peak of the resident memory of a process, in MiB.
func highestMemory(t *testing.T, pid int, _ time.Duration) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int64
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		t.Fatal(err)
	}
	return mebibytes(kib << 10)
}

// loneDelay measures the median time from a sender to the web server, for n events that each find the relay and pull idle.
func loneDelay(n int) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		for which, r := range startLiveRoutes(t, sides) {
			delays := make([]float64, n)
			r.measure(t, &figures[which], func() {
				share(t, r.home.relay.connections(t, 1), n, func(c *connection, i int) error {
					start := time.Now()
					err := r.send(c, i)
					calls := r.to.calls("/door", http.StatusOK)
					delays[i] = calls[len(calls)-1].At.Sub(start).Seconds() * 1000
					time.Sleep(2 * time.Since(start)) // the relay removes the event meanwhile
					return err
				})
			})
			figures[which].value = middle(delays)
		}
		return figures
	}
}
