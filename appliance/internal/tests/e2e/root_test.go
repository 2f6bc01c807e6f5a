package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// This test is not parallel, because it writes to machineRoot.
func TestTheProgramLooksForTheRelayOnlyBelowTheRoot(t *testing.T) {
	watchSource()
	t.Cleanup(func() {
		os.RemoveAll(machineRoot + "/etc")
		os.RemoveAll(machineRoot + "/run")
	})
	settings := machineRoot + "/etc/holdmail/holdmail.env"
	for _, folder := range []string{filepath.Dir(settings), machineRoot + "/run/systemd/system"} {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(settings, []byte("HOLDMAIL_LOG_LEVEL=warn\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if got := mustRun(t, exec.Command(tested, "config", "check")); got != "ok "+settings+"\n" {
		t.Fatalf("config check printed %q, want ok for %s", got, settings)
	}
	got, _ := exec.Command(tested, "status").CombinedOutput() // fails, and names each socket that it has tried
	want := "no relay is running at " + machineRoot + "/home/.local/state/holdmail/control.sock or " + machineRoot + "/run/holdmail/control.sock: "
	if !strings.Contains(string(got), want) {
		t.Errorf("status printed %q, want %q", got, want)
	}
}
