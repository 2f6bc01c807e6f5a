package relaydoctor

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
)

// troubleshooting explains the errors of a relay that does not start.
const troubleshooting = "https://github.com/holdmail/holdmail/blob/main/docs/troubleshooting.md"

// StoppedRelay is a relay that is not running.
type StoppedRelay struct {
	File    string // the settings file of its service
	Invalid error  // why its settings are invalid, or nil
	Address string // where it would listen
	Folder  string // its data folder; "" if the settings name none
	Failure string // last error of its service; "" if that did not fail

	Installation status.Installation // decides which commands are advised
}

// Stopped checks why a relay is not running.
func Stopped(r StoppedRelay) []doctor.Finding {
	var f findings
	if restoreIsUnfinished(r.File) {
		f.Wrong(problemkind.CannotStart, "run holdmail restore again, with the same backup", "a restore is not finished, so the relay does not start")
		return f.Findings
	}
	if r.Invalid != nil {
		f.Wrong(problemkind.CannotStart, "correct "+r.File+", or the flags and variables of your own relay", "%v", r.Invalid)
	} else if _, err := os.Stat(r.Folder); r.Folder != "" && errors.Is(err, fs.ErrNotExist) {
		f.Wrong(problemkind.CannotStart, "mount its disk, or correct HOLDMAIL_DATA; the service then starts within a minute", "the folder with the mail, %s, is missing", r.Folder)
	} else if err := listen(r.Address); errors.Is(err, syscall.EADDRINUSE) {
		f.Wrong(problemkind.CannotStart, "stop that program (sudo ss -ltnp shows it), or set ARCHON_DIDCOMM_PORT to a free port; if it is a relay, name its socket with --socket",
			"another program uses the relay's address, %s", r.Address)
	} else if r.Failure != "" {
		f.Wrong(problemkind.CannotStart, "look for this message in "+troubleshooting, "the service cannot start: %s", r.Failure)
	}
	f.Wrong(problemkind.NotRunning, startAdvice(r.Installation), "no relay is running on this machine")
	return f.Findings
}

func startAdvice(how status.Installation) string {
	start := "run " + how.Service("start")
	switch how {
	case status.ByHand:
		return start
	case "":
		start += ", or holdmail serve for a relay of your own"
	}
	return start + "; " + how.Log() + " shows why the service stopped"
}

// UnfinishedRestore is the name of a drop-in that the service has from the first change of a restore to the last.
const UnfinishedRestore = "restore-is-unfinished.conf"

// restoreIsUnfinished looks at the service that has a settings file in /etc or in a user's .config.
func restoreIsUnfinished(file string) bool {
	for _, manager := range []string{"system", "user"} {
		if _, err := os.Stat(filepath.Join(file, "../../systemd", manager, "holdmail.service.d", UnfinishedRestore)); err == nil {
			return true
		}
	}
	return false
}

// listen returns an error if no program could listen at an address now.
func listen(address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return l.Close()
}
