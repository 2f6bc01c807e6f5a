package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
)

// changeFlags are the flags of the commands that change single settings.
type changeFlags struct {
	Force bool `help:"Change where the mail is kept, although the mail stays behind."`
	serviceSettings
}

// configSet changes settings.
type configSet struct {
	Assignments []string `arg:"" name:"NAME=VALUE" help:"Variables of settings, with their new values."`
	changeFlags
}

// Run changes all settings or none.
func (c configSet) Run(ctx context.Context) error {
	set := map[string]string{}
	for _, assignment := range c.Assignments {
		typed, value, ok := strings.Cut(assignment, "=")
		if !ok {
			return errors.New("want NAME=VALUE without spaces around the =, and quotes around a value with spaces")
		}
		name, err := config.Name(strings.TrimSpace(typed))
		if err != nil {
			return err
		}
		if set[name], err = entered(name, strings.TrimSpace(value)); err != nil {
			return err
		}
	}
	return c.change(ctx, set)
}

// entered checks a new value. It returns a path in a form that does not depend on the current folder.
func entered(name, value string) (string, error) {
	if strings.ContainsFunc(value, unicode.IsControl) {
		return "", fmt.Errorf("the value of %s has a line break or another control character", name)
	}
	if config.IsRelative(name, value) {
		return filepath.Abs(value)
	}
	if config.IsPath(name) && (strings.HasPrefix(value, "~") || strings.HasPrefix(value, "$")) {
		return value, nil // the file decides what that means
	}
	return value, config.CheckEntered(name, value)
}

// configUnset removes settings from the file.
type configUnset struct {
	Names []string `arg:"" name:"name" help:"Variables of settings."`
	changeFlags
}

// Run also removes a variable that is no setting, if the file has it.
func (c configUnset) Run(ctx context.Context) error {
	file, err := config.ReadFile(c.installation().File)
	if err != nil {
		return cli.AsRoot(err)
	}
	set := map[string]string{}
	for _, name := range c.Names {
		if _, inFile := file.Lookup(name); !inFile {
			if name, err = config.Name(name); err != nil {
				return err
			}
		}
		set[name] = ""
	}
	return c.change(ctx, set)
}

func (f changeFlags) change(ctx context.Context, set map[string]string) error {
	relay := f.installation()
	change := installed.Change{Set: set, Test: func(ctx context.Context, _ config.Config) error { return checkInForce(ctx, relay, set) }}
	if !f.Force {
		change.Check = func(before, after config.Loaded) error {
			return checkMailStays(ctx, relay, before.Config, after.Config)
		}
	}
	_, err := applyChange(ctx, relay, change)
	return err
}

// applyChange makes a change, and says what has happened.
func applyChange(ctx context.Context, relay installed.Relay, c installed.Change) (config.Config, error) {
	after, err := relay.Apply(ctx, c)
	if err != nil {
		return after.Config, cli.AsRoot(err)
	}
	warn(after.Problems...)
	warn(after.Warnings...)
	fmt.Println("wrote", relay.File)
	if relay.HasService() {
		fmt.Println("the relay runs with the new settings")
	} else {
		fmt.Println("no service of holdmail has this file:", relay.RestartCommand())
	}
	return after.Config, nil
}

// checkInForce returns an error if the service overrides one of the settings. A relay without a socket cannot tell.
func checkInForce(ctx context.Context, relay installed.Relay, set map[string]string) error {
	running, _ := askRelay(ctx, relay.Alone().Sockets(), control.InForce)
	for _, s := range running.Values {
		overridden := s.From == config.FromFlag || s.From == config.FromEnvironment && running.File != ""
		if _, changed := set[s.Name]; changed && overridden {
			return fmt.Errorf("the unit of the service sets %s to %q (%s), which overrides the file: see systemctl cat holdmail", s.Name, s.Value, s.From)
		}
	}
	return nil
}

// checkMailStays refuses a change with which the relay would leave its mail behind and begin an empty store.
func checkMailStays(ctx context.Context, relay installed.Relay, before, after config.Config) error {
	if before.Store() == after.Store() || isEmpty(ctx, relay, before) {
		return nil
	}
	if empty, err := appliance.IsEmpty(after); err == nil && !empty {
		return nil
	}
	do := "copy it with holdmail migrate first"
	switch files := before.Engine == "bolt" && after.Engine == "bolt"; {
	case files && relay.Kind == installed.OfSystem:
		do = "move it with sudo holdmail setup --data FOLDER"
	case files:
		do = "stop the relay and move its files first"
	}
	return fmt.Errorf("the mail in %s would stay behind: %s, or add --force; nothing was changed", before.Store(), do)
}

// isEmpty reports whether a store is known to keep nothing. It asks the relay if that has the store open.
func isEmpty(ctx context.Context, relay installed.Relay, c config.Config) bool {
	if empty, err := appliance.IsEmpty(c); err == nil {
		return empty
	}
	s, err := askRelay(ctx, relay.Alone().Sockets(), control.Status)
	return err == nil && !slices.Contains([]bool{s.Store.Messages > 0, s.Store.Policies.Records > 0, s.Webhooks != nil, s.OpenPayload != nil}, true)
}
