package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torcmd"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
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
	}
	if isMounted := s.EnvFile != "" && service.How() == status.Container; isInstalled || isMounted { // a restore writes no mounted file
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
	file, err := envfile.Parse(r.SettingsFile, []byte(r.Settings))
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

// resolvedPaths returns the absolute form of each relative or abbreviated path in a settings file, by variable.
func resolvedPaths(path string, loaded config.Loaded) map[string]string {
	file, _ := envfile.Read(path) // the caller reads it as well
	paths := map[string]string{}
	for _, s := range loaded.Config.Settings {
		if e, ok := file.Lookup(s.Name); ok && config.IsPath(s.Name) && filepath.IsAbs(s.Value) && !filepath.IsAbs(e.Value) && e.Value != "" && e.Value != "auto" {
			paths[s.Name] = s.Value
		}
	}
	expanded := installed.ParseVariables(loaded.Environ)
	for _, f := range relayfile.All() { // SSL_CERT_FILE is not among the settings above
		path := f.Path(loaded.Config, expanded)
		if e, ok := file.Lookup(f.Setting); ok && !installed.IsSetting(f.Setting) && filepath.IsAbs(path) && !filepath.IsAbs(e.Value) {
			paths[f.Setting] = path
		}
	}
	return paths
}

// add adds the variables that have a value, unless the settings have them already.
func (r *wholeRelay) add(v installed.Variables) {
	present := installed.FileVariables(r.Settings)
	added := maps.Clone(v)
	maps.DeleteFunc(added, func(name, value string) bool { return value == "" || present.Has(name) })
	r.Settings = recovery.AddVariables(r.Settings, added)
}

// set adds variables to the settings, or replaces their values. A replacement reads the whole text, so an unknown variable,
// of which there may be any number, gets a later line instead.
func (r *wholeRelay) set(v installed.Variables) {
	present, added := installed.FileVariables(r.Settings), installed.Variables{}
	known := config.Names()
	for _, name := range v.Names() {
		switch {
		case present.Has(name) && present[name] == v[name]:
		case present.Has(name) && slices.Contains(known, name):
			r.Settings = envfile.SetVariable(r.Settings, name, v[name])
		default:
			added[name] = v[name]
		}
	}
	r.Settings = recovery.AddVariables(r.Settings, added)
}

// addRunning adds the settings that only the running relay knows, such as the flags that a script gives it.
func (r *wholeRelay) addRunning(ctx context.Context, socket string) {
	if socket != "" {
		running, _ := control.InForce(ctx, socket) // an older relay does not answer this call
		r.addInForce(running.Values)
	}
}

// addInForce adds the values that the running relay reports. The relay masks secrets, so these are recorded as unknown. So
// is a path from the system service: a compromised relay could otherwise choose a file for root to read.
func (r *wholeRelay) addInForce(values []control.Setting) {
	for _, s := range values {
		hidden := installed.IsMasked(s.Name) || strings.Contains(s.Value, "...@")
		isFile := config.IsPath(s.Name) && (strings.Contains(s.Value, "/") || config.IsRelative(s.Name, s.Value))
		switch {
		case r.flags.Has(s.Name), !installed.IsSetting(s.Name):
		case s.From == config.FromDefault && (r.managed || s.Name != "HOLDMAIL_DATA"), r.managed && s.From != config.FromFlag:
		case r.System && isFile, hidden && !installed.FileVariables(r.Settings).Has(s.Name):
			r.Unknown = append(r.Unknown, s.Name)
		case !hidden:
			r.Settings = envfile.SetVariable(r.Settings, s.Name, s.Value)
		}
	}
}

var (
	// shownWord matches a word of a list that systemctl shows.
	shownWord = lazy.Regexp(`"((?:[^"\\]|\\.)*)"|(\S+)`)
	escaped   = lazy.Regexp(`\\(.)`)
)

// shownWords splits a list that systemctl show prints, and removes its quoting.
func shownWords(list string) (words []string) {
	for _, m := range shownWord().FindAllStringSubmatch(list, -1) {
		words = append(words, escaped().ReplaceAllString(m[1], "$1")+m[2])
	}
	return words
}

// addUnit adds the drop-ins of the service, and the settings that it gets from systemd.
func (r *wholeRelay) addUnit(ctx context.Context) error {
	service := r.service.Service()
	shown, err := service.Properties(ctx, "Environment", "EnvironmentFiles", "DropInPaths", "ExecStart")
	if err != nil && !r.System { // cron gives a user no connection to systemd
		r.DropIns, _ = filepath.Glob(service.DropInFile("*.conf"))
		return nil
	}
	r.DropIns = shownWords(shown.Value("DropInPaths"))
	for _, line := range shown["EnvironmentFiles"] {
		path, _, _ := strings.Cut(line, " (ignore_errors")
		if path != r.SettingsFile {
			variables, errRead := installed.ReadVariables(path)
			err = errors.Join(err, errRead)
			r.set(variables) // a later file overrides the settings file
		}
	}
	environment := installed.ParseVariables(shownWords(shown.Value("Environment")))
	return errors.Join(err, r.addCommand(shown.Value("ExecStart"), environment))
}

// addCommand adds the settings from the service's environment and from its ExecStart. Parameter shown is ExecStart as
// systemctl show prints it.
func (r *wholeRelay) addCommand(shown string, environment installed.Variables) error {
	all := environment.With(installed.FileVariables(r.Settings))
	r.flags = shownFlags(shown, all)
	file := cmp.Or(r.flags[relayfile.SettingsVariable], all[relayfile.SettingsVariable], r.SettingsFile)
	delete(r.flags, relayfile.SettingsVariable)
	r.set(r.flags)
	r.add(environment.Without(relayfile.SettingsVariable))
	if file == r.SettingsFile {
		return nil
	}
	variables, err := installed.ReadVariables(file)
	r.add(variables)
	return err
}

// shownFlags returns the flags of holdmail serve by their variables. systemctl quotes no argument, so a value ends at the
// next flag.
func shownFlags(shown string, environment installed.Variables) installed.Variables {
	_, command, _ := strings.Cut(shown, "argv[]=")
	command, _, _ = strings.Cut(command, " ; ignore_errors=")
	command = os.Expand(command, func(name string) string { return environment[name] })
	flags := installed.Variables{}
	for _, flag := range strings.Split(command, " --")[1:] {
		end := strings.IndexAny(flag, "= ")
		if end < 0 {
			continue
		}
		if name, err := config.Name(flag[:end]); err == nil {
			flags[name] = strings.TrimSpace(flag[end+1:])
		} else if flag[:end] == "env-file" {
			flags[relayfile.SettingsVariable] = strings.TrimSpace(flag[end+1:])
		}
	}
	return flags
}
