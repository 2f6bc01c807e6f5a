//go:build slow

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhatARebootLosesIsNamed(t *testing.T) {
	t.Parallel()
	memory, r := mountTmpfs(t), newRelay(t)
	settings := filepath.Join(memory, "holdmail.env")
	if err := os.WriteFile(settings, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.Dir, r.Env = newFolderIn(t, memory), append(r.Env, "HOLDMAIL_ENV_FILE="+settings)
	r.start(t)
	says := func(args ...string) string {
		stdout, stderr, _ := outcomeOf(t, r.command(args...))
		return stdout + stderr
	}
	mail, changes := "a reboot loses the mail, because "+r.Dir+" is in memory", "a reboot loses the settings"
	r.logs(t, changes)
	for _, tt := range []struct{ view, said, want string }{
		{"the log", r.log.String(), `level=WARN msg="` + mail + ": move the mail to a disk"},
		{"status", says("status"), mail},
		{"doctor", says("doctor", "relay"), "WRONG " + mail},
		{"doctor", says("doctor", "relay"), "WRONG " + changes},
		{"config set", says("config", "set", "HOLDMAIL_MAX_RECIPIENTS=7"), changes},
		{"backup", says("backup", memory), "a reboot loses the backup"},
		{"doctor --dismiss", says("doctor", "relay", "--dismiss"), "dismissed: " + mail},
	} {
		if !strings.Contains(tt.said, tt.want) {
			t.Errorf("%s lacks %q:\n%s", tt.view, tt.want, tt.said)
		}
	}
}
