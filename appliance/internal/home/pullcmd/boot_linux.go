package pullcmd

import (
	"os/user"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

// bootHints returns a hint if pull is a service of this user that starts only at a login. That suits a desktop, so it does
// not count as a problem.
func bootHints() []doctor.Finding {
	account, err := user.Current()
	if err != nil || !installed.SystemdRuns() {
		return nil
	}
	unit, err := installed.UserUnit(account, "holdmail-pull")
	if err != nil || !paths.IsTaken(unit.WantedLink()) || paths.Exists(installed.Path("/var/lib/systemd/linger/"+account.Username)) {
		return nil
	}
	return []doctor.Finding{{
		Text: "holdmail pull will not start at boot, and runs only while " + account.Username + " is logged in",
		Hint: "to start it at boot, run sudo loginctl enable-linger " + account.Username,
	}}
}
