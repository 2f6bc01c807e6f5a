package takeover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torcmd"
	"github.com/holdmail/holdmail/storage/durable"
)

// retire renames a file of the user, if it exists. That needs no session of the user, unlike systemctl.
func (m *move) retire(path, aside string) error {
	return m.from.user.do(func() error {
		if err := os.Rename(path, aside); errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		m.undo = append(m.undo, func() error { return m.from.user.do(func() error { return os.Rename(aside, path) }) })
		return paths.SyncFolder(filepath.Dir(path))
	})
}

// retireFiles renames the user's unit and settings file. A relay without that file gets an empty one as the mark.
func (m *move) retireFiles() error {
	unit, file := m.from.service().File(), m.from.relay.File
	if err := m.retire(unit, unit+retiredSuffix); err != nil {
		return err
	}
	if err := m.retire(file, file+retiredSuffix); err != nil {
		return err
	}
	return m.from.user.do(func() error {
		if paths.IsTaken(file + retiredSuffix) {
			return nil
		}
		m.undo = append(m.undo, func() error { return m.from.user.do(func() error { return os.RemoveAll(file + retiredSuffix) }) })
		return durable.TextFile{Path: file + retiredSuffix}.Replace("# The machine's service has taken this relay over.\n")
	})
}

// finish cleans up after the start of the machine's service, and reports. A failure here is only a warning.
func (m *move) finish(ctx context.Context) {
	c := m.from.loaded.Config
	var old string
	failed := errors.Join(m.removeReplaced(), m.connectTor(ctx), m.from.user.do(func() error {
		old = oldFolderNote(c.DataFolder)
		return m.removeProgram()
	}))
	if m.state != "" {
		failed = errors.Join(failed, m.from.service().ReloadFiles(ctx))
	}
	fmt.Printf("the machine's service has the mail and the settings of %s, whose own service is off\n", m.from.user.name)
	notes := append([]string{old}, m.Moved...)
	if c.DataFolder != c.StateFolder {
		notes = append(notes, "the data folder is "+installed.StateFolder()+"; for another disk, run sudo holdmail setup --data NEW-FOLDER")
	} else if m.Settings == "" {
		notes = append(notes, "there were no settings to take over: if you started the relay with flags, set them with sudo holdmail config set")
	}
	for _, text := range m.NotBack {
		notes = append(notes, "not taken over: "+text)
	}
	printLines(notes)
	if failed != nil {
		cli.Warn("%v", failed)
	}
}

// oldFolderNote says whether the user still needs the old data folder.
func oldFolderNote(folder string) string {
	entries, _ := os.ReadDir(folder) // none if it is missing
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return isOfPull(e.Name()) }) {
		return "keep the old data folder, because holdmail pull has its files there: " + folder
	}
	return "the old data folder stays, and is not used any more: " + folder
}

// removeProgram removes the user's unit, and replaces the user's program by a link to the machine's. The old program would
// hide every upgrade, and the user's shell and holdmail pull know its path. The caller has the user's rights.
func (m *move) removeProgram() error {
	unit := m.from.service()
	for _, path := range []string{unit.File() + retiredSuffix, m.retiredLink(), unit.DropInFile(installed.RetriesDropIn)} {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	_ = os.Remove(unit.File() + ".d") // the user's own drop-ins stay
	own, shared := filepath.Join(m.from.user.home, ".local/bin/holdmail"), installed.Path("/usr/local/bin/holdmail")
	if !paths.Exists(own) || paths.Same(own, shared) {
		return nil
	}
	_ = os.Remove(own + ".new") // of an interrupted installation
	if err := os.Symlink(shared, own+".new"); err != nil {
		return err
	}
	return os.Rename(own+".new", own)
}

func (m *move) retiredLink() string {
	return filepath.Join(filepath.Dir(m.from.service().File()), "holdmail.link"+retiredSuffix)
}

// connectTor points the onion service at the machine's socket. One that Tor reaches at a port needs no change.
func (m *move) connectTor(ctx context.Context) error {
	c := m.Config
	if c.OnionName == "" || c.Onion.Listen == m.from.loaded.Config.Onion.Listen || m.from.loaded.Config.Onion.Listen == "" {
		return nil
	}
	site := torcmd.Find(ctx, c, "")
	if !site.HasKey() {
		return fmt.Errorf("%s does not reach the relay yet: point its HiddenServicePort to unix:%s, or move its key to %s and run sudo holdmail tor --write, "+
			"which also says how to get a lost key back", c.OnionName, c.Onion.Listen, site.Dir())
	}
	if err := serveOnion(ctx, site); err != nil {
		return fmt.Errorf("%s does not reach the relay yet; run sudo holdmail tor --write: %w", c.OnionName, err)
	}
	return nil
}

func serveOnion(ctx context.Context, site *torcmd.Site) error {
	dropIn, err := site.Connect(ctx)
	if err != nil {
		return err
	}
	site.WarnOfProxy()
	_, err = installed.SystemRelay(relaycli.Stores).Apply(ctx, installed.Change{DropIns: map[installed.DropIn]string{installed.TorDropIn: dropIn}})
	return err
}
