package backupcmd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

// wholeFlags are the flags of holdmail backup for whole backups.
type wholeFlags struct {
	Whole       bool     `help:"Save the settings, owners, certificates and the onion key as well. Secrets are saved only with encryption."`
	Recipient   []string `xor:"key" placeholder:"KEY" help:"Encrypt a whole backup for this public key of the tool age; the default is the key from holdmail setup --backups."`
	Unencrypted bool     `xor:"key" help:"Make a whole backup without encryption. It omits all secrets."`
	ServiceDir  string   `placeholder:"FOLDER" help:"Folder with the key of the onion address, if /etc/tor/torrc does not name it."`
	Nightly     bool     `xor:"key" help:"Make the whole backup that holdmail setup --backups has configured, as the timer does."`

	keys []wholebackup.PublicKey // the keys from Recipient, or from holdmail setup --backups
}

// publicKeys parses the values of --recipient. The parser of the command line does not, because a wrong key in a crontab is
// a failed backup, which must be recorded.
func publicKeys(recipients []string) (keys []wholebackup.PublicKey, err error) {
	for _, text := range recipients {
		var key wholebackup.PublicKey
		if err := key.UnmarshalText([]byte(text)); err != nil {
			return nil, fmt.Errorf("--recipient: %w", err)
		}
		keys = append(keys, key)
	}
	return keys, wholebackup.CheckKeys(keys)
}

func (f wholeFlags) given() bool {
	return f.Whole || f.Recipient != nil || f.Unencrypted || f.ServiceDir != "" || f.Nightly
}

// asNightly returns the backup that the timer makes.
func (b Backup) asNightly() (Backup, error) {
	n, err := recovery.ReadNightly()
	if errors.Is(err, fs.ErrNotExist) || err == nil && n.Folder == "" {
		return b, errors.New("nightly backups are not set up: run " + installed.How().SetUp("setup --backups FOLDER"))
	}
	if err != nil {
		return b, err
	}
	b.File = n.Folder
	b.Keep = n.Keep
	b.keys = n.Keys
	return b, n.CheckDisk()
}

// wholeBackup is a whole backup that is ready to be written.
type wholeBackup struct {
	recovery.Content
	keys     []wholebackup.PublicKey
	database io.ReadSeeker  // nil if there is none
	store    storage.Origin // the store that the database comes from; zero without a database
	lacks    error          // why a file that the relay needs is missing, other than the onion key
	// lostOnion is the relay's onion name if earlier backups have its key, and this one lacks it.
	lostOnion string
}

// saveWhole writes a whole backup. If a file of the relay cannot be read, it writes the rest, removes no old backup, and
// returns an error.
func (b Backup) saveWhole(ctx context.Context, found foundRelay, version cli.Version) (err error) {
	relay, err := findWhole(ctx, b.ServiceSettings, found.socket)
	if err != nil {
		return err
	}
	w, err := b.gather(relay, version)
	if err != nil {
		return err
	}
	var file *backups.File
	series := recovery.Series(w.Manifest.Installation, w.keys != nil)
	if b.File != "-" {
		if file, err = backups.CreateInSeries(b.File, series); err != nil {
			return err
		}
		defer file.Close()
	}
	if err := w.addNumber(relay.Config.DataFolder, file); err != nil {
		return err
	}
	done, err := w.addMail(ctx, found, relay)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	defer func() { err = errors.Join(err, done()) }()
	first := w.noteStore(relay.Config.DataFolder, file)
	size, err := w.save(ctx, file, relay.Config.DataFolder)
	if err != nil {
		return cli.Interrupted(ctx, fmt.Errorf("saving the backup: %w", err))
	}
	if file == nil {
		takeNumber(relay.Config.DataFolder, nil)
	}
	w.printMissing(relay.Config)
	if name := w.Manifest.Onion; name != "" {
		if err := (recovery.SavedKeys{Folder: relay.Config.DataFolder}).Add(name); err != nil {
			w.lacks = errors.Join(w.lacks, fmt.Errorf("recording that it has the onion key: %w", err))
		}
	}
	if w.lostOnion != "" && b.Keep > 0 {
		w.lacks = errors.Join(w.lacks, b.rotateWithoutKey(w, relay.Config.DataFolder, series, first))
	}
	if err := errors.Join(w.NoOnionKey, w.lacks); err != nil {
		return fmt.Errorf("the backup is saved, but it is incomplete: %w", err)
	}
	if err := backupstate.Record(relay.Config.DataFolder, status.Backup{Time: w.Manifest.Time, Bytes: size}, w.Manifest.Onion); err != nil {
		return fmt.Errorf("the backup is complete, but holdmail status will not show it: %w", err)
	}
	if b.Keep > 0 {
		return rotateWhole(b.File, series, first, 0, b.Keep)
	}
	return nil
}

// rotateWithoutKey rotates only the backups that were made since the onion key was lost. It always returns an error, which
// tells the owner.
func (b Backup) rotateWithoutKey(w *wholeBackup, dataFolder, series string, first int) error {
	lost := fmt.Errorf("earlier backups contain the key of %s, so none is removed: put the key back (see docs/tor.md), "+
		"or give the address up with %s", w.lostOnion, installed.How().Command("config set HOLDMAIL_ONION_NAME=<new name>"))
	if w.lacks != nil {
		return lost
	}
	keyless, err := recovery.SavedKeys{Folder: dataFolder}.LacksFrom(w.lostOnion, w.Manifest.LastNumber())
	if err != nil {
		return errors.Join(lost, err)
	}
	return errors.Join(lost, rotateWhole(b.File, series, first, keyless, b.Keep))
}

// gather reads everything except the mail.
func (b Backup) gather(relay wholeRelay, version cli.Version) (w *wholeBackup, err error) {
	switch {
	case relay.invalid != nil:
		return nil, fmt.Errorf("a backup with these settings could not be restored: %w", relay.invalid)
	case relay.managed && paths.Exists(relay.service.Service().DropInFile(installed.UnfinishedDropIn)):
		return nil, errors.New("a restore is not finished: run holdmail restore again")
	case relay.Config.Engine == "bolt" && !server.HasMail(relay.Config):
		return nil, fmt.Errorf("there is no mail in %s: mount its disk, or start the relay once", relay.Config.DataFolder)
	}
	w = &wholeBackup{keys: b.keys}
	if relay.System {
		n, err := recovery.ReadNightly()
		if w.keys == nil && !b.Unencrypted {
			w.keys = n.Keys
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
		relay.UseOnionFolder(n.Onion)
	}
	relay.UseOnionFolder(b.ServiceDir)
	w.Content, w.lacks = relay.Gather(w.keys != nil)
	m := &w.Manifest
	name := recovery.OnionAddress(relay.Config)
	if w.keys != nil && m.Onion != name && (recovery.SavedKeys{Folder: relay.Config.DataFolder}).Has(name) {
		w.lostOnion = name
		m.Missing = append(m.Missing, wholebackup.Missing{What: "the onion address", Why: "restore an earlier backup first, which has its key"})
	}
	m.Time = time.Now().Truncate(time.Second)
	m.Version = string(version)
	m.Host, _ = os.Hostname() // only helps to tell backups apart
	m.DataID, m.Installation, err = recovery.Identify(relay.Config.DataFolder)
	return w, err
}

// addMail copies the mail and verifies the copy, because this machine cannot read it once it is encrypted. The caller
// calls done after saving the backup.
func (w *wholeBackup) addMail(ctx context.Context, found foundRelay, relay wholeRelay) (done func() error, err error) {
	if engine := relay.Config.Engine; engine != "bolt" {
		why := "it is in memory only"
		if engine == "redis" {
			why = "it is in Redis, with webhook deliveries and policies: back up the Redis server as well"
		}
		w.Manifest.Missing = append(w.Manifest.Missing, wholebackup.Missing{What: "the mail", Why: why})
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
		return nil, errors.Join(fmt.Errorf("%w: %w", errNotRestorable, err), scratch.Close())
	}
	waiting, err := bolt.ReadWaiting(scratch.Path(), clock.System{}, 0, "") // rotation needs the store's id
	if err != nil {
		return nil, errors.Join(err, scratch.Close())
	}
	w.store = waiting.Origin
	database, err := scratch.Open()
	if err != nil {
		return nil, errors.Join(err, scratch.Close())
	}
	w.database = database
	w.Manifest.Messages = checked.Messages
	return func() error { return errors.Join(database.Close(), scratch.Close()) }, nil
}

// save writes the backup to a file and reads it back, or to standard output if the file is nil.
func (w *wholeBackup) save(ctx context.Context, file *backups.File, dataFolder string) (size int64, err error) {
	show := cli.NewProgress()
	defer show.Clear()
	sum := sha256.New()
	count := &cli.Counter{Tell: func(n int64) { size = n; show.Line("saving the backup: %s", spelling.SizeText(n)) }}
	to := io.Writer(os.Stdout)
	if file != nil {
		to = file
	}
	if err := wholebackup.Write(io.MultiWriter(untilDone{ctx}, to, sum, count), w.Manifest, w.Files, w.database, w.keys); err != nil || file == nil {
		return size, err
	}
	if err := file.ReadBack(sum.Sum(nil)); err != nil {
		return 0, err
	}
	takeNumber(dataFolder, file)
	path, err := file.Finish()
	if err != nil {
		return 0, err
	}
	show.Clear()
	fmt.Printf("%s (%s)\n", path, spelling.SizeText(size))
	if w.keys == nil {
		cli.WarnIfReadable(path)
	}
	cli.WarnIfInMemory(path, "the backup")
	adviseOnDisk(dataFolder, path)
	return size, nil
}

// untilDone is a writer that discards its input, and fails once its context has ended. In an io.MultiWriter it makes a
// copy interruptible.
type untilDone struct{ ctx context.Context }

// Write implements io.Writer.
func (u untilDone) Write(p []byte) (int, error) { return len(p), u.ctx.Err() }

func (w *wholeBackup) printMissing(c config.Config) {
	advise(userAdvice(c))
	if len(w.Manifest.Missing) > 0 {
		fmt.Fprintln(os.Stderr, notInBackup)
	}
	for _, m := range w.Manifest.Missing {
		fmt.Fprintf(os.Stderr, "  %s (%s)\n", terminal.Text(m.What), terminal.Text(m.Why))
	}
	if w.keys == nil {
		advise("The backup is not encrypted. To save secrets, use --recipient" + forService(", or the key of holdmail setup --backups", "") + ".")
	}
}

// forService returns advice that needs the machine's service, or the alternative if the relay is known to be installed otherwise.
func forService(advice, otherwise string) string {
	if how := installed.How(); how != "" && how != status.SystemService {
		return otherwise
	}
	return advice
}
