package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

// wholeFlags are the flags of holdmail backup for whole backups.
type wholeFlags struct {
	Whole       bool              `help:"Save the settings, owners, certificates and the onion key as well. Secrets are saved only with encryption."`
	Recipient   []whole.PublicKey `xor:"key" placeholder:"KEY" help:"Public key of age for which a whole backup is encrypted; the default is that of holdmail setup --backups."`
	Unencrypted bool              `xor:"key" help:"Make a whole backup without encryption, and so without secrets."`
	ServiceDir  string            `placeholder:"FOLDER" help:"Folder with the key of the onion address, if /etc/tor/torrc does not name it."`
	Nightly     bool              `xor:"key" help:"Make the whole backup that holdmail setup --backups has described, as the timer does."`
}

func (f wholeFlags) given() bool {
	return f.Whole || f.Recipient != nil || f.Unencrypted || f.ServiceDir != "" || f.Nightly
}

// asNightly returns the backup that the timer makes.
func (b backup) asNightly() (backup, error) {
	if b.File != "." || b.Keep > 0 {
		return b, errors.New("--nightly takes its folder and --keep from holdmail setup --backups: use --whole for others")
	}
	n, err := recovery.ReadNightly()
	if errors.Is(err, fs.ErrNotExist) || err == nil && n.Folder == "" {
		return b, errors.New("nightly backups are not set up: run sudo holdmail setup --backups FOLDER")
	}
	if err != nil {
		return b, err
	}
	b.File, b.Keep, b.Recipient = n.Folder, n.Keep, n.Keys
	return b, n.CheckDisk()
}

// wholeBackup is a whole backup that is ready to be written.
type wholeBackup struct {
	recovery.Content
	keys     []whole.PublicKey
	database io.ReadSeeker // nil if there is none
	lacks    error         // why a file that the relay needs is missing
}

// saveWhole writes a whole backup. If a file of the relay cannot be read, it writes the rest, removes no old backup, and
// returns an error.
func (b backup) saveWhole(ctx context.Context, found foundRelay) (err error) {
	relay, err := b.findWhole(ctx, found.socket)
	if err != nil {
		return err
	}
	w, err := b.gather(relay)
	if err != nil {
		return err
	}
	var file *backups.File
	if b.File != "-" {
		if file, err = backups.CreateInSeries(b.File, recovery.Series(w.Manifest.Installation, w.keys != nil)); err != nil {
			return err
		}
		defer file.Close()
	}
	done, err := w.addMail(ctx, found, relay)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	defer func() { err = errors.Join(err, done()) }()
	size, err := w.save(ctx, file, relay.Config.DataFolder)
	if err != nil {
		return cli.Interrupted(ctx, fmt.Errorf("saving the backup: %w", err))
	}
	w.printMissing()
	if w.lacks != nil {
		return fmt.Errorf("the backup is saved, but it is not whole: %w", w.lacks)
	}
	if err := appliance.RecordWholeBackup(relay.Config, status.Backup{Time: w.Manifest.Time, Bytes: size}, w.Manifest.Onion); err != nil {
		return fmt.Errorf("the backup is complete, but holdmail status will not show it: %w", err)
	}
	if b.Keep > 0 {
		return file.Keep(int(b.Keep))
	}
	return nil
}

// gather reads all but the mail.
func (b backup) gather(relay wholeRelay) (w *wholeBackup, err error) {
	switch {
	case relay.invalid != nil:
		return nil, fmt.Errorf("a backup with these settings could not be restored: %w", relay.invalid)
	case relay.managed && cli.Exists(relay.service.DropIn(unfinishedDropIn)):
		return nil, errors.New("a restore is not finished: run holdmail restore again")
	case !cli.Exists(relay.Config.DataFolder) && relay.Config.Engine == "bolt":
		return nil, fmt.Errorf("the folder with the mail, %s, is missing", relay.Config.DataFolder)
	}
	w = &wholeBackup{keys: b.Recipient}
	if relay.System {
		n, err := recovery.ReadNightly()
		if w.keys == nil && !b.Unencrypted {
			if w.keys = n.Keys; err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
		relay.UseOnionFolder(n.Onion)
	}
	relay.UseOnionFolder(b.ServiceDir)
	w.Content, w.lacks = relay.Gather(w.keys != nil)
	m := &w.Manifest
	m.Time, m.Version = time.Now().Truncate(time.Second), linkedVersion()
	m.Host, _ = os.Hostname() // only helps to tell backups apart
	m.DataID, m.Installation, err = recovery.Identify(relay.Config.DataFolder)
	return w, err
}

// addMail copies the mail and reads all of the copy, because nobody can check it once it is encrypted. The caller calls
// done when the backup is saved.
func (w *wholeBackup) addMail(ctx context.Context, found foundRelay, relay wholeRelay) (done func() error, err error) {
	if engine := relay.Config.Engine; engine != "bolt" {
		why := "it is in memory only"
		if engine == "redis" {
			why = "it is in Redis, with webhook deliveries and policies: back up the Redis server as well"
		}
		w.Manifest.Missing = append(w.Manifest.Missing, whole.Missing{What: "the mail", Why: why})
		return func() error { return nil }, nil
	}
	scratch, err := recovery.NewScratch(relay.Config.DataFolder, relay.Config.DiskFloor)
	if err != nil {
		return nil, err
	}
	found.config = relay.Config
	if _, err := found.copyTo(ctx, scratch); err != nil {
		return nil, errors.Join(err, scratch.Close())
	}
	checked, err := scratch.Check(ctx, relay.Config)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("no backup is made, because it could not be restored; see holdmail check: %w", err), scratch.Close())
	}
	database, err := scratch.Open()
	if err != nil {
		return nil, errors.Join(err, scratch.Close())
	}
	w.database, w.Manifest.Messages = database, checked.Messages
	return func() error { return errors.Join(database.Close(), scratch.Close()) }, nil
}

// save writes the backup to a file and reads it back, or to standard output if the file is nil.
func (w *wholeBackup) save(ctx context.Context, file *backups.File, dataFolder string) (size int64, err error) {
	show := cli.NewProgress()
	defer show.Clear()
	sum := sha256.New()
	count := &cli.Counter{Tell: func(n int64) { size = n; show.Line("saving the backup: %s", status.Size(n)) }}
	to := io.Writer(os.Stdout)
	if file != nil {
		to = file
	}
	if err := whole.Write(io.MultiWriter(untilDone{ctx}, to, sum, count), w.Manifest, w.Files, w.database, w.keys); err != nil || file == nil {
		return size, err
	}
	if err := readBack(file.File, sum.Sum(nil)); err != nil {
		return 0, err
	}
	path, err := file.Finish()
	if err != nil {
		return 0, err
	}
	show.Clear()
	fmt.Printf("%s (%s)\n", path, status.Size(size))
	if sameDisk(dataFolder, path) {
		fmt.Fprintln(os.Stderr, "It is on the same disk as the mail, so keep a copy elsewhere.")
	}
	return size, nil
}

// untilDone is a writer that keeps nothing, and fails once its context has ended.
type untilDone struct{ ctx context.Context }

// Write implements io.Writer.
func (u untilDone) Write(p []byte) (int, error) { return len(p), u.ctx.Err() }

// readBack returns an error unless the disk has a file with the given SHA-256.
func readBack(f *os.File, want []byte) error {
	if err := f.Sync(); err != nil {
		return err
	}
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // otherwise the kernel answers from its cache
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, 1<<62)); err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), want) {
		return fmt.Errorf("the disk of %s returns other bytes than were written: replace it", filepath.Dir(f.Name()))
	}
	return nil
}

func (w *wholeBackup) printMissing() {
	if len(w.Manifest.Missing) > 0 {
		fmt.Fprintln(os.Stderr, "Not in the backup:")
	}
	for _, m := range w.Manifest.Missing {
		fmt.Fprintf(os.Stderr, "  %s (%s)\n", terminal.Text(m.What), terminal.Text(m.Why))
	}
	if w.keys == nil {
		fmt.Fprintln(os.Stderr, "The backup is not encrypted. To save secrets, use --recipient, or the key of holdmail setup --backups.")
	}
}
