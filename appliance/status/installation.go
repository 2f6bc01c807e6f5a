package status

import (
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
)

// Installation says how a relay is installed, and words the commands that work there.
//
// It is "" if that is unknown, as for an older relay, a Go program, or the relay of another machine. An unknown
// installation gets the commands for the machine's service.
type Installation string

// The known installations.
const (
	SystemService Installation = "system"
	UserService   Installation = "user"
	Container     Installation = "container"
	ByHand        Installation = "hand"
)

// Command returns the command that runs holdmail with args for this relay.
func (i Installation) Command(args string) string {
	if i == UserService || i == Container || i == ByHand && !isRootBySudo() {
		return "holdmail " + args
	}
	return "sudo holdmail " + args
}

// isRootBySudo reports whether this process is root's, and sudo finds its program.
func isRootBySudo() bool {
	program, _ := os.Executable() // "" after an error
	return os.Geteuid() == 0 && (os.Getenv("SUDO_USER") != "" || strings.HasPrefix(program, "/usr/"))
}

// Service returns how to start, stop or restart the relay. verb is one of these three words.
func (i Installation) Service(verb string) string {
	switch i {
	case UserService:
		return "systemctl --user " + verb + " holdmail"
	case Container:
		return "docker " + verb + " CONTAINER"
	case ByHand:
		return map[string]string{
			"start":   i.Command("serve") + ", with your usual flags",
			"stop":    "Ctrl-C or kill",
			"restart": "Ctrl-C or kill, then the same command again",
		}[verb]
	}
	return "sudo systemctl " + verb + " holdmail"
}

// Log returns the command that shows the relay's log. It is "" for a relay that was started by hand.
func (i Installation) Log() string {
	switch i {
	case UserService:
		return "journalctl --user-unit holdmail"
	case Container:
		return "docker logs CONTAINER"
	case ByHand:
		return ""
	}
	return "sudo journalctl -u holdmail"
}

// substitutes has what takes the place of a command where the relay cannot become the machine's service.
var substitutes = map[Installation]map[string]string{
	Container: {
		"tor --write":     "the compose file with Tor (docs/docker.md)",
		"setup --backups": "a cron job on the host (docs/docker.md)",
		"setup --data":    "a bind mount (docs/docker.md)",
	},
	ByHand: {
		"tor --write":     "an onion service (docs/tor.md)",
		"setup --backups": "a cron job (docs/backup.md)",
		"setup --data":    "mv while the relay is stopped, and set HOLDMAIL_DATA",
	},
}

// SetUp is like Command for a step that refuses a user's service: the guided set-up, tor --write, setup --backups and
// setup --data. The result may be words instead of a command.
func (i Installation) SetUp(args string) string {
	if i == UserService {
		return "sudo sh install.sh in the folder that you installed from, then " + SystemService.Command(args)
	}
	for step, substitute := range substitutes[i] {
		if strings.HasPrefix(args, step) {
			return substitute
		}
	}
	return i.Command(args)
}

// Permit says how a command gets access to a path for which it lacks the permission.
func (i Installation) Permit(path string) string {
	if i == Container {
		return container.AboutDenied(path)
	}
	return "run this as root (sudo)"
}
