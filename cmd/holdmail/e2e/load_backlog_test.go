//go:build slow && load

package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/pack"
)

// backlogSenders is how many connections fill a relay before a measurement.
const backlogSenders = 64

// backlogText returns a text of 1 KiB that no other number has.
func backlogText(i int) string { return fmt.Sprintf("%01024d", i) }

// eachSide returns a measurement that measures one program after the other.
func eachSide(measure func(*testing.T, side) figure) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		return [2]figure{measure(t, sides[0]), measure(t, sides[1])}
	}
}

// timeCommand runs the arguments of cmd with the program of the side, on its disk. It returns the figure for n messages,
// and the output.
func (s side) timeCommand(t *testing.T, n int, cmd *exec.Cmd) (figure, string) {
	t.Helper()
	s = newSide(t, s.program, s.store) // to leave out the syncs of the relay
	words := s.command(t)
	cmd.Path, cmd.Args = words[0], append(words, cmd.Args[1:]...)
	start := time.Now()
	stdout, stderr, code := outcomeOf(t, cmd)
	took := time.Since(start)
	if code != 0 {
		t.Fatalf("%q exits with %d: %s", cmd.Args, code, stderr)
	}
	used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return figure{float64(n) / took.Seconds(), used / time.Duration(n), float64(s.syncs(t)) / float64(n)}, stdout
}

// readRate measures one "holdmail read" of n messages that wait at the relay.
func readRate(n int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r := s.start(t, wide()...)
		ann := newPenPal(t).at(t, r.URL)
		party, err := ann.DID.Party()
		if err != nil {
			t.Fatal(err)
		}
		share(t, r.connections(t, backlogSenders), n, func(c *connection, i int) error {
			packed, err := pack.Anoncrypt(pack.Basic("", ann.DID, backlogText(i), time.Now()), party)
			if err != nil {
				return err
			}
			return c.deposit(packed)
		})
		f, printed := s.timeCommand(t, n, ann.command("read", "--json"))
		for i := range n {
			if !strings.Contains(printed, `"`+backlogText(i)+`"`) {
				t.Fatalf("%s has not printed message %d of %d", s.program, i, n)
			}
		}
		return f
	})
}

// pullRate measures one "holdmail pull --once" of n deliveries to one path, which wait at the relay.
func pullRate(n int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		h, to := pairedHome(t, nil, "HOLDMAIL_HOOK_MAX_LIVE=0", "HOLDMAIL_HOOK_RATE=100000", "HOLDMAIL_HOOK_RATE_PER_ADDRESS=100000"), startProgram(t)
		h.relay.Run = s.command(t)
		h.relay.start(t)
		hook, pull := h.addHook(t, "door"), []string{"pull", "--once", "--relay", h.relay.URL, "--to", to.URL + "/{hook}"}
		mustRun(t, h.holdmail(s.program, pull...)) // registers the hook
		share(t, h.relay.connections(t, backlogSenders), n, func(c *connection, i int) error {
			_, err := c.call(http.MethodPost, hook, "text/plain", []byte(backlogText(i)))
			return err
		})
		f, _ := s.timeCommand(t, n, h.holdmail(s.program, pull...))
		if got, left := len(to.calls("/door", http.StatusOK)), h.depth(t); got != n || left != 0 {
			t.Fatalf("%s has handed over %d deliveries and left %d at the relay, want %d and 0", s.program, got, left, n)
		}
		return f
	})
}
