//go:build wine && pwsh

package wine

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Wine has no PowerShell, so these tests use PowerShell 7 for Linux, which must be in PATH as pwsh.

// powerShell runs a file as pull does. The console's encoding is not UTF-8, as on Windows.
func powerShell(t *testing.T, folder, file, input string) error {
	cmd := exec.CommandContext(t.Context(), "pwsh", "-NoProfile", "-NonInteractive", "-File", file)
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "LocalAppData="+folder, "LC_ALL=en_US.ISO-8859-1", "POWERSHELL_TELEMETRY_OPTOUT=1")
	cmd.Dir, cmd.Stdin, cmd.Stderr = folder, strings.NewReader(input), t.Output()
	return cmd.Run()
}

func TestThePowerShellScriptOfTheDocsReadsTheBodyAsUTF8(t *testing.T) {
	folder := t.TempDir()
	script := folder + "/on-event.ps1"
	must(t, os.WriteFile(script, []byte(example(t, "A PowerShell script")), 0o600))
	must(t, powerShell(t, t.TempDir(), script, exampleBody))
	must(t, powerShell(t, t.TempDir(), script, "two\r\n\tlines"))
	wantContent(t, folder+"/events.txt", exampleBody+"\ntwo\r\n\tlines\n")

	must(t, os.Remove(folder+"/events.txt"))
	must(t, os.Mkdir(folder+"/events.txt", 0o700))
	if powerShell(t, folder, script, "ring") == nil {
		t.Error("the script ends with exit code 0 although it cannot save the body")
	}
}

func TestTheLinesForWindowsWorkTheSecondTime(t *testing.T) {
	const archive = "holdmail-windows-amd64.zip"
	folder := t.TempDir()
	must(t, os.MkdirAll(folder+"/Microsoft/WindowsApps", 0o700))
	must(t, os.WriteFile(folder+"/install.ps1", []byte(example(t, "Install on Windows")), 0o600))
	pack := []string{"pwsh", "-NoProfile", "-Command", "Compress-Archive holdmail " + archive}
	for _, version := range []string{"old", "new"} {
		release(t, folder, "holdmail.exe", version, archive, pack...)
		must(t, powerShell(t, folder, "install.ps1", ""))
	}
	release(t, folder, "holdmail.exe", "damaged", archive, pack...)
	must(t, os.WriteFile(folder+"/SHA256SUMS", fmt.Appendf(nil, "%064d  %s\n", 0, archive), 0o600))
	if powerShell(t, folder, "install.ps1", "") == nil {
		t.Error("a wrong checksum does not stop the lines")
	}
	wantContent(t, folder+"/Microsoft/WindowsApps/holdmail.exe", "new")
}
