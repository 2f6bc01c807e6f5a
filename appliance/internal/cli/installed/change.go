//go:build linux

package installed

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// Change is a change of the settings and the drop-ins of a relay.
type Change struct {
	Set     map[string]string // new values by variable; "" removes a variable from the file
	DropIns map[DropIn]string // texts of the service's drop-ins; "" removes one
	// Check, if it is not nil, may refuse the change before anything is written.
	Check func(before, after config.Loaded) error
	// Test, if it is not nil, is called once the service has started. An error undoes the change.
	Test func(ctx context.Context, after config.Config) error
	// Made, if it is not nil, is called when the change stands.
	Made func(before, after config.Config)
}

// ErrUndone means that a change has failed, and that the relay has its old files again.
var ErrUndone = errors.New("the old settings are back")

// Apply checks a change, replaces each file in one step, and restarts the service, if there is one. It returns the new
// settings. Comments stay in the file.
func (r Relay) Apply(ctx context.Context, c Change) (config.Loaded, error) {
	if err := r.MayChange(); err != nil {
		return config.Loaded{}, err
	}
	unlock, err := Lock(r.File)
	if err != nil {
		return config.Loaded{}, err
	}
	defer unlock()
	text, before, after, err := r.WithoutCallerEnv().plan(c) // the service does not see this shell's variables
	if err != nil {
		return after, err
	}
	made := func() (config.Loaded, error) {
		if c.Made != nil {
			c.Made(before.Config, after.Config)
		}
		return after, nil
	}
	dropIns := r.DropInsFor(after.Config)
	maps.Copy(dropIns, c.DropIns)
	undo, err := r.write(dropIns, text, c.HasSecret())
	if err != nil {
		return after, errors.Join(err, undo())
	}
	if !r.HasService() {
		giveToVolume(r.File)
		return made()
	}
	err = r.reload(ctx)
	if err != nil {
		err = fmt.Errorf("the relay does not start: %w", err)
	} else if c.Test != nil {
		err = c.Test(ctx, after.Config)
	}
	if err == nil {
		return made()
	}
	if failed := undo(); failed != nil {
		return after, errors.Join(err, fmt.Errorf("restoring the old settings: %w", failed))
	}
	if failed := r.reload(ctx); failed != nil {
		return after, fmt.Errorf("%w\n%w, but the relay does not start with them either: %w", err, ErrUndone, failed)
	}
	return after, fmt.Errorf("%w\n%w, and the relay runs with them", err, ErrUndone)
}

// reload restarts the service with its current files. It continues after Ctrl-C, which must not leave half a change.
func (r Relay) reload(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	if err := r.Service().ReloadFiles(ctx); err != nil {
		return err
	}
	return r.Restart(ctx)
}

// HasSecret reports whether the change sets a value for which IsSecret reports true.
func (c Change) HasSecret() bool {
	for name, value := range c.Set {
		if IsSecret(name, value) {
			return true
		}
	}
	return false
}

// Lock waits until no other command changes the relay with a settings file. Apply calls it, and so does a restore, which
// changes more than Apply can undo.
func Lock(file string) (unlock func() error, err error) {
	folder := filepath.Dir(file)
	if !paths.Exists(folder) {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return nil, err
		}
	}
	// The lock is on the folder, because the file may be missing, and each change replaces it.
	open, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	if err := filelock.Wait(open, filelock.Exclusive); err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", folder, err), open.Close())
	}
	return open.Close, nil
}

// plan returns the new text of the settings file, the settings as they are, and those that result.
func (r Relay) plan(c Change) (text string, before, after config.Loaded, err error) {
	before, err = r.Load()
	if before.Config.Settings == nil { // a wrong value may be what the change corrects
		return "", before, after, err
	}
	if text, err = r.Edit(c.Set); err != nil {
		return "", before, after, err
	}
	file, err := envfile.Parse(r.File, []byte(text))
	if err != nil {
		return "", before, after, err
	}
	if after, err = r.load(file, r.stores.IsEmpty); err != nil {
		return "", before, after, fmt.Errorf("%w\nnothing was changed", WithProblems(err, after))
	}
	if c.Check != nil {
		err = c.Check(before, after)
	}
	return text, before, after, err
}

// write replaces the drop-ins, and then the settings. If the settings have a secret, only their owner can read them
// afterwards. undo restores the files that were written, even after an error.
func (r Relay) write(dropIns map[DropIn]string, settings string, secret bool) (undo func() error, err error) {
	var steps []func() error
	undo = func() (err error) {
		// The files are independent, so one that cannot be restored does not stop the others.
		for _, step := range slices.Backward(steps) {
			err = errors.Join(err, step())
		}
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(dropIns)) {
		back, err := remember(r.Service().DropInFile(name))
		if err != nil {
			return undo, err
		}
		if err := r.Service().WriteDropIn(name, dropIns[name]); err != nil {
			return undo, err
		}
		steps = append(steps, back)
	}
	back, err := remember(r.File)
	if err != nil {
		return undo, err
	}
	if secret {
		err = replaceWithMode(r.File, []byte(settings), 0o600)
	} else {
		err = durable.TextFile{Path: r.File}.Replace(settings)
	}
	if err != nil {
		return undo, err
	}
	steps = append(steps, back)
	return undo, nil
}

// replaceWithMode is like durable.TextFile.Replace, but the new file has a mode of its own from the start.
func replaceWithMode(path string, text []byte, mode fs.FileMode) error {
	old, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
			return err
		}
		return durable.ReplaceFileIf(path, text, mode, nil)
	}
	if err != nil {
		return err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil { // replace the target, not the link
		return err
	}
	return durable.ReplaceFileIf(path, text, mode, func(candidate string) error { return durable.CopyOwner(candidate, old) })
}

// remember returns a function that restores a file's current text and mode, or removes the file if it is missing now.
func remember(path string) (back func() error, err error) {
	stat, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return func() error { return remove(path) }, nil
	}
	if err != nil {
		return nil, err
	}
	saved, err := os.ReadFile(path)
	return func() error { return replaceWithMode(path, saved, stat.Mode().Perm()) }, err
}

func remove(path string) error {
	if err := os.Remove(path); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return paths.SyncFolder(filepath.Dir(path))
}

// Edit returns the text of the settings file with the values in set, which is like Change.Set. It writes nothing.
func (r Relay) Edit(set map[string]string) (string, error) {
	saved, err := os.ReadFile(r.File)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if _, err := envfile.Parse(r.File, saved); err != nil {
		return "", err
	}
	text := withValues(string(saved), set)
	before, _ := r.Load() // the result has the store even if a value is wrong
	if before.Literal == nil {
		return text, nil
	}
	// In UTF-8, systemd may read lines that it has ignored, and the relay would then leave its mail behind.
	file, err := envfile.Parse(r.File, []byte(text))
	after, _ := r.load(file, r.stores.IsEmpty)
	for name := range before.Literal {
		if _, changed := set[name]; !changed && (after.Config.Store() != before.Config.Store() || after.Config.DataFolder != before.Config.DataFolder) {
			return "", WithProblems(fmt.Errorf("%w: first decide where the mail is kept; nothing was changed", config.ErrInvalid), before)
		}
	}
	return text, err
}

func withValues(text string, set map[string]string) string {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if set[name] == "" {
			text = envfile.RemoveVariable(text, name)
		} else {
			text = envfile.SetVariable(text, name, set[name])
		}
	}
	return text
}
