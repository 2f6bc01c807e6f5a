package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/relaycli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/torcmd"
)

// wholeRelay is the relay on this machine with all of its files.
type wholeRelay struct {
	recovery.Relay
	service installed.Relay
	managed bool                // systemd runs it
	invalid error               // why its settings are invalid, or nil
	flags   installed.Variables // the flags in the service's ExecStart, by variable name
}

// findWhole finds the files and settings of the relay that listens on socket. An empty socket means the stopped relay.
func findWhole(ctx context.Context, s relaycli.ServiceSettings, socket string) (r wholeRelay, err error) {
	service, isInstalled := s.Candidates().OwnerOfFiles(socket)
	r.service = service
	loaded, _ := r.service.Load() // Edit reports a file that cannot be read
	if isInstalled {
		r.managed, r.SettingsFile = r.service.HasService(), r.service.File
		if r.Settings, err = r.service.Edit(resolvedPaths(r.service.File, loaded)); err != nil {
			return r, cli.AsRoot(err)
		}
	}
	r.System = r.managed && r.service.Kind == installed.OfSystem
	environment := installed.CallerVariables()
	if r.managed {
		environment = installed.ParseVariables(loaded.Environ)
		if err := r.addUnit(ctx); err != nil {
			return r, err
		}
	} else {
		r.add(environment.Only(config.Names()...))
	}
	r.addRunning(ctx, socket)
	file, err := config.ParseFile(r.SettingsFile, []byte(r.Settings))
	if err != nil {
		return r, err
	}
	// r.Settings has all settings by now, so the environment supplies only other variables, such as STATE_DIRECTORY.
	loaded, r.invalid = config.Sources{Environ: environment.Without(config.Names()...).Environ(), File: file}.Load()
	r.Config = loaded.Config
	if r.Config.DataFolder == "" {
		return r, errors.New("the relay has no data folder: set HOLDMAIL_DATA")
	}
	r.SettingsFile = cmp.Or(r.SettingsFile, filepath.Join(r.Config.DataFolder, "holdmail.env"))
	r.OnionFolders = append([]string{installed.OnionFolder()}, slices.DeleteFunc(torcmd.Folders(), func(f string) bool { return f == installed.OnionFolder() })...)
	if !r.System {
		r.OnionFolders = append(r.OnionFolders, r.ownOnionFolder())
	}
	return r, nil
}

// ownOnionFolder returns where a restore puts the onion key of a relay other than the system service.
func (r wholeRelay) ownOnionFolder() string {
	return filepath.Join(filepath.Dir(r.SettingsFile), "onion")
}
