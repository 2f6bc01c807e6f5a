// Package service runs holdmail pull as a service of the system, and names the commands that start and restart it.
//
// It knows nothing of the settings of pull.
package service

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/systemd"
)

const pullUnitName = "holdmail-pull"

// pullUnit returns the unit that runs holdmail pull as a service of the machine.
func pullUnit() installed.Unit { return installed.SystemUnit(pullUnitName) }

// restartSystemUnit is the result of RestartCommand if pull is a service of the machine.
const restartSystemUnit = "sudo systemctl restart holdmail-pull"

// kind returns the kind of service that runs the caller's holdmail pull, or "" if there is none.
func kind() status.Installation {
	system, _ := durable.TextFile{Path: pullUnit().File()}.Read() // a unit that cannot be read counts as missing
	folder, _ := os.UserConfigDir()
	switch {
	case paths.IsTaken(filepath.Join(folder, "systemd/user/default.target.wants", pullUnitName+".service")):
		return status.UserService
	case system != "" && (os.Geteuid() == 0 || unitUser(system) == Caller()):
		return status.SystemService
	}
	return ""
}

// RestartCommand returns the command that restarts the service of holdmail pull, or that sets one up.
func RestartCommand() string {
	switch how := kind(); {
	case installed.How() == status.Container:
		return status.Container.Service("restart")
	case how == status.SystemService:
		return restartSystemUnit
	case how == "" && installed.SystemdRuns():
		return cli.ProgramName() + " setup --pull"
	}
	return "systemctl --user restart holdmail-pull"
}

// LogCommand returns the command that shows the log of the service, or "" if there is no service.
func LogCommand() string {
	if how := kind(); how != "" {
		return how.Log() + "-pull" // the relay's command ends with the name of its unit
	}
	return ""
}

// StartCommand returns the command that makes holdmail pull run.
func StartCommand() string {
	if installed.SystemdRuns() {
		return RestartCommand()
	}
	return cli.ProgramName() + " pull"
}

// TurnOffCommand returns the command that stops the service.
func TurnOffCommand() string { return kind().Service("stop") + "-pull" }

// unitUser returns the name of the user in the text of a unit, or "".
func unitUser(text string) (name string) {
	for _, line := range envfile.Variables(text) {
		if value, ok := strings.CutPrefix(line, "User="); ok {
			name = value
		}
	}
	return name
}

// IsAvailable reports whether this system can run holdmail pull as a service.
func IsAvailable() bool { return installed.SystemdRuns() }

// NotifyStatus gives the service manager a line to show.
func NotifyStatus(text string) error { return systemd.Status(text) }

// NotifyReady tells the service manager that holdmail pull has started.
func NotifyReady() error { return systemd.Ready() }

// UserHome tells root the home folder of the user for whom this machine runs holdmail pull. It returns "" to other
// callers, and if there is no such service.
func UserHome() (string, error) {
	if os.Geteuid() != 0 {
		return "", nil
	}
	text, err := durable.TextFile{Path: pullUnit().File()}.Read()
	if err != nil || unitUser(text) == "" {
		return "", err
	}
	account, err := user.Lookup(unitUser(text))
	if err != nil {
		return "", fmt.Errorf("%s: %w", pullUnit().File(), err)
	}
	return account.HomeDir, nil
}
