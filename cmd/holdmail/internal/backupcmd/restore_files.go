package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// preparedMail is the backup's database, staged beside the current one. The zero value keeps the current one.
type preparedMail struct {
	*bolt.Restoration
	had bool // the current database is not empty
}

func (m preparedMail) close() error {
	if m.Restoration == nil {
		return nil
	}
	return m.Close()
}

// prepareMail copies the database into the data folder. The mail on a surviving disk is newer than any backup of it, so it
// is kept unless it is damaged.
func (s *restoration) prepareMail(ctx context.Context) (preparedMail, error) {
	if s.database == nil {
		return preparedMail{}, nil
	}
	fmt.Println("copying the mail ...")
	had := hasOwnMail(s.Config)
	prepared, err := appliance.PrepareRestore(ctx, s.Config, s.database.Path())
	if errors.Is(err, bolt.ErrInUse) {
		return preparedMail{}, fmt.Errorf("%w: stop the relay first", err)
	}
	if err != nil {
		return preparedMail{}, err
	}
	if !s.Surviving {
		return preparedMail{prepared, had}, nil
	}
	if why := prepared.Unusable; why != nil && !isBeyondUse(why) {
		return preparedMail{}, errors.Join(s.mayBeNewer(why), prepared.Close())
	}
	if s.Surviving = prepared.Known; !s.Surviving {
		return preparedMail{prepared, had}, nil
	}
	if err := prepared.Close(); err != nil {
		return preparedMail{}, err
	}
	if err := recovery.CheckDatabase(ctx, s.Config); err != nil {
		if ctx.Err() != nil {
			return preparedMail{}, err
		}
		if !isBeyondUse(err) {
			return preparedMail{}, s.mayBeNewer(err)
		}
		fmt.Printf("The mail in %s cannot be used: %s\n", s.Config.DataFolder, terminal.Text(err.Error()))
		s.Surviving = false
		return s.prepareMail(ctx)
	}
	fmt.Printf("%s has survived, and is newer than the backup. Its mail and its files are kept; --replace-mail replaces them.\n", s.Config.DataFolder)
	return preparedMail{}, nil
}

// isBeyondUse reports whether an error proves that a file is no whole store. An error of its disk proves nothing.
func isBeyondUse(err error) bool {
	if v := verdictIn(err); v != nil {
		return v.Fault != boltfile.BadDisk
	}
	return errors.Is(err, storage.ErrPartlyDamaged)
}

// mayBeNewer returns the error for a surviving database that could not be checked.
func (s *restoration) mayBeNewer(why error) error {
	return fmt.Errorf("the mail in %s may be newer than the backup, and cannot be checked: %w. Then restore again, or add --replace-mail to use the backup's mail",
		s.Config.DataFolder, why)
}

// write writes all files. The database comes last, so that a relay never has the mail without the settings that protect
// it.
func (s *restoration) write(ctx context.Context, mail preparedMail) error {
	fmt.Println("writing the files ...")
	for _, name := range slices.Sorted(maps.Keys(s.Data)) {
		if _, err := os.Lstat(filepath.Join(s.Config.DataFolder, name)); err == nil && s.Surviving {
			continue
		}
		if err := s.put(s.Config.DataFolder, name, s.Data[name], 0o600); err != nil {
			return err
		}
	}
	for name, text := range s.ForReading {
		if err := s.put(s.relay.ReadingFolder(), name, text, 0o600); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{s.writeOnion, s.writeUnit, s.writeSettings} {
		if err := errors.Join(step(ctx), ctx.Err()); err != nil {
			return err
		}
	}
	if mail.Restoration != nil {
		kept, err := mail.Replace()
		if err != nil {
			return err
		}
		path := filepath.Join(s.Config.DataFolder, config.DatabaseName)
		s.kept(path, kept)
		cli.WarnIfReadable(path)
		if mail.Unusable != nil {
			fmt.Println(setAside(kept, mail.Unusable))
		} else if mail.Known {
			printReturning(mail.Restoration)
		} else if mail.had {
			fmt.Println(undelivered(kept))
		}
	}
	if old := s.relay.Config; !sameStore(old, s.Config) && hasOwnMail(old) {
		fmt.Printf("The mail that this machine had before stays in %s. It is no longer delivered.\n", old.Store())
	}
	if _, err := (recovery.Relay{Config: s.Config, Settings: s.Settings}).GiveFiles(); err != nil {
		return err
	}
	carryNumbers(s.relay.Config.DataFolder, s.Config.DataFolder)
	s.source.continueNumbers(s.Config.DataFolder, s.backup.Manifest.Number)
	return appliance.RecordWholeBackup(s.Config, status.Backup{Time: s.backup.Manifest.Time, Bytes: s.size}, s.backup.Manifest.Onion)
}

func sameStore(a, b config.Config) bool {
	return a.Store() == b.Store() || a.Engine == "bolt" && b.Engine == "bolt" && paths.Same(a.DataFolder, b.DataFolder)
}

func (s *restoration) put(folder, name string, text []byte, mode fs.FileMode) error {
	kept, err := recovery.Put(folder, name, text, mode)
	s.kept(filepath.Join(folder, name), kept)
	if err == nil && mode == 0o600 {
		cli.WarnIfReadable(filepath.Join(folder, name))
	}
	return err
}

func (s *restoration) kept(path, as string) {
	if as != "" {
		fmt.Printf("kept the old %s as %s\n", terminal.Text(path), terminal.Text(filepath.Base(as)))
	}
}

func (s *restoration) writeSettings(context.Context) error {
	path := s.relay.SettingsFile
	if s.relay.System {
		path = paths.Resolve(path) // root may have made it a link
	}
	mode := fs.FileMode(0o600)
	if present, err := os.Stat(path); err == nil && !s.Private {
		mode = present.Mode().Perm()
	}
	return s.put(filepath.Dir(path), filepath.Base(path), []byte(s.Settings), mode)
}
