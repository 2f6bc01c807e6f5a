//go:build linux

package installed

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
)

// Candidates are the relays that a command may mean, in the order in which to ask them. One is of the kind ByHand, and
// at least one is an installation.
type Candidates []Relay

// Find returns the candidates of a command that was given a settings file, or "". DefaultFile counts as "", except in a
// container that has this file.
//
// A file in an unusual place comes first, and excludes the other installations. Otherwise root prefers the machine's
// installation and other users prefer their own, unless only the other one exists.
func Find(file string, s Stores) Candidates {
	byHand := Relay{ByHand, "", CallerVariables(), s}
	own := Relay{OfUser, ownFile(), CallerVariables(), s}
	system := SystemRelay(s)

	path, err := filepath.Abs(file)
	named := file != "" && err == nil && path != DefaultFile && path != system.File
	switch {
	case named && path != own.File && isRoot():
		return Candidates{{Other, path, system.environment, s}, byHand}
	case named && path != own.File:
		return Candidates{{Other, path, own.environment, s}, byHand}
	case !named && file != "" && hasVolume() && paths.Exists(system.File):
		return Candidates{byHand, system}
	case named, prefersOwn(own, system):
		return Candidates{byHand, own, system}
	}
	if theirs, ok := relayOfSudoCaller(s); ok {
		return Candidates{byHand, system, theirs}
	}
	return Candidates{byHand, system}
}

// SystemRelay returns the installation of the machine. It need not exist.
func SystemRelay(s Stores) Relay { return Relay{OfSystem, SystemFile(), serviceVariables(), s} }

func prefersOwn(own, system Relay) bool {
	if system.isPresent() {
		return !isRoot() && paths.Exists(own.File)
	}
	return paths.Exists(own.File) || own.File != "" && (!isRoot() || InContainer() && !hasMountedSettings())
}

// relayOfSudoCaller returns the installation of the user who has called sudo. Root follows no link to its file.
func relayOfSudoCaller(s Stores) (Relay, bool) {
	home, sudo := SudoHome()
	if !sudo || !isRoot() {
		return Relay{}, false
	}
	theirs := RelayOfUser(home, s)
	stat, err := os.Lstat(theirs.File)
	return theirs, err == nil && stat.Mode().IsRegular()
}

// serviceVariables returns the environment of this command, with the folders that systemd gives the machine's service.
func serviceVariables() Variables {
	v := CallerVariables()
	if v["RUNTIME_DIRECTORY"] == "" && SystemdRuns() {
		v["RUNTIME_DIRECTORY"], v["STATE_DIRECTORY"] = RuntimeFolder(), StateFolder()
	}
	return v
}

// isPresent reports whether an installation has a settings file or a service.
func (r Relay) isPresent() bool { return paths.Exists(r.File) || r.HasService() }

// installations returns the candidates that have a place for a settings file.
func (c Candidates) installations() []Relay {
	return slices.DeleteFunc(slices.Clone(c), func(r Relay) bool { return r.Kind == ByHand })
}

func (c Candidates) byHand() Relay {
	return c[slices.IndexFunc(c, func(r Relay) bool { return r.Kind == ByHand })]
}

// Installation returns the relay whose settings a command changes. It does not depend on what is running.
func (c Candidates) Installation() Relay { return c.installations()[0] }

// Sockets returns the sockets at which a command asks, until a relay answers.
func (c Candidates) Sockets() []string {
	var all []string
	for _, r := range c {
		all = append(all, r.Sockets()...)
	}
	return distinct(all)
}

// FileForServe returns the settings file that holdmail serve reads if it is given none, or "". It never returns the
// file of a service, whose data a second relay must not open. Unlike other commands, root prefers its own file.
func FileForServe() string {
	for _, r := range []Relay{Find(ownFile(), Stores{}).Installation(), Find("", Stores{}).Installation()} {
		if paths.Exists(r.File) && !r.HasService() && (r.Kind == OfUser || isRoot()) {
			return r.File
		}
	}
	return ""
}

// SettingsFile returns the settings file of the installation that the environment means. It need not exist.
func SettingsFile() string { return ofEnvironment().Installation().File }

// Stopped returns the settings of the relay whose store a command opens itself. That is the installation if
// --env-file names it, or if it is the user's own and the environment names no store. Otherwise only root falls back to
// the installation, and only if the relay that root starts by hand has no mail.
func (c Candidates) Stopped() (config.Config, error) {
	installation, environment := c.Installation(), c.byHand().environment
	namesStore := len(environment.Only("HOLDMAIL_DATA", "ARCHON_DIDCOMM_DB")) > 0
	isChosen := installation.Kind == Other || installation.Kind == OfUser && !namesStore
	if !isChosen {
		byHand, _, err := config.Load(config.Flags{}, environment.Environ())
		if err != nil || !isRoot() || installation.stores.HasMail(byHand) {
			return byHand, err
		}
	}
	loaded, err := installation.Load()
	return loaded.Config, err
}

// OwnerOfFiles returns the installation whose settings file and service belong in a whole backup of the relay at a
// socket. An empty socket means the stopped relay. It reports false for a relay that somebody starts by hand. Unlike
// Stopped, it does not look for mail, because a restore begins without any.
func (c Candidates) OwnerOfFiles(socket string) (Relay, bool) {
	r := c.Installation().WithoutCallerEnv()
	switch {
	case r.Kind == Other:
		return r, true
	case socket != "" && r.HasService():
		return r, slices.Contains(r.Sockets(), socket)
	case r.Kind == OfSystem && !isRoot():
		return r, false
	}
	if folder := c.byHand().environment["HOLDMAIL_DATA"]; folder != "" {
		loaded, _ := r.Load() // the result has the data folder even if a value is wrong
		if !paths.Same(folder, loaded.Config.DataFolder) {
			return r, false
		}
	}
	return r, r.isPresent()
}

// Running returns the installation of the relay that answers at a socket, and has these settings. A relay names the
// file that it has read; an older one, or one whose file systemd reads, is known by its socket. Running returns
// Installation and false for a relay without a file.
func (c Candidates) Running(socket string, settings control.Settings) (Relay, bool) {
	for _, r := range c.installations() {
		if r.Kind == Other || r.File == settings.File {
			return r, true
		}
		if settings.File == "" && r.isPresent() && slices.Contains(r.WithoutCallerEnv().Sockets(), socket) {
			return r, true
		}
	}
	return c.Installation(), false
}

// SocketOfFolder returns the socket of the relay that is running in a data folder, or "".
func SocketOfFolder(ctx context.Context, sockets []string, folder string) string {
	for _, socket := range sockets {
		if file := databaseAt(ctx, socket); file != "" && paths.Same(filepath.Dir(file), folder) {
			return socket
		}
	}
	// A relay in a container knows the folder by another name. Root must not follow a link in it.
	own := filepath.Join(folder, "control.sock")
	if info, err := os.Lstat(own); err == nil && info.Mode().Type() == os.ModeSocket && databaseAt(ctx, own) != "" {
		return own
	}
	return ""
}

// databaseAt returns the path of the database of the relay at a socket, or "" if none answers there.
func databaseAt(ctx context.Context, socket string) string {
	s, err := control.Status(ctx, socket)
	if err != nil {
		return ""
	}
	return s.Store.File
}
