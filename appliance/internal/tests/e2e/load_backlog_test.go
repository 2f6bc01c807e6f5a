//go:build slow && load

package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// backlogSenders is how many connections fill a relay before a measurement.
const backlogSenders = 64

// backlogText returns a text of 1 KiB that no other number has.
func backlogText(i int) string { return fmt.Sprintf("%01024d", i) }

// eachSide measures one side after the other. The second can be slower, so they alternate in being the first.
func eachSide(measure func(*testing.T, side) figure) measurement {
	first := 1
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		first = 1 - first
		figures[first] = measure(t, sides[first])
		figures[1-first] = measure(t, sides[1-first])
		return figures
	}
}

// run runs the arguments of cmd with the program of the side. It returns the output and the processor time.
func (s side) run(t *testing.T, cmd *exec.Cmd) (printed string, used time.Duration) {
	t.Helper()
	cmd.Path, cmd.Args[0] = s.program, s.program
	stdout, stderr, code := outcomeOf(t, cmd)
	if code != 0 {
		t.Fatalf("%q exits with %d: %s", cmd.Args, code, stderr)
	}
	return stdout, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// timeCommand runs a command that has its files on home. It returns the figure for n messages, and the output. The
// figure leaves out the writes of the relay, but the command waits for them.
func (s side) timeCommand(t *testing.T, home disk, n int, cmd *exec.Cmd) (f figure, printed string) {
	t.Helper()
	s.disk.measure(t, new(faultdisk.Counts), func() {
		home.measure(t, &f.written, func() {
			start := time.Now()
			printed, f.processor = s.run(t, cmd)
			f.value, f.messages = float64(n)/time.Since(start).Seconds(), n
		})
	})
	return f, printed
}

// newPenPal returns a person who uses the program of the side, and has an address at r.
func (s side) newPenPal(t *testing.T, r *relay, env ...string) *penPal {
	t.Helper()
	p := newPenPal(t, env...)
	printed, _ := s.run(t, p.command("identity", "new", "--relay", r.URL))
	p.DID = did.ID(strings.TrimSpace(printed))
	return p
}

// readRate measures one "holdmail read" of n messages that wait at the relay.
func readRate(n int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r, home := s.start(t, wide()...), newDisk(t, s.group)
		ann := s.newPenPal(t, r, "HOME="+home.dir)
		party, err := ann.DID.Party()
		if err != nil {
			t.Fatal(err)
		}
		share(t, r.connections(t, backlogSenders), n, func(c *connection, i int) error {
			packed, err := didcrypt.Anoncrypt(didcrypt.Basic("", ann.DID, backlogText(i), time.Now()), party)
			if err != nil {
				return err
			}
			return c.deposit(packed)
		})
		f, printed := s.timeCommand(t, home, n, ann.command("read", "--json"))
		for i := range n {
			if !strings.Contains(printed, `"`+backlogText(i)+`"`) {
				t.Fatalf("%s has not printed message %d of %d", s.program, i, n)
			}
		}
		return f
	})
}

// correspondents are two people at one relay who use the program of a side.
type correspondents struct {
	side
	ann, ben *penPal
}

// commandTime measures the mean processor time of n commands of each program, in turns. Each call of once runs one
// command, checks its result, and returns its user and system time.
func commandTime(n int, once func(*testing.T, correspondents) time.Duration) measurement {
	return func(t *testing.T, sides [2]side) (figures [2]figure) {
		var people [2]correspondents
		for i, s := range sides {
			r := s.start(t, wide()...)
			people[i] = correspondents{s, s.newPenPal(t, r), s.newPenPal(t, r)}
		}
		for turn := range 2 * n {
			which := sideOfTurn(turn)
			figures[which].value += once(t, people[which]).Seconds() * 1000 / float64(n)
		}
		return figures
	}
}

func showIdentity(t *testing.T, c correspondents) time.Duration {
	printed, used := c.run(t, c.ann.command("identity", "show"))
	if !strings.Contains(printed, string(c.ann.DID)) {
		t.Fatalf("%s shows %q, want %s", c.program, printed, c.ann.DID)
	}
	return used
}

const letterText = "See you at the station."

// sendLetter sends a letter from Ben to Ann. The exit code 0 means that the relay has stored it.
func sendLetter(t *testing.T, c correspondents) time.Duration {
	_, used := c.run(t, c.ben.command("send", string(c.ann.DID), letterText))
	return used
}

// readLetters measures how Ann reads n new letters from Ben.
func readLetters(n int) func(*testing.T, correspondents) time.Duration {
	return func(t *testing.T, c correspondents) time.Duration {
		for range n {
			sendLetter(t, c)
		}
		printed, used := c.run(t, c.ann.command("read"))
		if got := strings.Count(printed, letterText); got != n {
			t.Fatalf("%s prints %d letters, want %d", c.program, got, n)
		}
		return used
	}
}
