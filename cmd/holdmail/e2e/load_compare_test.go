//go:build slow && load

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// The stores of TestCompare.
const (
	onFile     = "file"
	onRedis    = "Redis"
	onSlowDisk = "slow" // a file on a disk whose syncs take syncDelay longer
)

// slowRounds is the usual number of rounds on the slow disk, where a round takes long and varies little.
const slowRounds = 3

// comparison is a row of the table of TestCompare.
type comparison struct {
	name string
	on   map[string]measurement // by store
}

// measurement measures the old and the new program once.
type measurement func(t *testing.T, sides [2]side) [2]figure

// side is one of the two programs on a store.
type side struct {
	program, store string
	trace          string // the file in which strace lists the syncs, on the slow disk
}

// figure is one measurement.
type figure struct {
	value     float64
	processor time.Duration // that the relay needs for one deposit or pickup, or a command for one message
	syncs     float64       // for the same, on the slow disk
}

const memoryRow = "memory when idle, MiB"

func comparisons() []comparison {
	fast := func(m measurement) map[string]measurement { return map[string]measurement{onFile: m, onRedis: m} }
	all := func(m, slow measurement) map[string]measurement {
		return map[string]measurement{onFile: m, onRedis: m, onSlowDisk: slow}
	}
	disks := func(m measurement) map[string]measurement { return map[string]measurement{onFile: m, onSlowDisk: m} }
	return []comparison{
		{"deposits of 1 KiB, 16 connections", all(depositRate(1<<10, 16, 10_000), depositRate(1<<10, 16, 1600))},
		{"deposits of 1 KiB, one connection", all(depositRate(1<<10, 1, 2000), depositRate(1<<10, 1, 60))},
		{"deposits of 256 KiB, 16 connections", fast(depositRate(256<<10, 16, 1000))},
		{"pickups, 16 connections", all(pickupRate(16, 3000), pickupRate(16, 1280))},
		{"read of 1,000 waiting messages", disks(readRate(1000))},
		{"pull of 500 waiting webhooks", disks(pullRate(500))},
		{memoryRow, map[string]measurement{onFile: idleMemory}},
	}
}

// TestCompare measures two programs in turns, and prints the medians as Markdown tables. See "make compare".
func TestCompare(t *testing.T) {
	programs := [2]string{programOf(t, os.Getenv("HOLDMAIL_E2E_OLD")), programOf(t, os.Getenv("HOLDMAIL_E2E_NEW"))}
	var rows []comparedRow
	for _, store := range []string{onFile, onRedis, onSlowDisk} {
		t.Run(store, func(t *testing.T) {
			for _, c := range comparisons() {
				if m := c.on[store]; m != nil {
					t.Run(c.name, func(t *testing.T) { rows = append(rows, comparedRow{store, c.name, m.repeat(t, programs, store)}) })
				}
			}
		})
	}
	if len(rows) == 0 {
		t.Fatal("no row was measured")
	}
	fmt.Printf("\nMedians of %d rounds, and of %d on the slow disk. %d processors. A sync of the disk takes %.2f ms, and %d ms more\n"+
		"on the slow disk. The check of a signature takes %d µs.\n\n%s\nThe new program, for docs/scaling.md:\n\n%s\n",
		roundsOn(t, onFile), roundsOn(t, onSlowDisk), runtime.NumCPU(), syncTime(t).Seconds()*1000, syncDelay.Milliseconds(),
		verifyTime(t).Microseconds(), ratioTable(rows), manualTable(rows))
}

// roundsOn returns how often each row of a store is measured.
func roundsOn(t *testing.T, store string) int {
	t.Helper()
	asked := os.Getenv("HOLDMAIL_E2E_ROUNDS")
	if asked == "" && store == onSlowDisk {
		return slowRounds
	}
	rounds, err := strconv.Atoi(cmp.Or(asked, "5"))
	if err != nil || rounds < 1 {
		t.Fatalf("ROUNDS is %q, want a number above 0", asked)
	}
	return rounds
}

// programOf returns the path of a binary. name is that path, a commit, or "" for the program that the tests have built.
func programOf(t *testing.T, name string) string {
	t.Helper()
	if name == "" {
		return binary
	}
	if err := checkNoRelayInstalled(); err != nil {
		t.Fatal(err)
	}
	if filepath.IsAbs(name) {
		return name
	}
	folder := t.TempDir()
	mustRun(t, exec.Command("git", "-C", "../../..", "archive", "--output", filepath.Join(folder, "source.tar"), "--end-of-options", name))
	mustRun(t, exec.Command("tar", "-C", folder, "-xf", filepath.Join(folder, "source.tar")))
	mustRun(t, exec.Command("env", "CGO_ENABLED=0", "go", "-C", folder, "build", "-buildvcs=false", "-o", "program", "./cmd/holdmail"))
	return filepath.Join(folder, "program")
}

// repeat measures both programs in each round.
func (m measurement) repeat(t *testing.T, programs [2]string, store string) (figures [2][]figure) {
	for round := range roundsOn(t, store) {
		ok := t.Run(strconv.Itoa(round+1), func(t *testing.T) { // which removes the stores at its end
			for i, f := range m(t, [2]side{newSide(t, programs[0], store), newSide(t, programs[1], store)}) {
				figures[i] = append(figures[i], f)
			}
		})
		if !ok {
			t.FailNow()
		}
	}
	return figures
}

func newSide(t *testing.T, program, store string) side {
	return side{program, store, filepath.Join(t.TempDir(), "syncs")}
}

// start starts a relay with an empty store.
func (s side) start(t *testing.T, env ...string) *relay {
	r := newRelay(t, env...)
	if r.Run = s.command(t); s.store == onRedis {
		port := redistest.FreePort(t)
		redistest.New(t, "--port", port, "--bind", "127.0.0.1").Start(t)
		r.Env = append(r.Env, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL=redis://127.0.0.1:"+port)
	}
	r.start(t)
	return r
}

// inTurns times n calls of do at each relay. The speed of a machine drifts, so the relays get a tenth of the calls at a
// time, and take turns in being the first.
func inTurns(t *testing.T, sides [2]side, relays [2]*relay, conns, n int, do func(c *connection, i int) error) (figures [2]figure) {
	parts := 10
	if sides[0].store == onSlowDisk {
		parts = 2 // a tenth would have so few commits that the first and the last, which are not full, would count
	}
	var took, used [2]time.Duration
	syncs := [2]int{sides[0].syncs(t), sides[1].syncs(t)}
	connections := [2][]*connection{relays[0].connections(t, conns), relays[1].connections(t, conns)}
	for turn := range 2 * parts {
		which, first, end := (turn+turn/2)%2, turn/2*n/parts, (turn/2+1)*n/parts
		before, start := relays[which].processorTime(t), time.Now()
		share(t, connections[which], end-first, func(c *connection, i int) error { return do(c, first+i) })
		took[which] += time.Since(start)
		used[which] += relays[which].processorTime(t) - before
	}
	for i := range figures {
		figures[i] = figure{float64(n) / took[i].Seconds(), used[i] / time.Duration(n), float64(sides[i].syncs(t)-syncs[i]) / float64(n)}
	}
	return figures
}

// depositRate measures n deposits into mailboxes of ten envelopes each, and fetches all of them afterwards.
func depositRate(size, conns, n int) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		relays, mail := [2]*relay{sides[0].start(t, wide()...), sides[1].start(t, wide()...)}, newMailing(t, size, n/10)
		figures := inTurns(t, sides, relays, conns, n, mail.deposit)
		for i, r := range relays {
			if err := mail.checkStored(t, r, n); err != nil {
				t.Fatalf("%s: %v", sides[i].program, err)
			}
		}
		return figures
	}
}

// pickupRate measures how n owners each get a challenge, fetch one envelope, get another challenge and remove it.
func pickupRate(conns, n int) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		relays, mail := [2]*relay{sides[0].start(t, wide()...), sides[1].start(t, wide()...)}, newMailing(t, 1<<10, n)
		for _, r := range relays {
			share(t, r.connections(t, backlogSenders), n, mail.deposit)
		}
		return inTurns(t, sides, relays, conns, n, func(c *connection, i int) error { return c.pickUp(mail.owners[i]) })
	}
}

// idleMemory measures the highest anonymous memory of a relay with the usual limits, in the two seconds after its start.
func idleMemory(t *testing.T, sides [2]side) (figures [2]figure) {
	for i := range figures {
		figures[i].value = mebibytes(peakDuring(t, sides[i].start(t, "HOLDMAIL_RATE_LIMIT=on"), func() { time.Sleep(2 * time.Second) }))
	}
	return figures
}
