//go:build slow

package e2e

import (
	"cmp"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// onScreen starts a command with a terminal for all its files, and returns what that shows and its keyboard.
func onScreen(t *testing.T, p *penPal, line string) (screen *output, keys io.Writer, wait func() error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "script", "-qec", "exec "+tested+" "+line, os.DevNull)
	screen = &output{}
	cmd.Env, cmd.Stdout = p.command().Env, screen
	keys, err := cmd.StdinPipe()
	if err := cmp.Or(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	return screen, keys, cmd.Wait
}

func TestAPersonCanStopARemovalByMinutes(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	bob := newPenPal(t).at(t, r.URL)
	bob.getsBacklog(t, r, "mail", 2, 0)
	screen, keys, wait := onScreen(t, bob, "remove --older-than 0.00001m")
	countDown(t, time.Minute, func() (int, string) { return 1 - strings.Count(screen.String(), "m means minutes"), screen.String() })
	io.WriteString(keys, "\x03")
	if wait() == nil {
		t.Errorf("remove has succeeded after Ctrl-C: %s", screen)
	}
	bob.wantAtRelay(t, 2)
	if said := bob.says(t, 0, []string{"remove", "--older-than", "0.00001m"}); strings.Contains(said, "m means") {
		t.Errorf("a script gets %q", said)
	}
	bob.wantAtRelay(t, 0)
}
