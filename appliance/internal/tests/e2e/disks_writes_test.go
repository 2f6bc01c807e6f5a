//go:build long

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// These counts include what the kernel writes back on its own, for example after a sync by another program.

// untimedCard returns a card whose counts do not depend on the speed of the machine. By default, ext4 commits its journal
// every five seconds.
func untimedCard(t *testing.T) *faultdisk.Card {
	t.Helper()
	card := faultdisk.NewCard(t)
	mustRun(t, exec.Command("mount", "-o", "remount,commit=3600", card.Dir))
	return card
}

// depositsOnACard returns the flushes and the bytes that a card gets for each of n deposits of one sender.
func depositsOnACard(t *testing.T, size, n int) (flushes, bytes float64) {
	t.Helper()
	card, r, mail := untimedCard(t), newRelay(t, wide("HOLDMAIL_DISK_FLOOR=0")...), newMailing(t, size, 16)
	r.Dir = filepath.Join(card.Dir, "data")
	r.start(t)
	sender := r.connections(t, 1)
	const before = 16 // by then, each mailbox exists, and so does the redo log if the deposits are small
	share(t, sender, before, mail.deposit)
	got := card.Measure(t, func() {
		share(t, sender, n, func(c *connection, i int) error { return mail.deposit(c, before+i) })
	})
	if err := mail.checkStored(t, r, before+n); err != nil {
		t.Fatal(err)
	}
	flushes, bytes = float64(got.Flushes)/float64(n), float64(got.Bytes)/float64(n)
	t.Logf("a deposit of %d bytes costs %.2f flushes and %.0f bytes", size, flushes, bytes)
	if flushes < 1 {
		t.Errorf("%d deposits were answered after %d flushes", n, got.Flushes)
	}
	return flushes, bytes
}

// The deposits fill the redo log more than once, so the commits that empty it count.
func TestALoneDepositCostsOneFlush(t *testing.T) {
	t.Parallel()
	if flushes, bytes := depositsOnACard(t, 1<<10, 1100); flushes > 1.1 || bytes > 6500 {
		t.Errorf("a deposit costs %.2f flushes and %.0f bytes, want at most 1.1 and 6500", flushes, bytes)
	}
}

// The webhooks fill the redo log of the journal more than once. Release 13 took 3.1 flushes and 72,000 bytes.
func TestALoneWebhookCostsPullOneFlush(t *testing.T) {
	t.Parallel()
	const n = 100
	card := untimedCard(t)
	h, _, hooks := homeWithProgram(t, []string{"--state", filepath.Join(card.Dir, "state")}, "door")
	h.deliver(t, hooks["door"], "creates the redo log")
	h.drained(t)
	got := card.Measure(t, func() {
		for i := range n {
			h.deliver(t, hooks["door"], fmt.Sprint(i, strings.Repeat("x", 8000)))
			h.drained(t)
		}
	})
	t.Logf("%d webhooks cost %d flushes and %d bytes", n, got.Flushes, got.Bytes)
	if got.Flushes < n || got.Flushes > n*13/10 || got.Bytes > n*28_000 {
		t.Errorf("want 1 to 1.3 flushes, and at most 28000 bytes for each")
	}
}

// Release 12, which has no redo log, took 3.03 flushes and 109,568 bytes. The growth of the file counts.
func TestALargeBodyIsWrittenOnce(t *testing.T) {
	t.Parallel()
	if flushes, bytes := depositsOnACard(t, 64<<10, 60); flushes > 3.3 || bytes > 115_000 {
		t.Errorf("a deposit costs %.2f flushes and %.0f bytes, want at most 3.3 and 115000", flushes, bytes)
	}
}

// Release 12 took 23 flushes and 307,200 bytes for the first step, 8 and 360,448 for the last, and nothing for the others.
// The limits leave room for the metadata of ext4, which the kernel may write back at any time, but not for the 2 MiB of a log.
func TestAnIdleRelayWritesLittle(t *testing.T) {
	t.Parallel()
	card, h := untimedCard(t), newHomeComputer(t, "HOLDMAIL_DISK_FLOOR=0")
	h.relay.Dir = filepath.Join(card.Dir, "data")
	h.addHook(t, "sms")
	wantAtMost := func(step string, flushes, bytes int64, do func()) {
		t.Helper()
		got := card.Measure(t, do)
		t.Logf("%s: %d flushes and %d bytes", step, got.Flushes, got.Bytes)
		if got.Flushes > flushes || got.Bytes > bytes {
			t.Errorf("%s: want at most %d flushes and %d bytes", step, flushes, bytes)
		}
	}
	poll := func() { h.pollInVain(t) }
	wantAtMost("the first start", 30, 400_000, func() { h.relay.start(t) })
	poll() // registers the hook, which is a change
	wantAtMost("polls", 2, 32<<10, poll)
	h.relay.stop(t)
	wantAtMost("a later start, and polls", 6, 160_000, func() { // it marks traffic.json as that of a running relay
		h.relay.start(t)
		poll()
	})
	wantAtMost("a poll whose time is saved, and the stop", 14, 450_000, func() {
		h.pollAfterHours(t)
		h.relay.stop(t)
	})
}
