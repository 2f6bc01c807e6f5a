//go:build linux

package installed

import (
	"errors"
	"path/filepath"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// Kind says how a relay was installed.
type Kind int

// The kinds of relay.
const (
	OfSystem Kind = iota // root has installed it, with install.sh or the package
	OfUser               // install.sh has installed it for one user
	Other                // its settings file is in another place
	ByHand               // not installed: only the environment of this command describes it
)

// Relay is a relay that this machine may have. Its file may be missing.
type Relay struct {
	Kind Kind
	File string // its settings file; "" for ByHand

	environment Variables // the variables that the file adds to
	stores      Stores
}

// Stores looks into the store that settings name. The commands pass it in, because the clients import this package too,
// and must not import the engines. The zero value opens no store, which is enough to find files and sockets.
type Stores struct {
	IsEmpty func(config.Config) (bool, error)
	HasMail func(config.Config) bool
}

// WithoutCallerEnv returns the relay without the settings in the environment of this command, if it is a service,
// which does not get them.
func (r Relay) WithoutCallerEnv() Relay {
	if r.HasService() {
		r.environment = r.environment.Without(config.Names()...)
	}
	return r
}

// Load returns the settings with which the relay would start now. Its file overrides the environment of this command,
// except in a container.
// After an error, the result contains what could be loaded.
func (r Relay) Load() (config.Loaded, error) { return r.read(r.stores.IsEmpty) }

// read opens no store if isEmpty is nil.
func (r Relay) read(isEmpty func(config.Config) (bool, error)) (config.Loaded, error) {
	file, unread := r.readFile()
	loaded, err := r.load(file, isEmpty)
	if unread != nil {
		loaded.Config.Settings = nil
		return loaded, unread
	}
	return loaded, err
}

// knownFiles has a *paths.Cache[envfile.File] for each path. read --follow looks for the relay before each new connection.
var knownFiles sync.Map

// readFile returns the settings file, which it reads again only after a change.
func (r Relay) readFile() (envfile.File, error) {
	known, _ := knownFiles.LoadOrStore(r.File, new(paths.Cache[envfile.File]))
	file, err := known.(*paths.Cache[envfile.File]).Get(func() (envfile.File, error) { return envfile.Read(r.File) }, r.File)
	file.Entries, file.Problems = slices.Clone(file.Entries), slices.Clone(file.Problems)
	return file, err
}

func (r Relay) load(file envfile.File, isEmpty func(config.Config) (bool, error)) (config.Loaded, error) {
	var inFile []string
	for i, e := range file.Entries {
		inFile = append(inFile, e.Name)
		if r.Kind != Other && config.IsRelative(e.Name, e.Value) {
			file.Entries[i].Value = filepath.Join(file.StartFolder(), e.Value)
		}
	}
	if r.How() == status.Container { // the relay has the environment of this command
		inFile = nil
	}
	return config.Sources{Environ: r.environment.Without(inFile...).Environ(), File: file, IsEmpty: isEmpty}.Load()
}

// WithProblems adds the problems of the file to an error of its settings, since one of them may be the cause.
func WithProblems(err error, loaded config.Loaded) error {
	all := []error{err}
	for _, p := range loaded.Problems {
		all = append(all, errors.New(p))
	}
	return errors.Join(all...)
}

// Sockets returns where the operator's socket of the relay may be.
func (r Relay) Sockets() []string {
	switch r.Kind {
	case ByHand:
		return distinct([]string{config.ControlSocket(r.environment.Environ())})
	case Other: // a service may read such a file, or a relay that was started by hand
		return distinct(append(Relay{Other, r.File, CallerVariables(), r.stores}.sockets(), Relay{Other, r.File, serviceVariables(), r.stores}.sockets()...))
	}
	return r.sockets()
}

// sockets loads the settings no more often than it must, because each send and read looks for a relay.
func (r Relay) sockets() []string {
	file, _ := r.readFile() // a user who may not read the file needs it only if it moves the socket
	if len(file.Entries) == 0 {
		return distinct([]string{config.ControlSocket(r.environment.Environ())})
	}
	// The socket may be in a data folder as systemd reads its name.
	literal, _ := r.load(file, func(config.Config) (bool, error) { return false, errors.ErrUnsupported })
	loaded := literal
	if len(literal.Literal) > 0 {
		loaded, _ = r.load(file, nil)
	}
	return distinct([]string{loaded.Config.ControlSocket, literal.Config.ControlSocket})
}

func distinct(paths []string) (all []string) {
	for _, path := range paths {
		if path != "" && !slices.Contains(all, path) {
			all = append(all, path)
		}
	}
	return all
}
