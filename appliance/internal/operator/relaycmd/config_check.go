package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/datacmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/linkcheck"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt"
)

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
		inForce, _ := relaycli.AskRelay(ctx, relay.Sockets(), control.InForce) // without it, the file alone counts
		for _, f := range linkcheck.Read(linkcheck.Overridden(loaded, inForce), relay.How()).Hints {
			loaded.Warnings = append(loaded.Warnings, f.Text+"; "+f.Hint)
		}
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

// checkClosedWay adds a warning if the relay refuses or would refuse the Internet against its settings, unless it has
// that dismissed. It is no problem of the file, because the owner may want it so.
func checkClosedWay(ctx context.Context, relay installed.Relay, loaded *config.Loaded) {
	tor := server.TorOf(loaded.Config)
	running, _ := relaycli.AskRelay(ctx, relay.Sockets(), control.Status) // a stopped relay cannot report its dismissals
	if tor.ClosedWay == "" && running.Tor != nil {                        // its environment may have settings that the file lacks
		tor = *running.Tor
	}
	if text := relaycli.ClosedWay(&tor, running.Dismissed); text != "" {
		loaded.Warnings = append(loaded.Warnings, text)
	}
}

// checkNamedFiles returns an error if a file that the relay needs to start is missing or invalid.
func checkNamedFiles(c config.Config) error {
	for _, f := range relayfile.All() {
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
	for _, f := range relayfile.All() {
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

// checkRestartKeepsMail adds a problem if the next start would leave the mail of the last one behind. It adds only a
// warning if the old store cannot be read, or if the new one has mail, which may be a copy.
func checkRestartKeepsMail(ctx context.Context, loaded *config.Loaded) {
	after := loaded.Config
	before, changed := engine.LastStore(after)
	if !changed || sameDatabase(ctx, before, after) {
		return
	}
	change := fmt.Sprintf("%s: at its next start, the relay changes from %s to %s", after.File, before.Store(), after.Store())
	kept, err := keepsMail(ctx, before)
	if err != nil {
		loaded.Warnings = append(loaded.Warnings, fmt.Sprintf("%s, and it is not known whether mail stays behind: %v", change, err))
	}
	if !kept {
		return
	}
	if empty, err := engine.IsEmpty(after); err == nil && !empty {
		loaded.Warnings = append(loaded.Warnings, change+", and mail that was not copied stays behind")
		return
	}
	loaded.Problems = append(loaded.Problems, change+", and its mail stays behind: undo the change, or copy the mail with holdmail migrate first")
}

// keepsMail reports whether a store is known not to be empty. It asks the relay that has the store open.
func keepsMail(ctx context.Context, c config.Config) (bool, error) {
	empty, err := engine.IsEmpty(c)
	if !errors.Is(err, bolt.ErrInUse) {
		return err == nil && !empty, err
	}
	s, errAsk := control.Status(ctx, c.ControlSocket)
	if errAsk != nil {
		return false, err
	}
	return s.Store.Messages > 0 || slices.ContainsFunc(s.Webhooks.Each(), func(w status.Webhooks) bool { return w.Deliveries > 0 }), nil
}
