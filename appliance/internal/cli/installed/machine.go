//go:build linux

package installed

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// Root is the folder that stands for / in all paths of the machine's relay. It is empty in a release, and no flag or
// variable of the environment changes it. Tests set it before they call anything else, or with -ldflags -X.
//
// The folders of the user who runs the program follow HOME and the XDG variables, as in package config. Tests set these
// variables as well.
var Root string

// DefaultFile is the name by which the help and the flag --env-file know SystemFile, whatever Root is.
const DefaultFile = "/etc/holdmail/holdmail.env"

// Path returns where an absolute path of the machine is, which is below Root.
func Path(path string) string { return Root + path }

// SystemFile returns the settings file of the service of the machine.
func SystemFile() string { return Path(DefaultFile) }

// RuntimeFolder returns the folder with the sockets of the service.
func RuntimeFolder() string { return Path("/run/holdmail") }

// StateFolder returns the default data folder of the service, as its settings name it.
func StateFolder() string { return Path("/var/lib/holdmail") }

// PrivateFolder returns where systemd keeps the data of a service with a dynamic user, as release 13 had.
func PrivateFolder() string { return Path("/var/lib/private/holdmail") }

// RealStateFolder returns where the files of StateFolder are. That is a link only if an upgrade could not move them.
func RealStateFolder() string {
	if paths.Exists(SystemUnit("holdmail").DropInFile(PrivateDropIn)) {
		return PrivateFolder()
	}
	return StateFolder()
}

// OnionFolder returns the default folder for the key of the onion address.
func OnionFolder() string { return Path("/var/lib/tor/holdmail") }

// SystemdRuns reports whether systemd manages the machine.
func SystemdRuns() bool { return paths.Exists(Path("/run/systemd/system")) }

// systemctlProgram returns the name by which to run systemctl. With a Root, that is a program below it, because the
// systemctl in PATH would reach the real services.
func systemctlProgram() string {
	if Root == "" {
		return "systemctl"
	}
	return Path("/usr/bin/systemctl")
}

// SudoHome returns the home folder of the user who has called sudo, and false if there is no such user.
func SudoHome() (string, bool) {
	caller, err := user.Lookup(os.Getenv("SUDO_USER"))
	if err != nil {
		return "", false
	}
	return Path(caller.HomeDir), true
}

// ownFile returns the settings file of the user's relay, or "". A container that would read no other file uses the one in
// its data folder, whichever HOME and mounts it has.
func ownFile() string {
	file := usualFile()
	if !hasMountedSettings() {
		file = InVolume(file, settingsName)
	}
	inVolume := filepath.Join(volume(), settingsName)
	if hasVolume() && paths.Exists(inVolume) && !paths.Exists(file) && !(isRoot() && paths.Exists(SystemFile())) {
		return inVolume
	}
	return file
}

func usualFile() string {
	folder, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(folder, "holdmail", settingsName)
}

// UnreadFiles returns the settings files that a container has besides the one in force, which may be "".
func UnreadFiles(inForce string) []string {
	if !hasVolume() {
		return nil
	}
	all := []string{SystemFile(), usualFile(), filepath.Join(volume(), settingsName)}
	for _, formerHome := range []string{Path("/"), volume()} {
		all = append(all, RelayOfUser(formerHome, Stores{}).File)
	}
	return slices.DeleteFunc(distinct(all), func(file string) bool { return !paths.Exists(file) || paths.Same(file, inForce) })
}

// geteuid is a variable so that tests can be root or another user.
var geteuid = os.Geteuid

func isRoot() bool { return geteuid() == 0 }

// InContainer reports whether the program runs as in its image: without systemd and without a home folder, for which
// Docker gives it /, and with a data folder that outlasts the container.
func InContainer() bool {
	return os.Getenv("HOME") == Path("/") && filepath.IsAbs(volume()) && !SystemdRuns()
}

// hasVolume is like InContainer, but also holds for a container with a home folder, which keeps its keys there.
func hasVolume() bool {
	if !filepath.IsAbs(volume()) || SystemdRuns() {
		return false
	}
	return InContainer() || container.Inside() || paths.Exists(Path("/.dockerenv")) || paths.Exists(Path("/run/.containerenv"))
}

func volume() string { return config.Unquoted("HOLDMAIL_DATA", os.Getenv("HOLDMAIL_DATA")) }

// InVolume returns the usual path of a user's file, or in a container the name in the data folder that replaces it. The
// usual path stays if a variable has moved it, or if the owner has mounted it.
func InVolume(usual, name string) string {
	for _, folder := range []string{Path("/.config"), Path("/.local")} {
		if _, below := paths.CutFolder(folder, usual); below && InContainer() && !isMounted(usual, folder, name) {
			return filepath.Join(volume(), name)
		}
	}
	return usual
}

// isMounted reports whether a container has a file, or the folder for it, which the image lacks. A folder that is
// mounted later does not hide the file with that name in the data folder.
func isMounted(file, folder, name string) bool {
	return paths.IsTaken(file) || paths.Exists(folder) && !paths.IsTaken(filepath.Join(volume(), name))
}

const settingsName = "holdmail.env"

// hasMountedSettings reports whether a container's settings are in the file of the machine. Only root would create that.
func hasMountedSettings() bool {
	return paths.Exists(SystemFile()) || isRoot() && isMounted(SystemFile(), filepath.Dir(SystemFile()), settingsName)
}

// giveToVolume gives a file that root has written in a container's data folder to the owner of that folder, who runs the relay.
func giveToVolume(file string) {
	if !hasVolume() || !isRoot() || !paths.Same(filepath.Dir(file), volume()) {
		return
	}
	if folder, err := os.Stat(volume()); err == nil {
		owner := folder.Sys().(*syscall.Stat_t)
		_ = os.Lchown(file, int(owner.Uid), int(owner.Gid)) // a relay that cannot read the file says so
	}
}
