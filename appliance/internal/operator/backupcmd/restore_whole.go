package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// restoration is a verified whole backup, with the plan to restore it.
type restoration struct {
	recovery.Plan
	backup   recovery.Content
	source   source
	size     int64             // the size of the backup in bytes
	database *recovery.Scratch // nil if the backup has none
	relay    wholeRelay        // this machine's relay before the restore
}

// restoreWhole verifies a whole backup, and then replaces this machine's relay with the one in the backup.
func (r Restore) restoreWhole(ctx context.Context, from source) (err error) {
	relay, err := findWhole(ctx, r.ServiceSettings, "")
	if err != nil {
		return err
	}
	// The system service is meant, but this user may not be allowed to change it.
	service := relay.service
	if !relay.managed && service.Kind == installed.OfSystem && os.Getenv("HOLDMAIL_DATA") == "" && (service.HasService() || os.Geteuid() == 0) {
		if err := service.MayChange(); err != nil {
			return err
		}
	}
	s := &restoration{source: from, relay: relay}
	defer func() {
		if s.database != nil {
			err = errors.Join(err, s.database.Close())
		}
	}()
	if err := s.verify(ctx); err != nil {
		if settings, ok := errors.AsType[*recovery.SettingsNotText](err); ok {
			return fmt.Errorf("%s: %w", from.path, r.askToConvert(settings))
		}
		return fmt.Errorf("%s: %w; nothing was changed%s", from.path, cli.Interrupted(ctx, err), from.advice(err))
	}
	s.Surviving = s.Surviving && !r.ReplaceMail
	s.printContent()
	if r.DryRun {
		printList("Would not come back:", s.NotBack)
		return nil
	}
	defer func() { printList("Not back:", s.NotBack) }()
	return s.apply(ctx)
}

// askToConvert gives the owner a copy of settings that are not text, and returns an error that says what to do with it.
func (r Restore) askToConvert(settings *recovery.SettingsNotText) error {
	if r.DryRun {
		return fmt.Errorf("%w. Without --dry-run, this command writes a copy of them for you to convert", settings)
	}
	if err := settings.SetAside(); err != nil {
		return errors.Join(settings, cli.AsRoot(err))
	}
	return fmt.Errorf("%w. Nothing is restored yet. Convert their copy %s in place, and repeat this command", settings, settings.Copy)
}

// verify reads all of the backup and of the database in it, and makes the plan.
func (s *restoration) verify(ctx context.Context) error {
	fmt.Println("verifying the backup ...")
	show := cli.NewProgress()
	defer show.Clear()
	count := &cli.Counter{Tell: func(n int64) { s.size = n; show.Line("reading the backup: %s", spelling.SizeText(n)) }}
	reader, err := wholebackup.Open(io.TeeReader(s.source.content, io.MultiWriter(untilDone{ctx}, count)), s.source.keys)
	if err != nil {
		return err
	}
	s.backup = recovery.Content{Manifest: reader.Manifest, Files: reader.Files}
	if s.Plan, err = s.relay.Plan(s.backup); err != nil {
		return err
	}
	if !reader.Manifest.HasDatabase() {
		return reader.Finish(io.Discard)
	}
	if s.Config.Engine != "bolt" {
		return errors.New("it contains a database, but its settings are for a relay without one")
	}
	if s.database, err = recovery.NewScratch(s.Config.DataFolder, 0); err != nil {
		return cli.AsRoot(err)
	}
	if err := reader.Finish(s.database); err != nil {
		return err
	}
	show.Clear()
	fmt.Println("checking the mail in it ...")
	if _, err := s.database.Check(ctx, s.Config); err != nil {
		return fmt.Errorf("checking the mail: %w", err)
	}
	return nil
}

func (s *restoration) printContent() {
	m := s.backup.Manifest
	fmt.Printf("The backup is from %s, of the machine %s, by holdmail %s.\n", m.Time.Local().Format(time.DateTime), terminal.Line(m.Host), terminal.Line(m.Version))
	fmt.Printf("It has %s.\n", terminal.Text(s.backup.Summary()))
	fmt.Println("data folder:", terminal.Text(s.Config.DataFolder))
	printList("Changed for this machine:", s.Moved)
	printList("The backup changes how the relay connects:", s.relay.networkChanges(s.Config))
}

func printList(title string, lines []string) {
	if len(lines) > 0 {
		fmt.Println(title)
	}
	for _, line := range lines {
		fmt.Println("  -", terminal.Text(line))
	}
}

func (s *restoration) note(format string, values ...any) {
	s.NotBack = append(s.NotBack, fmt.Sprintf(format, values...))
}

// apply carries out the plan. The relay does not run between the first change and the last.
func (s *restoration) apply(ctx context.Context) error {
	unlock, err := s.lock()
	if err != nil {
		return cli.AsRoot(err)
	}
	defer unlock()
	undo, err := s.stop(ctx)
	if err != nil {
		return errors.Join(cli.Interrupted(ctx, err), undo())
	}
	mail, err := s.prepareMail(ctx)
	if err != nil {
		return errors.Join(fmt.Errorf("%w; nothing was changed", cli.Interrupted(ctx, err)), undo())
	}
	if err := errors.Join(s.write(ctx, mail), mail.close()); err != nil {
		return fmt.Errorf("the restore is not finished, and the relay stays stopped until you run it again: %w", cli.Interrupted(ctx, err))
	}
	// These steps are independent, and the relay starts even if they fail.
	failed := errors.Join(s.connectTor(ctx), s.resumeBackups(ctx))
	if ctx.Err() != nil {
		return fmt.Errorf("the restore is not finished, and the relay stays stopped until you run it again: %w", context.Cause(ctx))
	}
	return errors.Join(s.start(ctx), failed)
}

// lock keeps other commands from changing the settings.
func (s *restoration) lock() (unlock func() error, err error) {
	if !s.relay.System { // the folder may be the one for the mail, which is private
		if err := durable.MakeFolder(filepath.Dir(s.relay.SettingsFile)); err != nil {
			return nil, err
		}
	}
	return installed.Lock(s.relay.SettingsFile)
}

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
	prepared, err := server.PrepareRestore(ctx, s.Config, s.database.Path())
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

// isBeyondUse reports whether an error proves that a file is damaged, or is not a store. An error of its disk proves nothing.
func isBeyondUse(err error) bool {
	if v := verdictIn(err); v != nil {
		return v.Fault == boltfile.Damaged || v.Fault == boltfile.Foreign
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
	return backupstate.Record(s.Config.DataFolder, status.Backup{Time: s.backup.Manifest.Time, Bytes: s.size}, s.backup.Manifest.Onion)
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
