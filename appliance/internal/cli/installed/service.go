//go:build linux

package installed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// Service returns the unit that runs the relay, if it has one.
func (r Relay) Service() Unit {
	if r.Kind == OfUser {
		return Unit{name: "holdmail", folder: filepath.Join(filepath.Dir(r.File), "../systemd/user"), ofUser: true}
	}
	return SystemUnit("holdmail")
}

// AsSystemService returns the relay as the service of the machine, if its settings file is in an unusual place. It is for
// commands that work only on that service, whose unit then names the file.
func (r Relay) AsSystemService() Relay {
	if r.Kind == Other {
		r.Kind = OfSystem
	}
	return r
}

// HasService reports whether systemd runs the relay.
func (r Relay) HasService() bool {
	switch r.Kind {
	case OfSystem:
		return SystemdRuns() && (paths.Exists(r.Service().File()) || paths.Exists(Path("/usr/lib/systemd/system/holdmail.service")))
	case OfUser:
		return paths.Exists(r.Service().File())
	}
	return false
}

// RestartCommand returns how the operator restarts the relay.
func (r Relay) RestartCommand() string {
	switch {
	case r.How() == status.Container && (r.Kind != Other || r.File == os.Getenv(relayfile.SettingsVariable)):
		return "restart the container"
	case r.Kind == Other:
		return "restart the relay with --env-file " + r.File
	case r.HasService():
		return "run " + r.How().Service("restart")
	case SystemRelay(r.stores).HasService():
		return "restart the relay that you have started by hand; the machine's service has other settings, which need sudo"
	}
	return "restart holdmail serve"
}

// MayChange returns an error that says who must run the command, if this user cannot change the service.
func (r Relay) MayChange() error {
	if r.Kind != OfSystem {
		return nil
	}
	if all := Find("", r.stores).installations(); all[0].Kind == OfSystem && len(all) > 1 && !paths.Exists(r.File) {
		return errors.New("the relay was installed for one user: run this without sudo, or first " + TakeoverStep)
	}
	if !isRoot() && r.How() == status.Container {
		return fmt.Errorf("%s is mounted into the container: edit it outside, and let %s name it", r.File, relayfile.SettingsVariable)
	}
	if !isRoot() {
		return errors.New("run this as root (sudo)")
	}
	return nil
}

// Failure returns why the service failed, as systemctl status shows it. It returns "" if the service did not fail, and
// without systemd.
func (r Relay) Failure(ctx context.Context) string {
	state := r.state(ctx)
	if state.Value("Result") == "success" {
		return ""
	}
	return r.reason(state)
}

// reason returns why the service has failed: the relay's own words, or else what systemd knows, or "".
func (r Relay) reason(state Properties) string {
	exit := state.Value("ExecMainStatus")
	switch {
	case state.Value("StatusText") != "":
		return state.Value("StatusText")
	case exit != "" && exit != "0":
		return fmt.Sprintf("systemd reports %s %s", state.Value("Result"), exit)
	}
	return ""
}

func (r Relay) state(ctx context.Context) Properties {
	state, _ := r.Service().Properties(ctx, "Result", "StatusText", "SubState", "ExecMainStatus") // without systemd there is no state
	return state
}

// Restart returns once the relay accepts mail. The error contains the relay's own reason, if it gave one.
func (r Relay) Restart(ctx context.Context) error {
	err := r.Service().Restart(ctx)
	if err == nil {
		return nil
	}
	// systemd forgets the reason while it retries.
	state := r.state(ctx)
	for strings.HasPrefix(state.Value("SubState"), "start") {
		time.Sleep(200 * time.Millisecond)
		state = r.state(ctx)
	}
	if state.Value("SubState") == "running" {
		return nil // Ctrl-C ends systemctl, but not the start
	}
	if reason := r.reason(state); reason != "" {
		return errors.New(reason)
	}
	return err
}

// TakeoverStep says how a user's relay becomes the service of the machine.
const TakeoverStep = "run sudo sh install.sh in the folder that you installed from, which makes your relay the machine's service, with its mail and settings"

// RelayOfUser returns the installation of the user with a home folder. It need not exist.
func RelayOfUser(home string, s Stores) Relay {
	return Relay{OfUser, filepath.Join(home, ".config/holdmail/holdmail.env"), Variables{"HOME": home}, s}
}

// CheckTakenOver returns an error that names TakeoverStep if the only installed relay is that of this user, or of the
// user who has called sudo. It is for commands that need the service of the machine.
func (c Candidates) CheckTakenOver() error {
	ofUser := false
	for _, r := range c.installations() {
		if r.Kind == Other || r.Kind == OfSystem && r.isPresent() {
			return nil
		}
		ofUser = ofUser || r.Kind == OfUser && r.HasService()
	}
	if !ofUser || !SystemdRuns() {
		return nil
	}
	return errors.New("this needs the machine's service, but the relay was installed for one user: first " + TakeoverStep)
}

// BootProblem returns why a user's service will not start at boot, and the remedy. Both are "" if it will, and for
// other relays.
func (r Relay) BootProblem() (text, remedy string) {
	if r.Kind != OfUser || !r.HasService() {
		return "", ""
	}
	owner := ownerName(r.Service().File())
	switch {
	case !paths.IsTaken(r.Service().WantedLink()):
		return "the relay will not start at boot, because its service is disabled",
			TakeoverStep + "; or run systemctl --user enable holdmail and loginctl enable-linger"
	case owner != "" && !paths.Exists(Path("/var/lib/systemd/linger/"+owner)):
		return fmt.Sprintf("the relay will not start at boot, and runs only while %s is logged in", owner),
			TakeoverStep + "; or run loginctl enable-linger"
	}
	return "", ""
}

// ownerName returns the name of the owner of a file, or "".
func ownerName(path string) string {
	file, err := os.Lstat(path)
	if err != nil {
		return ""
	}
	owner, err := user.LookupId(strconv.FormatUint(uint64(file.Sys().(*syscall.Stat_t).Uid), 10))
	if err != nil {
		return ""
	}
	return owner.Username
}
