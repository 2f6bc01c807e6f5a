package service

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/systemd"
)

// scriptsText lifts the restrictions of the unit. They confine little, since a script can leave them with systemd-run. The
// unit keeps them, so that an upgrade loosens nothing.
const scriptsText = `# By holdmail setup --pull, so that scripts work as they do in your shell.
# To keep a restriction of the service, remove its line here. Setup leaves this file alone once it exists.
[Service]
NoNewPrivileges=no
RestrictSUIDSGID=no
LockPersonality=no
RestrictRealtime=no
SystemCallArchitectures=
LimitDATA=infinity
MemoryMax=infinity
`

// writeScripts gives the drop-in for scripts a text, or removes it for "". One that was found may have the owner's choice, and stays.
func (s pullService) writeScripts(text string) error {
	if s.hasScripts {
		return nil
	}
	return s.unit.WriteDropIn(installed.ScriptsDropIn, text)
}

// printScripts says what writeScripts has done.
func (s pullService) printScripts() {
	if s.hasScripts {
		return
	}
	cli.PrintWritten(s.unit.DropInFile(installed.ScriptsDropIn), true)
	fmt.Println("that file lifts the service's restrictions, so that your scripts can use sudo and all memory; to keep them, empty the file, and run this command again")
}

// Restricted says how to lift the limits that the service of this process puts on scripts. It returns "" if there are none.
func Restricted() string {
	var data unix.Rlimit
	isLimited := unix.Getrlimit(unix.RLIMIT_DATA, &data) == nil && data.Cur != unix.RLIM_INFINITY
	if noSudo, _ := unix.PrctlRetInt(unix.PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0); !systemd.Managed() || noSudo != 1 && !isLimited {
		return ""
	}
	setup := "holdmail setup --pull"
	if RestartCommand() == restartSystemUnit {
		setup = "sudo " + setup + " " + Caller()
	}
	return "the service keeps scripts from using sudo or much memory (NoNewPrivileges, MemoryMax, LimitDATA): " + setup +
		" lifts that, unless you have chosen it in a drop-in of holdmail-pull"
}
