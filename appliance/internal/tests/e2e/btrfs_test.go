//go:build slow

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage/disktest"
)

func TestDoctorsCommandEndsCopyOnWrite(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t), newWallet(t)
	mustDeposit(t, r, envelope(30_000, "mail", ann))
	r.stop(t)
	folder := filepath.Join(disktest.Btrfs(t), "Ann's mail")
	disktest.Run(t, "cp", "--archive", r.Dir, folder)
	r.Env = append(r.Env, "HOLDMAIL_DATA="+folder, "HOLDMAIL_CONTROL="+filepath.Join(r.Dir, "control.sock"))
	r.start(t)
	advice := func() string {
		out, _ := r.command("doctor", "relay").CombinedOutput() // other checks may fail here
		_, rest, _ := strings.Cut(string(out), "start it again: sudo ")
		command, _, _ := strings.Cut(rest, "\n")
		return command
	}
	command := advice()
	if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err == nil {
		t.Fatalf("%q succeeds while the relay runs, want a refusal: %s", command, out)
	}
	r.stop(t)
	disktest.Run(t, "sh", "-c", command)
	if err := disktest.OverwriteWhenFull(t, filepath.Join(folder, "holdmail.db")); err != nil {
		t.Error(err)
	}
	r.start(t)
	if again := advice(); again != "" {
		t.Errorf("doctor still advises %s", again)
	}
	if out := mustRun(t, r.command("status", "--json")); !strings.Contains(strings.ReplaceAll(out, " ", ""), `"messages":1,`) {
		t.Errorf("the status is %s, want one message", out)
	}
}
