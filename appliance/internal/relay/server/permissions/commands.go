package permissions

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

const restartCommand = "sudo systemctl restart holdmail"

func commands(all ...string) string { return strings.Join(all, " && ") }

var sharedFolder = lazy.Regexp(`^/((boot|dev|etc|home(/[^/]+)?|media|mnt|opt|proc|root|run|srv|sys|tmp|usr(/local)?|var(/lib(/private)?|/log|/tmp)?))?$`)

// IsSharedFolder reports whether a path is a folder of the system or a home folder, which must not be given to the
// relay's user.
func IsSharedFolder(path string) bool { return sharedFolder().MatchString(filepath.Clean(path)) }

// folderAdvice says how the relay gets its data folder and everything in it.
func (a access) folderAdvice() string {
	folder := filepath.Clean(a.config.DataFolder)
	if a.inContainer {
		return "the container's user must own the data folder; " + container.GiveMount(folder, a.user)
	}
	if IsSharedFolder(folder) || !a.service && isBelow(folder, stateFolder) {
		return "the relay needs a data folder that nothing else uses: set HOLDMAIL_DATA"
	}
	var steps []string
	for _, closed := range a.closedFolders(folder) {
		steps = append(steps, "sudo chmod o+x "+terminal.ShellWord(closed))
	}
	if errors.Is(a.permits(folder, unix.F_OK), fs.ErrNotExist) {
		steps = append(steps, "sudo mkdir -p -m 700 "+terminal.ShellWord(folder))
	}
	steps = append(steps, a.giveFolder(folder)...)
	if a.service {
		steps = append(steps, restartCommand)
	}
	return "the relay's user must own this file and the data folder, and be able to reach them; run: " + commands(steps...)
}

// giveFolder returns commands that follow no link in the folder. The folder itself may be one.
func (a access) giveFolder(folder string) []string {
	owner, word := fmt.Sprint(a.user), terminal.ShellWord(folder+"/")
	if a.service {
		owner = "--reference=" + stateFolder + "/"
	}
	return []string{"sudo chown -R " + owner + " " + word, "sudo chmod -R u+rwX " + word}
}

// closedFolders returns the first folder above a path that the relay cannot enter, and those between it and the path,
// of which it cannot know.
func (a access) closedFolders(path string) (closed []string) {
	for folder := filepath.Dir(path); folder != filepath.Dir(folder); folder = filepath.Dir(folder) {
		if errors.Is(a.permits(folder, unix.X_OK), fs.ErrPermission) {
			closed = append(closed, folder)
		}
	}
	slices.Reverse(closed)
	return closed
}

// namedFile is a file that a setting names.
type namedFile struct {
	relayfile.File
	path string
}

// unreadableFiles returns the files that the settings name and the relay cannot read, apart from files in the data folder.
func (a access) unreadableFiles() (files []namedFile) {
	for _, f := range relayfile.All() {
		path := f.Path(a.config, a.variables)
		if path == "" || isBelow(path, a.config.DataFolder) {
			continue
		}
		if err := a.permits(path, unix.R_OK); errors.Is(err, fs.ErrPermission) || err != nil && a.sandboxHides(path) {
			files = append(files, namedFile{f, path})
		}
	}
	return files
}

// filesAdvice says how the relay gets to read all files that its settings name, if the failed one is among them.
func (a access) filesAdvice(failed string) string {
	files := a.unreadableFiles()
	if !slices.ContainsFunc(files, func(f namedFile) bool { return f.path == failed }) {
		return ""
	}
	var words, open []string
	reachable := true
	for _, f := range files {
		words = append(words, terminal.ShellWord(f.path))
		reachable = reachable && a.permits(f.path, unix.F_OK) == nil
		for _, closed := range a.closedFolders(f.path) {
			open = append(open, "sudo chmod o+x "+terminal.ShellWord(closed))
		}
	}
	all := strings.Join(slices.Compact(words), " ")
	switch {
	case a.inContainer:
		return "the container's user must be able to read this file; " + container.GiveMount(failed, a.user)
	case !a.service:
		return "the relay's user must be able to read this file; run: " +
			commands(append(slices.Compact(open), fmt.Sprint("sudo chown ", a.user, " ", all), "sudo chmod u+r "+all)...)
	case !reachable:
		return "the service cannot reach this folder, so it needs a copy; now and after each change of the file, run: " + a.copyCommand(files)
	case isBelow(failed, stateFolder):
		return "the relay's user must own this file; run: " + commands(append(a.giveFolder(stateFolder), restartCommand)...)
	}
	return "the user of the service may change, so it needs a group that can read this file; run: " + groupCommand(all)
}

func groupCommand(files string) string {
	const group, dropIns = "holdmail-tls", "/etc/systemd/system/holdmail.service.d"
	return commands(
		"sudo groupadd --force --system "+group, "sudo chgrp "+group+" "+files, "sudo chmod g+r "+files, "sudo mkdir -p "+dropIns,
		"{ echo '[Service]'; echo SupplementaryGroups="+group+"; } | sudo tee "+dropIns+"/group.conf",
		"sudo systemctl daemon-reload", restartCommand,
	)
}

// copyCommand copies files into the data folder, and changes their settings. A comment at its end names the changes that
// the operator must make by hand: holdmail config set refuses SSL_CERT_FILE, and a URL may contain a password.
func (a access) copyCommand(files []namedFile) string {
	var steps []string
	var set, byHand string
	for _, f := range files {
		copied := filepath.Join(a.config.DataFolder, f.Name)
		steps = append(steps, "sudo install -bT -m 600 "+terminal.ShellWord(f.path)+" "+terminal.ShellWord(copied))
		switch {
		case f.Parameter != "":
			byHand += " # then set " + f.Parameter + "=" + terminal.ShellWord(copied) + " in " + f.Setting
		case !slices.Contains(config.Names(), f.Setting):
			byHand += " # then set " + f.Setting + "=" + terminal.ShellWord(copied) + " in the settings file"
		default:
			set += " " + terminal.ShellWord(f.Setting+"="+copied)
		}
	}
	steps = append(steps, a.giveFolder(filepath.Clean(a.config.DataFolder))[0])
	if set != "" {
		steps = append(steps, "sudo holdmail config set"+set)
	}
	return commands(steps...) + byHand
}
