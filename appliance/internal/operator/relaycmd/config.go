package relaycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/redis"
)

// ConfigCommands are the sub-commands of holdmail config.
type ConfigCommands struct {
	Show  configShow  `cmd:"" default:"withargs" help:"Show the current value of each setting and where it comes from, without secrets. This is the default."`
	Get   configGet   `cmd:"" help:"Print the value that a setting has at the next start, without secrets."`
	Set   configSet   `cmd:"" help:"Change settings and restart the relay. If it does not start, the old settings are restored."`
	Unset configUnset `cmd:"" help:"Reset settings to their defaults, and restart the relay."`
	Check configCheck `cmd:"" help:"Check the settings file. The exit code is 78 if the relay would not start, and 1 if it would start although a line has a mistake."`
}

// configShow prints the settings.
type configShow struct {
	relaycli.RelaySocket
	JSON bool `name:"json" help:"Print one line of JSON."`
}

// Run prints the settings of the running relay, or else the settings for the next start.
func (c configShow) Run(ctx context.Context) error {
	used := ""
	settings, err := relaycli.AskRelay(ctx, c.Sockets(), func(ctx context.Context, socket string) (control.Settings, error) {
		used = socket
		return control.InForce(ctx, socket)
	})
	if err == nil && settings.Values != nil {
		_, found := settingsOfRunning(ctx, c.RelaySocket, used)
		for _, f := range found {
			defer cli.Warn("%s", f.Text)
		}
		return c.print(settings)
	}
	if c.Socket != "" && err != nil {
		return err
	}
	loaded, err := c.Installation().WithoutCallerEnv().Load()
	if loaded.Config.Settings == nil {
		return cli.AsRoot(err)
	}
	settings = control.Settings{File: loaded.Config.File}
	for _, s := range loaded.Config.Settings {
		settings.Values = append(settings.Values, control.Setting(s))
	}
	err = errors.Join(c.print(settings), err)
	cli.Warn("no running relay answered, so these are the settings for the next start")
	cli.WarnEach(loaded.Problems)
	return err
}

// print lists the changed settings first, and the defaults after an empty line.
func (c configShow) print(settings control.Settings) error {
	if c.JSON {
		return json.NewEncoder(terminal.JSON(os.Stdout)).Encode(settings)
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	for _, defaults := range []bool{false, true} {
		for _, s := range settings.Values {
			if (s.From == config.FromDefault) == defaults {
				fmt.Fprintf(table, "%s=%s\t# %s\n", terminal.Line(s.Name), terminal.Text(s.Value), terminal.Text(s.From))
			}
		}
		if !defaults && slices.ContainsFunc(settings.Values, func(s control.Setting) bool { return s.From != config.FromDefault }) {
			fmt.Fprintln(table)
		}
	}
	return table.Flush()
}

// configGet prints one value, for scripts.
type configGet struct {
	Name string `arg:"" help:"Name of the setting."`
	relaycli.ServiceSettings
}

// Run prints the value even if another setting is invalid.
func (c configGet) Run() error {
	name, err := config.Name(c.Name)
	if err != nil {
		return err
	}
	loaded, err := c.Installation().WithoutCallerEnv().Load()
	i := slices.IndexFunc(loaded.Config.Settings, func(s config.Setting) bool { return s.Name == name })
	if i < 0 {
		return cli.AsRoot(err)
	}
	value := loaded.Config.Settings[i].Value
	if name == "HOLDMAIL_DATA" {
		value = loaded.Config.DataFolder
		if value == installed.StateFolder() {
			value = installed.RealStateFolder()
		}
	}
	if cli.IsTerminal(os.Stdout) {
		value = terminal.Text(value)
	}
	_, err = fmt.Println(value)
	return err
}

// changeFlags are the flags of the commands that change single settings.
type changeFlags struct {
	Force bool `help:"Make the change even if the relay then no longer has the mail that is waiting."`
	relaycli.ServiceSettings
}

// configSet changes settings.
type configSet struct {
	Assignments []string `arg:"" name:"NAME=VALUE" help:"Settings to change, such as HOLDMAIL_LOG_LEVEL=warn."`
	changeFlags
}

// Help is shown below the summary of the command.
func (configSet) Help() string { return flagtype.Spellings }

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
		if value, err = c.withHome(name, strings.TrimSpace(value)); err != nil {
			return err
		}
		if set[name], err = entered(name, value); err != nil {
			return err
		}
	}
	return c.change(ctx, set)
}

// withHome expands the ~ of a path, which systemd would take literally.
func (c configSet) withHome(name, value string) (string, error) {
	if !config.IsPath(name) {
		return value, nil
	}
	value = config.Unquoted(name, value)
	file, _ := envfile.Parse(c.Installation().File, nil) // an empty file is valid
	return file.Path(envfile.Entry{Name: name, Value: value})
}

// entered checks a new value. It returns a path in a form that does not depend on the current folder.
func entered(name, value string) (string, error) {
	if strings.ContainsFunc(value, unicode.IsControl) {
		return "", fmt.Errorf("the value of %s contains a line break or another control character", name)
	}
	if config.IsRelative(name, value) {
		return filepath.Abs(value)
	}
	return value, config.CheckEntered(name, value)
}

// configUnset removes settings from the file.
type configUnset struct {
	Names []string `arg:"" name:"name" help:"Names of the settings to reset."`
	changeFlags
}

// Run also removes a variable that is not a setting, if the file contains it.
func (c configUnset) Run(ctx context.Context) error {
	file, err := envfile.Read(c.Installation().File)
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
	relay := f.Installation()
	change := installed.Change{Set: set, Test: func(ctx context.Context, _ config.Config) error { return checkInForce(ctx, relay, set) }}
	if !f.Force {
		change.Check = func(before, after config.Loaded) error {
			return checkMailStays(ctx, relay, before.Config, after.Config)
		}
	}
	_, err := applyChange(ctx, relay, change)
	return err
}

// checkMailStays refuses a change with which the relay would lose its mail, or leave it behind. Mail in a store of another
// engine counts as migrated.
func checkMailStays(ctx context.Context, relay installed.Relay, before, after config.Config) error {
	if before.Engine == "memory" && relay.HasService() {
		if s, err := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.Status); err == nil && s.Store.Messages > 0 {
			return fmt.Errorf("the relay keeps its mail in memory, and a restart would lose it (messages: %d): add --force; nothing was changed", s.Store.Messages)
		}
	}
	if before.Store() == after.Store() || sameDatabase(ctx, before, after) || isEmpty(ctx, relay, before) {
		return nil
	}
	bothBolt := before.Engine == "bolt" && after.Engine == "bolt"
	if empty, err := engine.IsEmpty(after); err == nil && !empty && !bothBolt {
		cli.Warn("the mail in %s stays there: what holdmail migrate has not copied is no longer served", before.Store())
		return nil
	}
	do := "copy it with holdmail migrate first"
	switch {
	case bothBolt && relay.Kind == installed.OfSystem:
		do = "move it with " + relay.How().SetUp("setup --data FOLDER")
	case bothBolt:
		do = "stop the relay, move its files, and then set each setting that names the old folder"
	}
	return fmt.Errorf("the mail in %s would stay behind: %s, or add --force; nothing was changed", before.Store(), do)
}

// sameDatabase reports whether two configurations use the same database of a Redis server.
func sameDatabase(ctx context.Context, a, b config.Config) bool {
	if a.Engine != "redis" || b.Engine != "redis" {
		return false
	}
	first, errFirst := engine.RedisInUse(ctx, a)
	second, errSecond := engine.RedisInUse(ctx, b)
	return errFirst == nil && errSecond == nil && redis.Shown(first) == redis.Shown(second)
}

// isEmpty reports whether a store is known to be empty. If the relay has the store open, isEmpty asks the relay.
func isEmpty(ctx context.Context, relay installed.Relay, c config.Config) bool {
	if empty, err := engine.IsEmpty(c); err == nil {
		return empty
	}
	s, err := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.Status)
	return err == nil && s.Store.Messages == 0 && s.Store.Policies.Records == 0 && s.Webhooks == nil && s.OpenPayload == nil
}
