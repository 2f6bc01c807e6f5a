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
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// The groups of rows of TestCompare. Most are named after the store of the relay.
const (
	onFile     = "file"
	onRedis    = "Redis"
	onCard     = "slow"     // The file is on the model of an SD card.
	ofCommands = "commands" // The rows measure single commands, against a relay with a file.
)

// cardRounds is the usual number of rounds on the model of a card, where a round takes long and varies little.
const cardRounds = 3

// comparison is a row of the tables of TestCompare.
type comparison struct {
	name string
	on   map[string]measurement // by group
}

// measurement measures the old and the new program once.
type measurement func(t *testing.T, sides [2]side) [2]figure

// side is one of the two programs in a group of rows.
type side struct {
	program, group string
	disk           disk // The relay keeps its file here.
}

// figure is one measurement.
type figure struct {
	value     float64
	messages  int              // The fields below are the sums for this many deposits, pickups or messages.
	processor time.Duration    // The relay or the command has used this much.
	written   faultdisk.Counts // It is zero except on the model of a card.
}

// rates returns the rows that count messages a second, where more is better.
func rates() []comparison {
	fast := func(m measurement) map[string]measurement { return map[string]measurement{onFile: m, onRedis: m} }
	all := func(m, slow measurement) map[string]measurement {
		return map[string]measurement{onFile: m, onRedis: m, onCard: slow}
	}
	disks := func(m measurement) map[string]measurement { return map[string]measurement{onFile: m, onCard: m} }
	card := func(m measurement) map[string]measurement { return map[string]measurement{onCard: m} }
	large := largeStore()
	return []comparison{
		{"deposits of 1 KiB, 16 connections", all(depositRate(1<<10, 16, 10_000), depositRate(1<<10, 16, usualMail))},
		{"deposits of 1 KiB, 16 connections, large store", card(large.deposits(16, 6400, perSecond))},
		{"deposits of 1 KiB, 16 connections, a family's store", card(familyStore().deposits(16, 6400, perSecond))},
		{"deposits of 1 KiB, one connection", all(depositRate(1<<10, 1, 2000), depositRate(1<<10, 1, 160))},
		{"deposits of 256 KiB, 16 connections", fast(depositRate(256<<10, 16, 1000))},
		{"pickups, 16 connections", all(pickupRate(16, 3000), pickupRate(16, 1280))},
		{"pickups, 16 connections, large store", card(large.under(pickupRate(16, 640)))},
		{"read of 1,000 waiting messages", disks(readRate(1000))},
		{"pull of 500 waiting webhooks", disks(pullRate(500))},
		{"live webhooks, 16 senders", all(liveRate(16, 2000), liveRate(16, 320))},
		{"live webhooks, one sender", all(liveRate(1, 500), liveRate(1, 60))},
	}
}

// costs returns the rows where less is better.
func costs() []comparison {
	command := func(m measurement) map[string]measurement { return map[string]measurement{ofCommands: m} }
	crowded := crowdedStore()
	return []comparison{
		{"memory when idle, MiB", map[string]measurement{onFile: idleMemory}},
		{"lone webhooks, ms until the program", map[string]measurement{onFile: loneDelay(100), onCard: loneDelay(20)}},
		{"longest wait of a sender, 5,000 mailboxes, one connection, ms", map[string]measurement{onCard: crowded.deposits(1, 1200, longestMillis)}},
		{"longest wait of a sender, 5,000 mailboxes, 16 connections, ms", map[string]measurement{onCard: crowded.deposits(16, 3200, longestMillis)}},
		{"longest wait of a sender, large store, 16 connections, ms", map[string]measurement{onCard: largeStore().deposits(16, 6400, longestMillis)}},
		{"cold fetch of 30 MB, requests to the card for each MB", map[string]measurement{onCard: coldReads(30, fetchAll)}},
		{"cold backup of 30 MB, requests to the card for each MB", map[string]measurement{onCard: coldReads(30, backUp)}},
		{"live webhooks, 16 senders, KB that pull writes", map[string]measurement{onFile: liveWrites(16, 2000), onCard: liveWrites(16, 320)}},
		{"live webhooks, one sender, KB that pull writes", map[string]measurement{onFile: liveWrites(1, 500), onCard: liveWrites(1, 60)}},
		{"live webhooks, 16 senders, µs of pull's processor time", map[string]measurement{onFile: liveCost(16, 2000, microseconds)}},
		{"live webhooks, 16 senders, MiB of pull's memory", map[string]measurement{onFile: liveCost(16, 2000, highestMemory)}},
		{"hook log of 1,000 webhooks, ms", command(hookLogTime(1000))},
		{"hook log of 10,000 webhooks, ms", command(hookLogTime(10_000))},
		{"identity show, ms of processor time", command(commandTime(20, showIdentity))},
		{"send, ms of processor time", command(commandTime(20, sendLetter))},
		{"empty read, ms of processor time", command(commandTime(20, readLetters(0)))},
		{"read of 45 letters, ms of processor time", command(commandTime(2, readLetters(45)))},
	}
}

// TestCompare measures two programs in turns, and prints the medians as Markdown tables. See "make compare".
func TestCompare(t *testing.T) {
	programs := [2]string{programOf(t, os.Getenv("HOLDMAIL_E2E_OLD")), programOf(t, os.Getenv("HOLDMAIL_E2E_NEW"))}
	for _, program := range programs { // how it came into the page cache changes its resident memory by up to 4 MiB
		mustRun(t, exec.Command("sync", program))
		mustRun(t, exec.Command("dd", "if="+program, "iflag=nocache", "count=0"))
	}
	var rateRows, costRows []comparedRow
	for _, group := range []string{onCard, onFile, onRedis, ofCommands, ofKeptMail, ofFiles, ofForm} {
		t.Run(group, func(t *testing.T) {
			if group == onCard {
				needCard(t)
			}
			rateRows = append(rateRows, compareAll(t, programs, group, rates())...)
			costRows = append(costRows, compareAll(t, programs, group, slices.Concat(costs(), keptMailCosts(), fileCosts(), formCosts()))...)
		})
	}
	if len(rateRows)+len(costRows) == 0 {
		t.Fatal("no row was measured")
	}
	fmt.Printf("\nMedians of %d rounds. %d processors. A sync of the disk takes %.2f ms, and the check of a signature %d µs.\n",
		roundsOn(t, onFile), runtime.NumCPU(), syncTime(t).Seconds()*1000, verifyTime(t).Microseconds())
	fmt.Printf("The rows %q have %d rounds on a model of an SD card: %v for each scattered write, %d MB/s, and %d reads a second.\n",
		onCard, roundsOn(t, onCard), faultdisk.ScatteredWriteTime, faultdisk.BytesPerSecond/1_000_000, time.Second/faultdisk.ReadTime)
	fmt.Println("A ratio differs beyond its noise if its range, from the lowest to the highest round, does not include 1.")
	fmt.Print(rateTable(rateRows), costTable(costRows), writesTable(rateRows), manualTable(rateRows))
}

// compareAll measures the comparisons that a group has.
func compareAll(t *testing.T, programs [2]string, group string, all []comparison) (rows []comparedRow) {
	for _, c := range all {
		if m := c.on[group]; m != nil {
			t.Run(c.name, func(t *testing.T) { rows = append(rows, comparedRow{group, c.name, m.repeat(t, programs, group)}) })
		}
	}
	return rows
}

// roundsOn returns how often each row of a group is measured.
func roundsOn(t *testing.T, group string) int {
	t.Helper()
	asked := os.Getenv("HOLDMAIL_E2E_ROUNDS")
	if asked == "" && group == onCard {
		return cardRounds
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
	return buildCommit(t, name, "")
}

// repeat measures both programs in each round.
func (m measurement) repeat(t *testing.T, programs [2]string, group string) (figures [2][]figure) {
	for round := range roundsOn(t, group) {
		ok := t.Run(strconv.Itoa(round+1), func(t *testing.T) { // which removes the stores at its end
			for i, f := range m(t, [2]side{newSide(t, programs[0], group), newSide(t, programs[1], group)}) {
				figures[i] = append(figures[i], f)
			}
		})
		if !ok {
			t.FailNow()
		}
	}
	return figures
}

func newSide(t *testing.T, program, group string) side {
	return side{program, group, newDisk(t, group)}
}

// start starts a relay on the disk of the side, or on an empty Redis server.
func (s side) start(t *testing.T, env ...string) *relay {
	return s.startRelay(t, newRelay(t, env...))
}

// startRelay is like start for a relay that has its settings.
func (s side) startRelay(t *testing.T, r *relay) *relay {
	r.Run, r.Dir = []string{s.program}, s.disk.dir
	if s.group == onRedis {
		port := redistest.FreePort(t)
		redistest.New(t, "--port", port, "--bind", "127.0.0.1").Start(t)
		r.Env = append(r.Env, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL=redis://127.0.0.1:"+port)
	}
	r.start(t)
	return r
}

// sideOfTurn returns the side for a turn. Each side has one of two turns, and they alternate in being the first.
func sideOfTurn(turn int) int { return (turn + turn/2) % 2 }

// inTurns times n calls of do at each relay. The speed of a machine drifts, so the relays get a tenth of the calls at a
// time.
func inTurns(t *testing.T, sides [2]side, relays [2]*relay, conns, n int, do func(c *connection, i int) error) (figures [2]figure) {
	parts := 10
	if sides[0].group == onCard {
		parts = 2 // a tenth would have so few commits that the first and the last, which are not full, would count
	}
	var took [2]time.Duration
	connections := [2][]*connection{relays[0].connections(t, conns), relays[1].connections(t, conns)}
	for turn := range 2 * parts {
		which, first, end := sideOfTurn(turn), turn/2*n/parts, (turn/2+1)*n/parts
		f := &figures[which]
		sides[which].disk.measure(t, &f.written, func() {
			before, start := relays[which].processorTime(t), time.Now()
			share(t, connections[which], end-first, func(c *connection, i int) error { return do(c, first+i) })
			took[which] += time.Since(start)
			f.processor += relays[which].processorTime(t) - before
		})
	}
	for i := range figures {
		figures[i].value, figures[i].messages = float64(n)/took[i].Seconds(), n
	}
	return figures
}

// depositRate measures n deposits into mailboxes of ten envelopes each, and fetches all of them afterwards.
func depositRate(size, conns, n int) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		relays, mail := [2]*relay{sides[0].start(t, wide()...), sides[1].start(t, wide()...)}, newMailing(t, size, n/10)
		const first = 2 // The first deposit after a start creates the redo log, and the second waits for that.
		for _, r := range relays {
			share(t, r.connections(t, 1), first, mail.deposit)
		}
		figures := inTurns(t, sides, relays, conns, n, func(c *connection, i int) error { return mail.deposit(c, first+i) })
		for i, r := range relays {
			if err := mail.checkStored(t, r, first+n); err != nil {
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
