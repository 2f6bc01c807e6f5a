//go:build slow

package e2e

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"
)

// day returns the beginning of a day.
func day(year int, month time.Month, day int) time.Time {
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// boardRelay is a relay on a board without a clock chip, with its wallets and what they know of it.
type boardRelay struct {
	*diskRelay
	clock *boardClock
}

func startBoard(t testing.TB, now time.Time, env ...string) boardRelay {
	t.Helper()
	r, clock := newBoard(t, env...)
	clock.reboot(t, now)
	r.start(t)
	return boardRelay{&diskRelay{relay: r, ledger: newLedger(), wallets: []wallet{newWallet(t), newWallet(t)}}, clock}
}

// reboot cuts the power. The clock of the next boot begins at now.
func (b boardRelay) reboot(t testing.TB, now time.Time) {
	t.Helper()
	b.relay.kill(t)
	b.clock.reboot(t, now)
	b.relay.start(t)
}

// set changes the clock while the relay runs. A challenge from before must be valid afterwards.
func (b boardRelay) set(t testing.TB, now time.Time, synced bool) {
	t.Helper()
	live := challenge(t, b.relay)
	b.clock.set(t, now, synced)
	if _, err := b.relay.fetchWith(b.wallets[0], live); err != nil {
		t.Errorf("a challenge is not valid after the clock was set: %v", err)
	}
}

// exchange deposits mail, and compares everything in the relay with what the wallets know.
func (b boardRelay) exchange(t testing.TB) {
	t.Helper()
	for range 2 * len(b.wallets) {
		b.mustDeposit(t, 800)
	}
	b.audit(t)
}

// The clock that tests control is not in the program that ships.
func TestTheProgramHasTheClockOfTheMachine(t *testing.T) {
	t.Parallel()
	board, err := boardBinary()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{binary: false, board: true} {
		program, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(program, []byte("HOLDMAIL_TEST_CLOCK")) != want {
			t.Errorf("%s: want the name of the file that controls the clock in the program for tests only", path)
		}
	}
}

// Whatever the clock shows, mail stays for its whole lifetime, in order. Then it expires.
func TestWrongClocksExpireNoMail(t *testing.T) {
	t.Parallel()
	b := startBoard(t, day(1970, 1, 1), "TZ=Europe/Berlin")
	if out := mustRun(t, b.relay.command("status")); !strings.Contains(out, "not synchronised") {
		t.Errorf("holdmail status does not tell that the clock is wrong:\n%s", out)
	}
	now := time.Now()
	summer := time.Date(2026, 10, 25, 0, 59, 59, 0, time.UTC) // a second before its end
	same := day(2060, 1, 1)
	for _, step := range []struct {
		name   string
		change func(t testing.TB)
	}{
		{"the first boot, in 1970", func(testing.TB) {}},
		{"NTP sets the clock", func(t testing.TB) { b.set(t, now, true) }},
		{"10 days forward", func(t testing.TB) { b.set(t, now.AddDate(0, 0, 10), false) }},
		{"an hour backward", func(t testing.TB) { b.set(t, now.Add(-time.Hour), false) }},
		{"a boot in 1970", func(t testing.TB) { b.reboot(t, day(1970, 1, 1)) }},
		{"a boot in 2060", func(t testing.TB) { b.reboot(t, same) }},
		{"a boot in the same second", func(t testing.TB) { b.reboot(t, same) }},
		{"the end of summer time", func(t testing.TB) {
			b.set(t, summer, false)
			b.exchange(t)
			b.set(t, summer.Add(2*time.Second), false)
		}},
		{"NTP sets the clock again", func(t testing.TB) { b.set(t, time.Now(), true) }},
		{"almost the lifetime of mail", func(t testing.TB) { b.clock.pass(t, 7*24*time.Hour-time.Hour) }},
	} {
		t.Log(step.name)
		step.change(t)
		b.exchange(t)
	}
	b.clock.pass(t, 2*time.Hour)
	b.wantOnly(t, 2) // what was deposited after almost the lifetime
}

// wantOnly fails the test unless each wallet has n messages.
func (b boardRelay) wantOnly(t testing.TB, n int) {
	t.Helper()
	for _, w := range b.wallets {
		if ms, err := b.relay.fetch(w); err != nil || len(ms) != n {
			t.Errorf("%d messages are left, %v; want %d", len(ms), err, n)
		}
	}
}
