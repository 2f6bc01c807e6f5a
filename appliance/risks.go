package appliance

import (
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/torrc"
)

// risksOf returns the places of a relay that may not outlast a reboot or its container.
func risksOf(c config.Config) (all []durable.Risk) {
	if c.Engine == "bolt" {
		if r, found := durable.RiskAt(c.DataFolder, "the mail", "move the mail to a disk with sudo holdmail setup --data FOLDER, which sets HOLDMAIL_DATA"); found {
			all = append(all, r)
		}
	}
	// Settings and keys are at home in the image of a container.
	addIfInMemory := func(path, what, move string) {
		if r, _ := durable.RiskAt(path, what, move); r.Memory {
			all = append(all, r)
		}
	}
	if hasOwnSettings(c) {
		addIfInMemory(c.File, "the settings", "keep that file on a disk")
	}
	if folder := onionFolder(c); folder != "" {
		addIfInMemory(folder, "the key of the onion address", "keep that folder on a disk")
	}
	return all
}

// hasOwnSettings reports whether the relay has a settings file that is no copy. A store of secrets puts its copies into
// /run, or into a read-only mount. For a service of systemd all of /etc is read-only.
func hasOwnSettings(c config.Config) bool {
	if _, err := os.Stat(c.File); err != nil || strings.HasPrefix(c.File, "/run/") {
		return false
	}
	var disk unix.Statfs_t
	return c.StateFolder != "" || unix.Statfs(c.File, &disk) == nil && disk.Flags&unix.ST_RDONLY == 0
}

// onionFolder returns the folder that holdmail tor --write has given the relay's onion service, or "".
func onionFolder(c config.Config) string {
	if c.OnionName == "" {
		return ""
	}
	text, _ := os.ReadFile("/etc/tor/torrc") // Tor may run elsewhere
	for _, folder := range torrc.ServiceDirs(string(text)) {
		if filepath.Base(folder) == "holdmail" {
			return folder
		}
	}
	return ""
}
