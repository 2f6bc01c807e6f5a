//go:build slow && load

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// comparison is a row of the table of TestCompare.
type comparison struct {
	name    string
	redis   bool // the row exists for Redis too
	measure func(t *testing.T, start starter) figure
}

// starter starts a relay with an empty store.
type starter func(env ...string) *relay

// figure is one measurement.
type figure struct {
	value     float64
	processor time.Duration // that the relay needs for one deposit or pickup
}

func comparisons() []comparison {
	return []comparison{
		{"deposits of 1 KiB, 16 connections", true, depositRate(1<<10, 16, 10_000)},
		{"deposits of 1 KiB, one connection", true, depositRate(1<<10, 1, 2000)},
		{"deposits of 256 KiB, 16 connections", true, depositRate(256<<10, 16, 1000)},
		{"pickups, 16 connections", true, pickupRate(16, 3000)},
		{"memory when idle, MiB", false, idleMemory},
	}
}

// TestCompare measures two programs in turns, and prints the medians as a Markdown table. See "make compare".
func TestCompare(t *testing.T) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("HOLDMAIL_E2E_ROUNDS"), "5"))
	if err != nil || rounds < 1 {
		t.Fatalf("ROUNDS is %q, want a number above 0", os.Getenv("HOLDMAIL_E2E_ROUNDS"))
	}
	programs := [2]string{programOf(t, os.Getenv("HOLDMAIL_E2E_OLD")), programOf(t, os.Getenv("HOLDMAIL_E2E_NEW"))}
	var table strings.Builder
	for _, engine := range []string{"file", "Redis"} {
		t.Run(engine, func(t *testing.T) {
			for _, c := range comparisons() {
				if engine == "file" || c.redis {
					t.Run(c.name, func(t *testing.T) {
						fmt.Fprintf(&table, "| %s | %s | %s |\n", engine, c.name, cells(c.inTurns(t, programs, engine, rounds)))
					})
				}
			}
		})
	}
	if table.Len() == 0 {
		t.Fatal("no row was measured")
	}
	fmt.Printf("\nMedians of %d rounds, %d processors. A sync of the disk takes %d µs, and the check of a signature %d µs.\n\n",
		rounds, runtime.NumCPU(), syncTime(t).Microseconds(), verifyTime(t).Microseconds())
	fmt.Printf("| store | a second | old | new | new / old | range of that | µs of the old relay | of the new |\n|---|---|%s\n%s\n",
		strings.Repeat("---:|", 6), &table)
}

// programOf returns the path of a binary. name is that path, a commit, or "" for the program that the tests have built.
func programOf(t *testing.T, name string) string {
	t.Helper()
	if name == "" || filepath.IsAbs(name) {
		return cmp.Or(name, binary)
	}
	folder := t.TempDir()
	mustRun(t, exec.Command("git", "-C", "../../..", "archive", "--output", filepath.Join(folder, "source.tar"), "--end-of-options", name))
	mustRun(t, exec.Command("tar", "-C", folder, "-xf", filepath.Join(folder, "source.tar")))
	mustRun(t, exec.Command("env", "CGO_ENABLED=0", "go", "-C", folder, "build", "-buildvcs=false", "-o", "program", "./cmd/holdmail"))
	return filepath.Join(folder, "program")
}

// inTurns measures each program once in each round. They take turns in being the first.
func (c comparison) inTurns(t *testing.T, programs [2]string, engine string, rounds int) (figures [2][]figure) {
	for turn := range 2 * rounds {
		which := (turn + turn/2) % 2
		ok := t.Run([]string{"old", "new"}[which], func(t *testing.T) { // which removes the store at its end
			figures[which] = append(figures[which], c.measure(t, starterOf(t, programs[which], engine)))
		})
		if !ok {
			t.FailNow()
		}
	}
	return figures
}

func starterOf(t *testing.T, program, engine string) starter {
	return func(env ...string) *relay {
		r := newRelay(t, env...)
		if r.Run = []string{program}; engine == "Redis" {
			port := redistest.FreePort(t)
			redistest.New(t, "--port", port, "--bind", "127.0.0.1").Start(t)
			r.Env = append(r.Env, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL=redis://127.0.0.1:"+port)
		}
		r.start(t)
		return r
	}
}

// cells returns the figures of a row. The ratio is the median of those of the rounds, since the speed of a machine drifts.
func cells(figures [2][]figure) string {
	var values, micros [2][]float64
	var ratios []float64
	for round, old := range figures[0] {
		for i := range figures {
			values[i] = append(values[i], figures[i][round].value)
			micros[i] = append(micros[i], float64(figures[i][round].processor.Microseconds()))
		}
		ratios = append(ratios, figures[1][round].value/old.value)
	}
	decimals, times := 0, fmt.Sprintf("%.0f | %.0f", middle(micros[0]), middle(micros[1]))
	if figures[0][0].processor == 0 {
		decimals, times = 1, " | "
	}
	return fmt.Sprintf("%.*f | %.*f | %.2f | %.2f to %.2f | %s",
		decimals, middle(values[0]), decimals, middle(values[1]), middle(ratios), slices.Min(ratios), slices.Max(ratios), times)
}

// middle returns the median.
func middle(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// rate times n calls of do.
func (r *relay) rate(t *testing.T, conns, n int, do func(c *connection, i int) error) figure {
	connections := r.connections(t, conns)
	used, start := r.processorTime(t), time.Now()
	share(t, connections, n, do)
	return figure{float64(n) / time.Since(start).Seconds(), (r.processorTime(t) - used) / time.Duration(n)}
}

// depositRate measures n deposits into mailboxes of ten envelopes each, and fetches all of them afterwards.
func depositRate(size, conns, n int) func(*testing.T, starter) figure {
	return func(t *testing.T, start starter) figure {
		r, mail := start(wide()...), newMailing(t, size, n/10)
		s := r.rate(t, conns, n, mail.deposit)
		if err := mail.checkStored(t, r, n); err != nil {
			t.Fatal(err)
		}
		return s
	}
}

// pickupRate measures how n owners each get a challenge, fetch one envelope, get another challenge and remove it.
func pickupRate(conns, n int) func(*testing.T, starter) figure {
	return func(t *testing.T, start starter) figure {
		r, mail := start(wide()...), newMailing(t, 1<<10, n)
		r.rate(t, conns, n, mail.deposit)
		return r.rate(t, conns, n, func(c *connection, i int) error { return c.pickUp(mail.owners[i]) })
	}
}

// idleMemory measures the highest anonymous memory of a relay with the usual limits, in the two seconds after its start.
func idleMemory(t *testing.T, start starter) figure {
	return figure{value: mebibytes(peakDuring(t, start("HOLDMAIL_RATE_LIMIT=on"), func() { time.Sleep(2 * time.Second) }))}
}
