package service

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
)

const (
	// HowToTurnOn introduces the command of TurnOnCommand.
	HowToTurnOn = "To turn it on, from the next minute and at each logon, run in PowerShell"
	endTask     = "schtasks /end /tn " + atlogin.Name
)

// File returns the path of the definition of the service.
func File() (string, error) { return cli.DefaultFile("", atlogin.Name+".xml") }

// Definition returns the content of that file.
func Definition(program, home string) ([]byte, error) {
	for _, path := range []string{program, home} {
		if expanded, _ := registry.ExpandString(path); expanded != path || strings.Contains(path, "$(Arg") {
			return nil, fmt.Errorf("the Task Scheduler would take a part of %s for a variable: use a folder with another name", path)
		}
	}
	account, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	return atlogin.Task(program, home, account.User.Sid.String()), nil
}

// TurnOnCommand returns the command that turns the service on.
func TurnOnCommand(file string) string {
	return "schtasks /create /f /tn " + atlogin.Name + " /xml " + terminal.ShellWord(file)
}

// TurnOffCommand returns the command that turns the service off.
func TurnOffCommand() string { return endTask + "; schtasks /delete /f /tn " + atlogin.Name }

// restartService also turns on a task that is missing or disabled.
func restartService(file string) string {
	return endTask + "; schtasks /run /tn " + atlogin.Name + "; if ($LASTEXITCODE) { " + TurnOnCommand(file) + " }"
}

// StopWith calls stop when the parent has ended. That is conhost, and the Task Scheduler ends no other process.
func StopWith(stop func()) {
	parent, err := os.FindProcess(os.Getppid())
	if err != nil {
		return
	}
	go func() {
		if _, err := parent.Wait(); err == nil {
			stop()
		}
	}()
}
