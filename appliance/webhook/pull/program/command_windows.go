package program

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/internal/runnable"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

const (
	variablesIgnoreCase = true
	maxVariable         = 32767 // characters, with the zero at the end
)

// command returns the command that runs a file for a delivery. It takes interpreters from the system's own folder,
// whatever PATH and COMSPEC say.
func command(ctx context.Context, file string, kind runnable.Kind, d pull.Delivery) (*exec.Cmd, error) {
	system, err := windows.GetSystemDirectory()
	if err != nil {
		return nil, err
	}
	var cmd *exec.Cmd
	attributes, variables := &syscall.SysProcAttr{}, environment(d)
	switch kind {
	case runnable.Binary:
		cmd = exec.CommandContext(ctx, file)
	case runnable.PowerShell:
		cmd = exec.CommandContext(ctx, filepath.Join(system, `WindowsPowerShell\v1.0\powershell.exe`), "-NoProfile", "-NonInteractive", "-File", file)
	default:
		// No quoting protects a % in the path, but cmd does not expand what comes out of a variable. /d leaves out the
		// commands in the registry, /q keeps the lines of the file out of the answer, and /v:off lets a ! be.
		cmd = exec.CommandContext(ctx, filepath.Join(system, "cmd.exe"))
		attributes.CmdLine = `cmd.exe /d /q /v:off /s /c ""%HOLDMAIL_BATCH_FILE%""`
		variables = append(slices.DeleteFunc(variables, isUnsafeForBatch), "HOLDMAIL_BATCH_FILE="+file)
	}
	if slices.ContainsFunc(variables, func(variable string) bool { return len(variable) >= maxVariable }) {
		return nil, syscall.E2BIG
	}
	cmd.SysProcAttr, cmd.Env = attributes, append(ownEnvironment(os.Environ()), variables...)
	return cmd, nil
}

// plainValue has no character with a meaning for cmd.
var plainValue = lazy.Regexp(`^[\w.:~-]+$`)

// isUnsafeForBatch reports whether a variable may have the words of a stranger. cmd puts a variable into a line before it
// parses the line, so a value such as x&ver runs a command. The id comes from the relay, so values are checked too.
func isUnsafeForBatch(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	own := []string{"HOLDMAIL_HOOK", "HOLDMAIL_DELIVERY_ID", "HOLDMAIL_RECEIVED_AT", "HOLDMAIL_REPEAT", "HOLDMAIL_SUPERSEDED"}
	return !slices.Contains(own, name) || !plainValue().MatchString(value)
}
