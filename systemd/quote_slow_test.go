//go:build slow

package systemd_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/systemd"
)

// systemd-analyze fails for a program that does not exist, and prints the unit as it has read it.
func TestSystemdReadsQuotedPathsAsTheyAre(t *testing.T) {
	for _, name := range []string{"My Disk", "100%h", "$HOME ${x}", `Ann's "disk"`, `back\slash\n`, "a:b ; #c", "Büro"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			folder := filepath.Join(dir, name)
			program, file := filepath.Join(folder, "holdmail"), filepath.Join(dir, "quoted.service")
			path := systemd.QuotePath(folder)
			unit := systemd.PullService("root", program) + "[Service]\nBindPaths=" + path + ":" + path + "\nReadWritePaths=" + path +
				"\nExecStartPre=/bin/true " + systemd.Quote(folder) + "\n"
			for _, err := range []error{os.Mkdir(folder, 0o700), os.WriteFile(program, nil, 0o700), os.WriteFile(file, []byte(unit), 0o600)} {
				if err != nil {
					t.Fatal(err)
				}
			}
			cmd := exec.Command("systemd-analyze", "verify", file)
			cmd.Env = append(os.Environ(), "SYSTEMD_LOG_LEVEL=debug")
			out, err := cmd.Output()
			if err != nil {
				t.Fatalf("systemd-analyze: %v, for\n%s", err, unit)
			}
			// It prints arguments as for a shell, before it has turned $$ into $.
			argument := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$\$`).Replace(folder)
			for _, want := range []string{"BindPaths: " + folder + ":" + folder + ":rbind\n", "ReadWritePaths: " + folder + "\n", "/bin/true " + argument} {
				if got := strings.ReplaceAll(string(out), `/bin/true "`, "/bin/true "); !strings.Contains(got, want) {
					t.Errorf("systemd has not read %q:\n%s", want, out)
				}
			}
		})
	}
}
