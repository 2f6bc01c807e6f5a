package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An event waits for a program that is not there yet, and comes again after exit code 75 and after a crash.
// The program never sees the words of a sender as a command.
func TestEventsWaitForAProgram(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	program, work := filepath.Join(folder, "on-event"), filepath.Join(folder, "work")
	h, path := followRecipe(t, "\n       holdmail hook new site --to exec:"+recipe(program)+"\n\n")
	const event = "$(touch stolen); `touch stolen` \"'\n"
	h.deliver(t, path+"?a=$(touch%20stolen)", event, "X-Test", "$(touch stolen)")
	eventually(t, 3*time.Minute, func() (bool, string) {
		h.alive(t)
		return h.depth(t) == 0, "the event is still at the relay:\n" + h.log.String()
	})

	// The first run says "not now", the second crashes, and the third does the work.
	script := `#!/bin/sh
cd "` + folder + `" || exit 1
echo "$HOLDMAIL_DELIVERY_ID" >>tries
case $(wc -l <tries) in
1) exit 75 ;;
2) kill -9 $$ ;;
*) cat >work ;;
esac
`
	if err := writeProgram(program+".new", []byte(script)); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(program+".new", program); err != nil {
		t.Fatal(err)
	}
	eventually(t, 3*time.Minute, func() (bool, string) {
		h.alive(t)
		got, err := os.ReadFile(work)
		return err == nil && string(got) == event, h.log.String()
	})
	if _, err := os.Stat(filepath.Join(folder, "stolen")); err == nil {
		t.Error("a shell has read the words of the sender")
	}
}
