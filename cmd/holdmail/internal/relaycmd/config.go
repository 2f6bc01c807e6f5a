package relaycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/owners"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/datacmd"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/relaycli"
)

// ConfigCommands are the sub-commands of holdmail config.
type ConfigCommands struct {
	Show  configShow  `cmd:"" default:"withargs" help:"Show the current value of each setting and where it comes from, without secrets. This is the default."`
	Get   configGet   `cmd:"" help:"Print the value that a setting has at the next start, without secrets."`
	Set   configSet   `cmd:"" help:"Change settings and restart the relay. If it does not start, the old settings are restored."`
	Unset configUnset `cmd:"" help:"Reset settings to their defaults, and restart the relay as set does."`
	Check configCheck `cmd:"" help:"Say what is wrong with the settings file. The exit code is 78 if the relay would not start, and 1 for a line that does not do what it seems to."`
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
	}
	if cli.IsTerminal(os.Stdout) {
		value = terminal.Text(value)
	}
	_, err = fmt.Println(value)
	return err
}

// configCheck reads the settings file as the relay does at its start.
type configCheck struct{ relaycli.ServiceSettings }

// Run returns an error if the relay would not start, or if a line has a problem.
func (c configCheck) Run(ctx context.Context) error {
	relay := c.Installation().WithoutCallerEnv()
	if _, err := os.Stat(relay.File); err != nil && relay.Kind == installed.Other {
		return err
	}
	loaded, err := relay.Load()
	if err == nil {
		err = checkNamedFiles(loaded.Config)
		loaded.Problems = append(loaded.Problems, namedFileProblems(loaded)...)
		checkRestartKeepsMail(ctx, &loaded)
		checkClosedWay(ctx, relay, &loaded)
	}
	cli.WarnEach(loaded.Problems)
	cli.WarnEach(loaded.Warnings)
	switch {
	case err != nil:
		return cli.AsRoot(err)
	case len(loaded.Problems) == 1:
		return fmt.Errorf("the relay can start, but %s has a problem", relay.File)
	case len(loaded.Problems) > 1:
		return fmt.Errorf("the relay can start, but %s has %d problems", relay.File, len(loaded.Problems))
	}
	fmt.Println("ok", relay.File)
	return nil
}

// checkClosedWay adds a warning if the relay would refuse the Internet against its settings, unless the running relay has
// that dismissed. It is no problem of the file, because the owner may want it so.
func checkClosedWay(ctx context.Context, relay installed.Relay, loaded *config.Loaded) {
	tor := appliance.TorOf(loaded.Config)
	if tor.ClosedWay == "" {
		return
	}
	running, _ := relaycli.AskRelay(ctx, relay.Sockets(), control.Status) // a stopped relay tells no dismissals
	if text := relaycli.ClosedWay(&tor, running.Dismissed); text != "" {
		loaded.Warnings = append(loaded.Warnings, text)
	}
}

// checkNamedFiles returns an error if a file that the relay needs to start is missing or invalid.
func checkNamedFiles(c config.Config) error {
	for _, f := range config.RelayFiles() {
		if !f.Required {
			continue
		}
		if err := checkNamedFile(c, f.Path(c, nil)); err != nil {
			return fmt.Errorf("%w: %s names a file that the relay cannot use: %w", config.ErrInvalid, c.File, err)
		}
	}
	return nil
}

// namedFileProblems returns a problem for each missing file that a setting names, and without which the relay still starts.
func namedFileProblems(loaded config.Loaded) (problems []string) {
	c, variables := loaded.Config, installed.ParseVariables(loaded.Environ)
	for _, f := range config.RelayFiles() {
		if f.Required {
			continue
		}
		if err := checkNamedFile(c, f.Path(c, variables)); err != nil {
			problems = append(problems, fmt.Sprintf("%s: %s names a file that the relay cannot use: %v", c.File, f.Setting, err))
		}
	}
	return problems
}

// checkNamedFile accepts what this process cannot judge: a file that it may not read, a file below /run, which only the
// service may see, and a relative or empty path.
func checkNamedFile(c config.Config, path string) error {
	if !filepath.IsAbs(path) || strings.HasPrefix(path, "/run/") {
		return nil
	}
	_, err := os.Stat(path)
	if path == c.Mailboxes.File {
		_, err = owners.ReadFile(path)
	}
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil
	case errors.Is(err, fs.ErrNotExist) && datacmd.IsServiceData(path) && !datacmd.IsServiceData(c.DataFolder):
		return fmt.Errorf("%w; to use its copy in the data folder, run sudo holdmail setup --data %s, or name that copy in the file", err, terminal.ShellWord(c.DataFolder))
	}
	return err
}
