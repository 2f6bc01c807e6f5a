package main

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/durable"
)

// resolvedPaths returns the whole paths for those that a settings file abbreviates.
func resolvedPaths(path string, loaded config.Loaded) map[string]string {
	file, _ := config.ReadFile(path) // the caller reads it as well
	paths := map[string]string{}
	for _, s := range loaded.Config.Settings {
		if e, ok := file.Lookup(s.Name); ok && config.IsPath(s.Name) && filepath.IsAbs(s.Value) && !filepath.IsAbs(e.Value) && e.Value != "" && e.Value != "auto" {
			paths[s.Name] = s.Value
		}
	}
	return paths
}

// add adds the assignments for variables that have no value yet.
func (r *wholeRelay) add(environ []string) {
	for _, assignment := range environ {
		if name, value, _ := strings.Cut(assignment, "="); value != "" && !hasVariable(r.Settings, name) {
			r.Settings = config.SetVariable(r.Settings, name, value)
		}
	}
}

var (
	// shownWord matches a word of a list that systemctl shows.
	shownWord = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"|(\S+)`)
	escaped   = regexp.MustCompile(`\\(.)`)
)

func shownWords(list string) (words []string) {
	for _, m := range shownWord.FindAllStringSubmatch(list, -1) {
		words = append(words, escaped.ReplaceAllString(m[1], "$1")+m[2])
	}
	return words
}

// addUnit adds the drop-ins of the service, and the settings that it gets from systemd.
func (r *wholeRelay) addUnit(ctx context.Context) error {
	out, err := r.service.Systemctl(ctx, "show", "--property=Environment,EnvironmentFiles,DropInPaths", "holdmail")
	if err != nil && !r.System { // cron gives a user no connection to systemd
		r.DropIns, _ = filepath.Glob(r.service.DropIn("*.conf"))
		return nil
	}
	var environ []string
	for line := range strings.Lines(out) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name {
		case "DropInPaths":
			r.DropIns = shownWords(value)
		case "Environment":
			environ = append(shownWords(value), environ...)
		case "EnvironmentFiles":
			if path, _, _ := strings.Cut(value, " (ignore_errors"); path != r.SettingsFile {
				text, errRead := durable.TextFile{Path: path}.Read()
				err = errors.Join(err, errRead)
				for _, assignment := range config.Variables(text) { // a later file overrides the settings file
					name, value, _ := strings.Cut(assignment, "=")
					r.Settings = config.SetVariable(r.Settings, name, value)
				}
			}
		}
	}
	r.add(slices.DeleteFunc(environ, func(v string) bool { return strings.HasPrefix(v, config.FileVariable+"=") }))
	return err
}

// addRunning adds the settings that only the running relay knows, such as its flags. It tells nobody its secrets.
func (r *wholeRelay) addRunning(ctx context.Context, socket string) {
	if socket == "" {
		return
	}
	running, _ := control.InForce(ctx, socket) // an earlier version has no answer
	for _, s := range running.Values {
		hidden := s.Name == "CONCH_RELAY_SETUP" || strings.Contains(s.Value, "...@") || s.Name == "ARCHON_REDIS_URL"
		switch {
		case s.From == config.FromDefault && (r.managed || s.Name != "HOLDMAIL_DATA"), r.managed && s.From != config.FromFlag:
		case !hidden:
			r.Settings = config.SetVariable(r.Settings, s.Name, s.Value)
		case !hasVariable(r.Settings, s.Name):
			r.Unknown = append(r.Unknown, s.Name)
		}
	}
}
