package service

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
)

// HowToTurnOn introduces the command of TurnOnCommand.
const HowToTurnOn = "macOS loads it at each login. To turn it on now, run"

// File returns the path of the definition of the service.
func File() (string, error) {
	home, err := os.UserHomeDir()
	return filepath.Join(home, "Library", "LaunchAgents", atlogin.Name+".plist"), err
}

// Definition passes on PATH, because that of launchd lacks what Homebrew has installed.
func Definition(program, home string) ([]byte, error) {
	return atlogin.Agent(program, home, os.Getenv("PATH")), nil
}

// session is launchd's name for the login of this user.
func session() string { return fmt.Sprintf("gui/%d", os.Getuid()) }

// TurnOnCommand returns the command that turns the service on.
func TurnOnCommand(file string) string {
	return "launchctl bootstrap " + session() + " " + terminal.ShellWord(file)
}

// TurnOffCommand returns the command that turns the service off.
func TurnOffCommand() string { return "launchctl bootout " + session() + "/" + atlogin.Name }

// restartService also turns on an agent that is not loaded.
func restartService(file string) string {
	return "launchctl kickstart -k " + session() + "/" + atlogin.Name + " || " + TurnOnCommand(file)
}

// StopWith does nothing, because launchd sends SIGTERM.
func StopWith(func()) {}
