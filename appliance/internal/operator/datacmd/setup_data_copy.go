package datacmd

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
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// incompleteName is the staging folder inside the target. If it exists, an earlier copy was interrupted.
const incompleteName = ".incomplete"

// dataCopy is what a move has put into the new folder.
type dataCopy struct {
	adopted bool     // the folder had the files of a relay, which stay
	whole   bool     // it has a complete copy of the old folder
	made    []string // the paths that remove deletes to undo the copy
}

func (c dataCopy) remove() (err error) {
	for _, path := range c.made {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// fill gives the new folder the files that the relay needs there. The relay must be stopped.
func (m move) fill(ctx context.Context) (c dataCopy, err error) {
	if c.adopted, err = m.adopts(); err != nil {
		return c, err
	}
	if !paths.Exists(m.to) {
		c.made = append(c.made, m.to)
	}
	if err := durable.MakeFolder(m.to); err != nil {
		return c, err
	}
	if m.from != m.to {
		if err := m.copyFiles(ctx, &c); err != nil {
			return c, err
		}
	}
	if m.dropIn == "" { // otherwise the drop-in changes the owner at each start
		return c, cli.Run(ctx, "chown", "--recursive", "--reference="+installed.RealStateFolder(), m.to)
	}
	return c, nil
}

// copyFiles copies the old folder, or only what an adopted folder lacks. It renames files out of the staging folder only
// once all are on the disk. The database comes last, so a folder with a database is complete.
func (m move) copyFiles(ctx context.Context, c *dataCopy) error {
	names, err := namesIn(m.from)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		_, err := os.Lstat(filepath.Join(m.to, name))
		return name == incompleteName || name == lostAndFound || name == relayfile.StoresName || c.adopted && (err == nil || strings.HasPrefix(name, config.DatabaseName))
	})
	if len(names) == 0 {
		return nil
	}
	if rest, nested := paths.Below(m.to, m.from); nested && slices.Contains(names, strings.Split(rest, "/")[0]) {
		return fmt.Errorf("a file in %s would take the place of that folder: name a new folder", m.from)
	}
	if i := slices.Index(names, config.DatabaseName); i >= 0 {
		fmt.Println("copying the mail to", m.to)
		names = append(slices.Delete(names, i, i+1), config.DatabaseName)
	}
	incomplete := filepath.Join(m.to, incompleteName)
	c.made = append(c.made, incomplete)
	if err := m.stage(ctx, names, incomplete); err != nil {
		return err
	}
	for _, name := range names {
		path := filepath.Join(m.to, name)
		c.made = append(c.made, path)
		if err := os.RemoveAll(path); err != nil {
			return err
		}
		if err := os.Rename(filepath.Join(incomplete, name), path); err != nil {
			return err
		}
		if err := durable.SyncNames(m.to); err != nil {
			return err
		}
	}
	c.whole = !c.adopted
	if err := os.Remove(incomplete); err != nil {
		return err
	}
	return durable.SyncNames(m.to)
}

func (m move) stage(ctx context.Context, names []string, incomplete string) error {
	if err := os.RemoveAll(incomplete); err != nil {
		return err
	}
	if err := os.Mkdir(incomplete, 0o700); err != nil {
		return err
	}
	if err := m.prepareDatabase(names, incomplete); err != nil {
		return err
	}
	args := []string{"--archive", "--reflink=never", "--target-directory", incomplete}
	for _, name := range names {
		args = append(args, filepath.Join(m.from, name))
	}
	if err := cli.Run(ctx, "cp", args...); err != nil {
		return err
	}
	if err := m.correctLinks(incomplete); err != nil {
		return err
	}
	return cli.Run(ctx, "sync", "--file-system", incomplete)
}

// prepareDatabase creates the empty file that cp fills with the database, because only an empty file can lose
// copy-on-write.
func (m move) prepareDatabase(names []string, incomplete string) error {
	old, err := os.Lstat(filepath.Join(m.from, config.DatabaseName))
	if err != nil || !old.Mode().IsRegular() || !slices.Contains(names, config.DatabaseName) {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(incomplete, config.DatabaseName), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	boltfile.WriteInPlace(f)
	return f.Close()
}

// correctLinks rewrites the links in a copy, so that they still lead to the same files, or to their copies, once the old
// folder is gone.
func (m move) correctLinks(copied string) error {
	return filepath.WalkDir(copied, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type() != fs.ModeSymlink {
			return err
		}
		target, err := os.Readlink(path)
		if err != nil {
			return err
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(strings.TrimPrefix(path, copied+"/")), target)
			if filepath.IsLocal(target) {
				return nil
			}
			target = filepath.Join(m.from, target)
		}
		if rest, ok := paths.Below(m.from, target); ok {
			target = filepath.Join(m.to, rest)
		}
		if err := os.Remove(path); err != nil {
			return err
		}
		return os.Symlink(target, path)
	})
}

// namesIn returns the names in a folder, which may be missing.
func namesIn(folder string) (names []string, err error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}
