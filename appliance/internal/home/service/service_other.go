//go:build !linux

// Package service runs holdmail pull as a service of the system, and names the commands that start and restart it.
//
// It knows nothing of the settings of pull.
package service

import (
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// RestartCommand returns the command that restarts the service of holdmail pull, or that sets one up.
func RestartCommand() string {
	if file, err := File(); err == nil && IsDefined() {
		return restartService(file)
	}
	return cli.ProgramName() + " setup --pull"
}

// StartCommand returns the command that makes holdmail pull run.
func StartCommand() string {
	if IsDefined() {
		return RestartCommand()
	}
	return cli.ProgramName() + " pull"
}

// IsDefined reports whether setup --pull has written a definition. It may not be turned on.
func IsDefined() bool {
	path, err := File()
	return err == nil && paths.Exists(path)
}

// IsAvailable reports whether this system can run holdmail pull as a service.
func IsAvailable() bool { return true }

// NotifyStatus gives the service manager a line to show.
func NotifyStatus(string) error { return nil }

// NotifyReady tells the service manager that holdmail pull has started.
func NotifyReady() error { return nil }

// UserHome returns "", because the service belongs to the user's own login.
func UserHome() (string, error) { return "", nil }

// Restricted returns "", because the service puts no limits on scripts.
func Restricted() string { return "" }
