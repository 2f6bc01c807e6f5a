package takeover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// decide returns the takeover that is due, or else notes about the relays that stay beside the one that install.sh
// installs. An error means that the installation must not begin. It changes nothing.
func decide(ctx context.Context) (due *move, notes []string, err error) {
	if os.Geteuid() != 0 {
		own := installed.Find(os.Getenv(relayfile.SettingsVariable), relaycli.Stores).Installation()
		return nil, nil, checkOwnPort(ctx, own, "If it is the machine's relay, upgrade that with sudo sh install.sh")
	}
	caller, err := sudoCaller()
	if err != nil {
		return nil, nil, err
	}
	from, err := findSource(caller)
	if err != nil {
		return nil, nil, err
	}
	advice := "To take over a user's relay, run sudo sh install.sh as that user"
	if from != nil {
		vacant, err := machineIsVacant(ctx)
		if err != nil {
			return nil, nil, err
		}
		if vacant {
			due, err = planMove(ctx, from)
			return due, nil, err
		}
		advice = fmt.Sprintf("The machine's relay has mail or settings, so the second relay, of %s, is not taken over; "+
			"to stop that, run systemctl --user disable --now holdmail", caller.name)
		notes = append(notes, fmt.Sprintf("%s has a second relay, with its mail in %s. It was not taken over, because the machine's relay has mail or settings. "+
			"Once you have read its mail, turn it off: systemctl --user disable --now holdmail", caller.name, from.loaded.Config.DataFolder))
	} else if paths.Exists(service().DropInFile(installed.TakeoverDropIn)) {
		return nil, nil, errors.New("a takeover was interrupted: run sudo sh install.sh as the user whose relay it is")
	}
	return nil, append(notes, otherRelays(caller)...), checkOwnPort(ctx, installed.SystemRelay(relaycli.Stores), advice)
}

// otherRelays names the enabled relays of users other than caller, which may be nil.
func otherRelays(caller *account) (notes []string) {
	homes, _ := filepath.Glob(installed.Path("/home/*")) // the pattern is valid
	for _, home := range homes {
		if (caller == nil || !paths.Same(home, caller.home)) && paths.IsTaken(installed.RelayOfUser(home, relaycli.Stores).Service().WantedLink()) {
			notes = append(notes, fmt.Sprintf("%s has a second relay. It is taken over only if its user runs sudo sh install.sh while the machine's relay has no mail and no settings", home))
		}
	}
	return notes
}

// checkOwnPort returns an error if another program has the port of a relay.
func checkOwnPort(ctx context.Context, r installed.Relay, advice string) error {
	loaded, err := r.WithoutCallerEnv().Load()
	if err != nil || holdsPort(ctx, r.Service()) {
		return nil // install.sh reports wrong settings
	}
	if err := checkPort(loaded.Config); err != nil {
		return fmt.Errorf("%w, or set another ARCHON_DIDCOMM_PORT in %s. %s", err, r.File, advice)
	}
	return nil
}

func checkPort(c config.Config) error {
	l, err := net.Listen("tcp", net.JoinHostPort(c.BindAddress, strconv.Itoa(int(c.Port))))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("another relay or program is using port %d: stop it (sudo ss -ltnp shows it)", c.Port)
	}
	if err != nil {
		return nil // the relay explains other errors when it starts
	}
	return l.Close()
}

// holdsPort reports whether a service listens, or systemd keeps its port open until the next start.
func holdsPort(ctx context.Context, u installed.Unit) bool {
	p, _ := u.Properties(ctx, "ActiveState", "NFileDescriptorStore") // none without a systemd
	return p.Value("ActiveState") == "active" || strings.TrimLeft(p.Value("NFileDescriptorStore"), "0") != ""
}
