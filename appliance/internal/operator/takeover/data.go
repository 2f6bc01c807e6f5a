package takeover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// readFlags open a file for reading. O_NONBLOCK keeps a named pipe in its place from blocking the command.
const readFlags = os.O_RDONLY | syscall.O_NONBLOCK

// copyData copies the user's data folder, and puts the copy in the place of the machine's once it is on the disk.
// systemd gives it to the service's user at the start.
func (m *move) copyData(ctx context.Context) error {
	folder := installed.RealStateFolder()
	staged := folder + ".incomplete"
	if err := os.RemoveAll(staged); err != nil {
		return err
	}
	m.undo = append(m.undo, func() error { return os.RemoveAll(staged) })
	if err := m.stage(ctx, staged); err != nil {
		return fmt.Errorf("copying %s: %w", m.from.loaded.Config.DataFolder, err)
	}
	for _, path := range []string{folder, folder + "-records"} {
		if err := m.setAside(path); err != nil {
			return err
		}
	}
	if err := os.Rename(staged, folder); err != nil {
		return err
	}
	return durable.SyncNames(filepath.Dir(folder))
}

func (m *move) stage(ctx context.Context, staged string) error {
	if err := os.MkdirAll(staged, 0o700); err != nil {
		return err
	}
	if err := m.copyFolder(ctx, m.from.loaded.Config.DataFolder, staged, 0); err != nil {
		return err
	}
	for name, text := range m.Data {
		if _, err := recovery.Put(staged, name, text, 0o600); err != nil {
			return err
		}
	}
	return cli.Run(ctx, "sync", "--file-system", staged)
}

// maxDepth limits the folders within folders, since a link may lead back to its own folder.
const maxDepth = 16

// copyFolder copies files and folders, and what links lead to, because the service cannot read the user's home. It leaves
// out sockets, and what staysBehind names.
func (m *move) copyFolder(ctx context.Context, from, to string, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("%s is too deep: remove the link that leads to its own folder", from)
	}
	var entries []os.DirEntry
	err := m.from.user.do(func() (err error) {
		entries, err = os.ReadDir(from)
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a relay that has never run has no folder
		return err
	}
	for _, e := range entries {
		if depth == 0 && staysBehind(e.Name()) {
			continue
		}
		if err := m.copyEntry(ctx, filepath.Join(from, e.Name()), filepath.Join(to, e.Name()), depth); err != nil {
			return err
		}
	}
	return nil
}

// staysBehind reports whether an entry of the data folder is not for the machine's service. By the records of the
// stores, the service would report the old folder as mail left behind.
func staysBehind(name string) bool {
	return isOfPull(name) || slices.Contains(append(relayfile.Notes(), relayfile.StoresName, "lost+found"), name)
}

// isOfPull reports whether a file belongs to holdmail pull, which shares its default folder with a user's relay.
// Its ledger is locked while it runs.
func isOfPull(name string) bool { return strings.HasPrefix(name, "pull-") }

func (m *move) copyEntry(ctx context.Context, from, to string, depth int) error {
	var info fs.FileInfo
	var file *os.File
	err := m.from.user.do(func() (err error) {
		if info, err = os.Stat(from); err == nil && info.Mode().IsRegular() {
			file, err = os.OpenFile(from, readFlags, 0)
		}
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist) && filepath.Base(from) != config.DatabaseName: // a link that leads nowhere
		return nil
	case err != nil:
		return err
	case file != nil:
		defer file.Close()
		return copyFile(ctx, file, to)
	case !info.IsDir():
		return nil
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	return m.copyFolder(ctx, from, to, depth+1)
}

// copyFile refuses a database that a relay has open.
func copyFile(ctx context.Context, from *os.File, to string) error {
	if err := filelock.Try(from, filelock.Shared); errors.Is(err, filelock.ErrBusy) {
		return fmt.Errorf("%s is in use: stop the relay that was started by hand", from.Name())
	}
	copied, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if filepath.Base(to) == config.DatabaseName {
		boltfile.WriteInPlace(copied)
	}
	for err == nil {
		if err = ctx.Err(); err == nil {
			_, err = io.CopyN(boltfile.Unshared(copied), from, 8<<20)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, copied.Close())
}

// setAside makes room at a path of the machine's data folder.
func (m *move) setAside(path string) error {
	if !paths.IsTaken(path) {
		m.undo = append(m.undo, func() error { return os.RemoveAll(path) })
		return nil
	}
	aside := path + ".replaced-" + rand.Text()[:8]
	if err := os.Rename(path, aside); err != nil {
		return err
	}
	m.replaced = append(m.replaced, aside)
	m.undo = append(m.undo, func() error {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
		return os.Rename(aside, path)
	})
	return nil
}

// removeReplaced removes the folders that were set aside, unless they have more than a relay writes at its start.
func (m *move) removeReplaced() (err error) {
	for _, folder := range m.replaced {
		for _, f := range relayfile.All() {
			if f.ByRelay && !f.Secret {
				err = errors.Join(err, os.RemoveAll(filepath.Join(folder, f.Name)))
			}
		}
		if os.Remove(folder) != nil {
			m.Moved = append(m.Moved, "the other files of the machine's earlier data folder are in "+folder)
		}
	}
	return err
}
