//go:build slow

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// board is an ARM computer.
type board struct{ name, emulator, env string }

func boards() []board {
	all := []board{
		{"armv6", "qemu-arm-static", "GOARCH=arm GOARM=6"},
		{"armv7", "qemu-arm-static", "GOARCH=arm GOARM=7"},
		{"arm64", "qemu-aarch64-static", "GOARCH=arm64"},
	}
	return sized(all[:1], all)
}

// holdmail builds holdmail for the board, and returns the command that runs it in an emulator.
func (b board) holdmail(t testing.TB) []string {
	t.Helper()
	emulator, err := exec.LookPath(b.emulator)
	if err != nil {
		t.Fatalf("%v; it is in Debian's package qemu-user-static", err)
	}
	path := filepath.Join(t.TempDir(), "holdmail")
	if err := build(path, strings.Fields("CGO_ENABLED=0 "+b.env)...); err != nil {
		t.Fatal(err)
	}
	return []string{emulator, path}
}

// TestOtherArchitecturesRunAndSurviveAKill runs the ARM binaries. Each serves, passes its own selftest,
// and has its mail after a kill.
func TestOtherArchitecturesRunAndSurviveAKill(t *testing.T) {
	for _, b := range boards() {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			r, w := newRelay(t), newWallet(t)
			r.Run = b.holdmail(t)
			r.start(t)
			if out := mustRun(t, r.command("selftest", r.URL)); !strings.Contains(out, "PASS") {
				t.Fatalf("selftest:\n%s", out)
			}
			large, small := envelope(3<<20, "large", w), envelope(700, "small", w)
			for _, e := range [][]byte{large, small} {
				if _, err := r.deposit(e); err != nil {
					t.Fatal(err)
				}
			}
			r.kill(t)
			r.start(t)
			mail, err := r.fetch(w)
			if err != nil || len(mail) != 2 || mail[0].Message != string(large) || mail[1].Message != string(small) {
				t.Fatalf("after a kill there are %d messages, %v; want the two that were deposited", len(mail), err)
			}
			r.stop(t)
		})
	}
}
