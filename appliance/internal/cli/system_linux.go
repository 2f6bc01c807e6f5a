package cli

import (
	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

const getTermios, setTermios = unix.TCGETS, unix.TCSETS

// shownFolder is how the help names the folder of DefaultFile.
const shownFolder = "~/.config/holdmail/"

// These parts of help texts and messages differ between the systems.
const (
	defaultIsHere      = "; the default is the relay on this machine"
	orElseHere         = ", or else the relay on this machine"
	startTor           = "install and start Tor, or name its SOCKS port with --socks"
	withoutPermissions = "mount that with umask=077"
)

// relayHere returns the settings of the relay that a command calls if it has no URL.
func relayHere() (config.Config, error) { return installed.Listening() }
