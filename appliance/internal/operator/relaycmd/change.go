package relaycmd

import (
	"context"
	"fmt"
	"os"
	"regexp"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/status"
)

// changeable returns the settings of a relay, for a command that adds to the named setting. It returns an error if this
// user may not change them, or if the relay gets that setting from elsewhere: a line in the file would then replace it.
func changeable(ctx context.Context, relay installed.Relay, name string) (config.Config, error) {
	if err := relay.MayChange(); err != nil {
		return config.Config{}, err
	}
	loaded, err := relay.WithoutCallerEnv().Load()
	if err != nil {
		return loaded.Config, cli.AsRoot(err)
	}
	for _, s := range loaded.Config.Settings {
		if s.Name == name && s.From == config.FromDefault && isSetElsewhere(ctx, relay, name) {
			return loaded.Config, fmt.Errorf("the relay gets %s from its unit, a credential or its command line, not from %s: change it there, or move it into that file", name, relay.File)
		}
	}
	return loaded.Config, nil
}

// isSetElsewhere reports whether the relay gets a setting from outside its file. It asks the relay, or searches the
// unit if the relay is not running.
func isSetElsewhere(ctx context.Context, relay installed.Relay, name string) bool {
	running, _ := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.InForce)
	for _, s := range running.Values {
		if s.Name == name {
			return s.From == config.FromFlag || s.From == config.FromEnvironment || s.From == config.FromCredential
		}
	}
	if !relay.HasService() {
		return false
	}
	if name == "CONCH_RELAY_SETUP" {
		name += "|relay-setup" // the credential that can hold this setting
	}
	return regexp.MustCompile(`(?m)^[^#\n]*(` + name + `)`).MatchString(relay.Service().Text(ctx))
}

// applyChange makes a change, and says what has happened.
func applyChange(ctx context.Context, relay installed.Relay, c installed.Change) (config.Config, error) {
	if err := checkContainerAllows(c.Set); err != nil {
		return config.Config{}, err
	}
	ctx, stop := cli.UntilHangup(ctx) // a lost SSH connection must not leave an untested change
	defer stop()
	c.Made = relaycli.Changed(ctx)
	after, err := relay.Apply(ctx, c)
	if err != nil {
		return after.Config, cli.AsRoot(err)
	}
	cli.WarnEach(after.Problems)
	cli.WarnEach(after.Warnings)
	if c.HasSecret() {
		cli.WarnIfReadable(relay.File)
	}
	cli.WarnIfInMemory(relay.File, "the settings")
	if cli.IsGuided() && relay.HasService() {
		fmt.Println("ok    settings applied")
		return after.Config, nil
	}
	fmt.Println("wrote", relay.File)
	if relay.HasService() {
		fmt.Println("the relay runs with the new settings")
		return after.Config, nil
	}
	if relay.How() == status.Container {
		warnInContainer(ctx, relay, c.Set, after.Config)
	}
	fmt.Println("no service has this file, so the change is neither in force nor tested:", relay.RestartCommand())
	return after.Config, nil
}

// checkInForce returns an error if the service overrides one of the settings. A relay without a socket cannot tell.
func checkInForce(ctx context.Context, relay installed.Relay, set map[string]string) error {
	running, _ := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.InForce)
	for _, s := range running.Values {
		overridden := s.From == config.FromFlag || s.From == config.FromEnvironment && running.File != ""
		if _, changed := set[s.Name]; changed && overridden {
			return fmt.Errorf("the unit of the service sets %s to %q (%s), which overrides the file: see systemctl cat holdmail", s.Name, s.Value, s.From)
		}
	}
	return nil
}

// checkContainerAllows refuses a new value that the environment of a container would override.
func checkContainerAllows(set installed.Variables) error {
	for _, name := range set.Names() {
		if outside := config.Unquoted(name, os.Getenv(name)); installed.How() == status.Container && outside != "" && set[name] != "" && outside != set[name] {
			return fmt.Errorf("the environment of the container sets %s, which overrides the settings file: change it there; nothing was changed", name)
		}
	}
	return nil
}

// warnInContainer says where a change of a container's settings file will not count.
func warnInContainer(ctx context.Context, relay installed.Relay, set installed.Variables, after config.Config) {
	running, _ := relaycli.AskRelay(ctx, relay.Sockets(), control.InForce)
	if running.File != "" && running.File != relay.File {
		cli.Warn("the running relay reads %s instead: repeat this with --env-file %[1]s", running.File)
	}
	for _, s := range running.Values {
		if set.Has(s.Name) && (s.From == config.FromFlag || s.From == config.FromEnvironment && set[s.Name] == "") {
			cli.Warn("the container also sets %s (%s), which overrides the file: remove it there", s.Name, s.From)
		}
	}
	if after.Engine == "redis" {
		cli.Warn("other containers do not read this file: if several relays share Redis, set this in the environment of all of them")
	}
}
