package takeover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/storage/durable"
)

// settingLine matches a line of a unit that gives the relay settings which are not in its file.
var settingLine = lazy.Regexp(`(?m)^\s*(Environment\s*=.*\b(HOLDMAIL|ARCHON|CONCH)_|(EnvironmentFile|ExecStart|(Load|Set)Credential\w*)\s*=)`)

func service() installed.Unit { return installed.SystemUnit("holdmail") }

// dropInsOf returns the paths of the drop-ins of a unit.
func dropInsOf(u installed.Unit) (all []string) {
	folder := u.File() + ".d"
	entries, _ := os.ReadDir(folder) // none if it is missing
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".conf" {
			all = append(all, filepath.Join(folder, e.Name()))
		}
	}
	return all
}

// dropInWithSettings returns the path of a drop-in that gives a relay settings, or "".
func dropInWithSettings(u installed.Unit) (string, error) {
	for _, path := range dropInsOf(u) {
		text, err := durable.TextFile{Path: path}.Read()
		if err != nil || settingLine().MatchString(text) {
			return path, err
		}
	}
	return "", nil
}

// machineIsVacant reports whether the machine has no relay with mail or settings. What an interrupted takeover has
// left counts as nothing, because that relay has never started.
func machineIsVacant(ctx context.Context) (bool, error) {
	if paths.Exists(service().DropInFile(installed.TakeoverDropIn)) {
		return true, nil
	}
	settings, err := installed.ReadVariables(installed.SystemFile())
	if err != nil {
		return false, err
	}
	dropIn, err := dropInWithSettings(service())
	if err != nil || dropIn != "" || len(settings) > 0 ||
		paths.Exists(installed.Path(recovery.NightlyFile)) || paths.Exists(service().DropInFile(installed.UnfinishedDropIn)) {
		return false, err
	}
	for _, socket := range installed.SystemRelay(relaycli.Stores).WithoutCallerEnv().Sockets() {
		if s, err := control.Status(ctx, socket); err == nil && s.Store.Messages > 0 {
			return false, nil // which saves a copy of the database
		}
	}
	empty, err := isEmpty(installed.StateFolder())
	if err != nil {
		return false, fmt.Errorf("looking for mail in %s: %w", installed.StateFolder(), err)
	}
	return empty, nil
}

// isEmpty reads a copy of the database in a folder, because a running relay locks the file. A damaged one is not empty.
func isEmpty(folder string) (empty bool, err error) {
	database, err := os.OpenFile(filepath.Join(folder, config.DatabaseName), readFlags|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist), nil
	}
	defer database.Close()
	scratch, err := recovery.NewScratch(filepath.Dir(folder), 0)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, scratch.Close()) }()
	if _, err := io.Copy(scratch, database); err != nil {
		return false, err
	}
	empty, damage := engine.IsEmpty(config.Config{Engine: "bolt", DataFolder: filepath.Dir(scratch.Path())})
	return empty && damage == nil, nil
}
