package datacmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
)

const dataSetting = "HOLDMAIL_DATA"

// move is a change of the service's data folder.
type move struct {
	relay    installed.Relay
	settings config.Loaded // before the change
	from, to string        // without links; the same folder if only the drop-in is wrong
	dropIn   string        // for the new folder
	oldUnit  string        // the text of the drop-in before the change
}

// MoveMail makes the relay keep its mail in a folder. It stops the relay and copies the old folder there, or adopts the
// mail in the new folder if the relay has none. If the relay does not start there, it switches back to the old folder,
// which it never changes.
func MoveMail(ctx context.Context, folder, envFile string) error {
	m, err := planMove(ctx, folder, envFile)
	if err != nil {
		return err
	}
	if m.isDone(ctx) {
		return fmt.Errorf("the mail is in %s already", folder)
	}
	if err := m.relay.Service().Stop(ctx); err != nil {
		return m.resume(ctx, err)
	}
	var live []string
	copied, err := m.fill(ctx)
	if err == nil {
		live, err = m.bringLiveFiles()
	}
	if err != nil {
		return m.resume(ctx, errors.Join(cli.Interrupted(ctx, err), copied.remove()))
	}
	set, notes := m.changes(copied.adopted || m.from == m.to && m.oldUnit != m.dropIn)
	_, err = m.relay.Apply(ctx, installed.Change{Set: set, DropIns: map[installed.DropIn]string{installed.DataDropIn: m.dropIn}})
	switch {
	case errors.Is(err, installed.ErrUndone):
		return errors.Join(fmt.Errorf("the relay cannot use %s: %w", m.to, err), copied.remove())
	case errors.Is(err, config.ErrInvalid):
		return m.resume(ctx, errors.Join(err, copied.remove()))
	case err != nil:
		return m.resume(ctx, err)
	}
	m.report(context.WithoutCancel(ctx), copied, append(notes, live...))
	return nil
}

// planMove finds both folders. It changes nothing.
func planMove(ctx context.Context, folder, envFile string) (m move, err error) {
	if err := installed.Find(envFile, relaycli.Stores).CheckTakenOver(); err != nil {
		return m, err
	}
	m.relay = installed.Find(envFile, relaycli.Stores).Installation().AsSystemService()
	if m.relay.Kind != installed.OfSystem || !m.relay.HasService() {
		return m, errors.New("holdmail is not installed as a system service: stop the relay, move its files, and set " + dataSetting)
	}
	m.settings, err = m.relay.WithoutCallerEnv().Load()
	if m.settings.Config.Settings == nil { // invalid settings are accepted, because the move may fix them
		return m, err
	}
	if m.oldUnit, err = m.relay.Service().ReadDropIn(installed.DataDropIn); err != nil {
		return m, err
	}
	if err := checkFolderName(folder); err != nil {
		return m, fmt.Errorf("--data: %w", err)
	}
	if m.to, err = realFolder(folder); err != nil {
		return m, err
	}
	if m.from, err = m.folderInUse(); err != nil {
		return m, err
	}
	if sameFolder(m.from, m.to) {
		m.from = m.to
	}
	if m.from == m.to && m.oldUnit != "" && !paths.Exists(m.to) {
		return m, fmt.Errorf("%s does not exist: mount the disk first, or create the folder to start without mail", m.to)
	}
	if _, inside := paths.Below(m.from, m.to); inside && m.from != m.to {
		return m, fmt.Errorf("%s is inside the current data folder: name a folder outside %s", folder, m.from)
	}
	if err := m.checkDatabases(ctx); err != nil {
		return m, err
	}
	m.dropIn, err = DataUnit(ctx, m.to)
	return m, err
}

// folderInUse returns the data folder in the settings, or systemd's state folder if the service has never been able to use
// the configured one.
func (m move) folderInUse() (string, error) {
	folder, err := realFolder(m.settings.Config.DataFolder)
	if err == nil && m.oldUnit == "" && !hasDatabase(folder) && hasDatabase(installed.RealStateFolder()) && !IsServiceData(folder) {
		return installed.RealStateFolder(), nil
	}
	return folder, err
}

func hasDatabase(folder string) bool {
	_, err := os.Lstat(filepath.Join(folder, config.DatabaseName))
	return err == nil
}

// isDone reports whether the relay runs with everything that the move would give it.
func (m move) isDone(ctx context.Context) bool {
	if m.from != m.to || m.oldUnit != m.dropIn || len(m.settings.Literal) > 0 || len(m.movedSettings()) > 0 {
		return false
	}
	return m.relay.Service().IsActive(ctx) && sameFolder(m.settings.Config.DataFolder, m.to)
}

// resume starts the relay again with its old settings after an error, even after Ctrl-C.
func (m move) resume(ctx context.Context, cause error) error {
	return errors.Join(cause, m.relay.Service().Start(context.WithoutCancel(ctx)))
}
