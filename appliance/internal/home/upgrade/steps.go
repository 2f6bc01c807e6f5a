package upgrade

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

const (
	docsURL   = "https://github.com/holdmail/holdmail/blob/main/docs/"
	goInstall = "go install github.com/holdmail/holdmail/cmd/holdmail@latest"
	newSource = "run git pull in your checkout of holdmail, or unpack a newer archive, and then run "
	uninstall = "sh install.sh --uninstall in your checkout or unpacked archive of holdmail"
)

// steps returns how to upgrade the program, and how to remove it. No installation keeps a record, so the place of the
// program decides.
func (p program) steps() (upgrade, removal string) {
	byHand := "stop holdmail, remove its services if it has any, and delete " + cmp.Or(p.path, "the program")
	if p.system != "linux" {
		return p.desktopSteps(), byHand
	}
	folder := filepath.Dir(p.path)
	switch {
	case p.isAt("usr/bin/holdmail") && p.has("var/lib/dpkg/info/holdmail.list"):
		return "download a newer " + p.debName() + ", and run sudo apt install ./" + p.debName(), "run sudo apt remove holdmail"
	case p.isAt("usr/bin/holdmail") && p.getenv("SUPERVISOR_TOKEN") != "":
		return "copy a newer packaging/home-assistant to /addons/holdmail, and update the app in Home Assistant's settings",
			"make a backup, and remove the app in Home Assistant's settings"
	case p.isAt("holdmail"):
		return "make a backup, run git pull in your checkout, and then docker compose up --detach --build, which keeps the volume; on Umbrel, update the app",
			"make a backup, and run docker compose down; on Umbrel, remove the app"
	case strings.HasPrefix(filepath.Base(folder), "holdmail") && p.has("etc/yunohost/apps/"+filepath.Base(folder)):
		app := terminal.ShellWord(filepath.Base(folder))
		return "run sudo yunohost app upgrade " + app + " --file FOLDER with the folder of a newer package", "make a backup, and run sudo yunohost app remove " + app
	case p.isAt("usr/local/bin/holdmail") && p.has("etc/holdmail/holdmail.env"):
		return newSource + "sudo sh install.sh there", "run sudo " + uninstall
	case p.isFromGoInstall():
		return "run " + goInstall + ", and restart holdmail if it is running", byHand
	}
	if installer, removal := p.installerFor(folder); installer != "" {
		return newSource + installer + " there", cmp.Or(removal, byHand)
	}
	return "replace " + cmp.Or(p.path, "the program") + " with a newer build and restart it, or install holdmail with sh install.sh in an up-to-date checkout (git pull)", byHand
}

// installerFor returns the call of install.sh that writes the program into folder, or "" if the installer has not put it
// there. A machine without a relay stays without one. removal is "" if the installer cannot remove the program.
func (p program) installerFor(folder string) (call, removal string) {
	prefix := filepath.Dir(folder)
	switch {
	case filepath.Base(folder) != "bin":
		return "", ""
	case filepath.Base(prefix) == ".local":
		usual := filepath.Join(filepath.Dir(prefix), ".config", "holdmail", "holdmail.env") // under sudo, userSettings is root's file
		if paths.Exists(p.userSettings) || paths.Exists(usual) {
			return "sh install.sh", "run " + uninstall
		}
		return "sh install.sh --pull", "run " + uninstall
	case p.isAt("usr/local/bin/holdmail"):
		return "sudo sh install.sh --prefix /usr/local", "run sudo " + uninstall
	case paths.Exists(filepath.Join(prefix, "share", "man", "man1", "holdmail.1")):
		return "sh install.sh --prefix " + terminal.ShellWord(prefix), ""
	}
	return "", ""
}

// desktopSteps returns the steps for macOS and Windows.
func (p program) desktopSteps() string {
	archive := "holdmail-macos-" + p.processor + ".tar.gz"
	if p.system == "windows" {
		archive = "holdmail-windows-" + p.processor + ".zip"
	}
	step := "replace " + cmp.Or(p.path, "the program") + " with the program from a newer " + archive
	if p.isFromGoInstall() {
		step = "run " + goInstall
	}
	return "turn holdmail pull off if it runs, " + step + ", and turn it on again, as " + docsURL + "desktops.md shows"
}

func (p program) debName() string {
	if p.processor == "arm" {
		return "holdmail_armhf.deb"
	}
	return "holdmail_" + p.processor + ".deb"
}

// isFromGoInstall reports whether Go has downloaded the source code. Only then does the module have a checksum.
func (p program) isFromGoInstall() bool { return p.build.Main.Sum != "" }

func (p program) isAt(path string) bool { return p.path == filepath.Join(p.root, path) }

func (p program) has(path string) bool { return paths.Exists(filepath.Join(p.root, path)) }
