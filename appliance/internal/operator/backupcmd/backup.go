package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/backupstate"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// notInBackup heads the list of what a backup lacks. setup --backups looks for it in the log of the unit.
const notInBackup = "Not in the backup:"

// Backup saves a copy of the mail of the relay on this machine.
type Backup struct {
	File string `arg:"" optional:"" default:"." help:"New file, folder, or - for standard output. In a folder, the backup gets the next number. The default is the current folder."`
	Keep uint   `placeholder:"NUMBER" help:"Keep this many backups in the folder, and remove older ones. Backups of another relay or database stay."`
	wholeFlags
	relaycli.RelaySocket
}

// Help is shown below the summary of the command.
func (Backup) Help() string {
	return `For example, with sudo if the relay is the machine's service:

    holdmail backup mail.db                    # the mail, in a new file
    holdmail backup /mnt/usb/backups --keep 7  # keep only the newest seven
    holdmail backup /mnt/usb/backups --whole   # the settings and keys too

The last one uses the key from "holdmail setup --backups", which sets up nightly backups.`
}

// Run makes a backup, whether the relay is running or not, and records its result for holdmail status and doctor.
func (b Backup) Run(ctx context.Context, version cli.Version) error {
	switch {
	case b.Nightly && (b.File != "." || b.Keep > 0):
		return errors.New("--nightly takes its folder and --keep from holdmail setup --backups: use --whole to choose them yourself")
	case b.File == "-" && b.Keep > 0:
		return errors.New("--keep needs a folder, not standard output")
	case b.File == "-" && cli.IsTerminal(os.Stdout):
		return errors.New("cannot write a backup to a terminal: redirect the output, or name a file")
	}
	if err := b.Candidates().CheckTakenOver(); err != nil && b.Nightly {
		return err
	}
	// A reader that has gone, such as ssh, must cause an error instead of killing the command.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	err := b.run(ctx, version)
	b.record(ctx, err)
	return err
}

func (b Backup) run(ctx context.Context, version cli.Version) (err error) {
	if publicKeyForm().MatchString(b.File) || wholebackup.HasRecoveryKey(b.File) {
		return errors.New("a key cannot be the name of a backup: to encrypt for several keys, write --recipient KEY --recipient KEY")
	}
	if b.keys, err = publicKeys(b.Recipient); err != nil {
		return err
	}
	if b.Nightly {
		if b, err = b.asNightly(); err != nil {
			return err
		}
	}
	info, err := os.Stat(b.File)
	isFolder := err == nil && info.IsDir()
	if b.Keep > 0 && !isFolder {
		return fmt.Errorf("--keep needs a folder, but there is no folder %s: create it, or mount its disk", b.File) // its disk may be missing
	}
	relay, err := findRelay(ctx, b.RelaySocket)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if b.File != "-" && (paths.Same(relay.folder, b.File) || paths.Same(relay.folder, filepath.Dir(b.File))) {
		return fmt.Errorf("%s is the data folder: choose another folder, preferably on another disk", relay.folder)
	}
	if b.given() {
		return b.saveWhole(ctx, relay, version)
	}
	if b.File == "-" {
		return b.print(ctx, relay)
	}
	file, err := backups.Create(b.File)
	if err != nil {
		return err
	}
	defer file.Close()
	return b.save(ctx, relay, file)
}

// save writes the database to a new file. It removes older backups only once the new one is complete.
func (b Backup) save(ctx context.Context, relay foundRelay, to *backups.File) error {
	bytes, err := relay.copyTo(ctx, to)
	if err != nil {
		return err
	}
	takeNumber(relay.folder, to)
	path, err := to.Finish()
	if err != nil {
		return fmt.Errorf("saving the backup: %w", err)
	}
	fmt.Printf("%s (%s)\n", path, spelling.SizeText(bytes))
	cli.WarnIfReadable(path)
	cli.WarnIfInMemory(path, "the backup")
	adviseOnDisk(relay.folder, path)
	printMissing(relay.folder, b.NamedFile())
	if err := relay.saved(ctx, bytes); err != nil {
		return err
	}
	if b.Keep > 0 {
		return rotateDatabases(path, b.Keep)
	}
	return nil
}

// print writes the backup to standard output.
func (b Backup) print(ctx context.Context, relay foundRelay) error {
	bytes, err := relay.copyTo(ctx, os.Stdout)
	if err != nil {
		return err
	}
	takeNumber(relay.folder, nil)
	printMissing(relay.folder, b.NamedFile())
	return relay.saved(ctx, bytes)
}

var publicKeyForm = lazy.Regexp(`(?i)^age1[a-z0-9]{58,}$`)

// foundRelay is a relay on this machine.
type foundRelay struct {
	folder string        // the data folder; "" if the mail is in memory
	socket string        // "" if the relay is not running
	config config.Config // its settings, if it is not running
}

// findRelay finds the running relay, or else the data folder of a stopped one.
func findRelay(ctx context.Context, s relaycli.RelaySocket) (foundRelay, error) {
	sockets := s.Sockets()
	relay, err := relaycli.AskRelay(ctx, sockets, func(ctx context.Context, socket string) (foundRelay, error) {
		relay := foundRelay{socket: socket}
		status, err := control.Status(ctx, socket)
		if file := status.Store.File; file != "" {
			relay.folder = filepath.Dir(file)
		}
		return relay, err
	})
	if s.Socket == "" && (len(sockets) == 0 || errors.Is(err, relaycli.ErrNoRelay)) {
		c, err := s.Candidates().Stopped()
		return foundRelay{folder: c.DataFolder, config: c}, err
	}
	return relay, err
}

// copyTo writes a copy of the mail, and returns its size.
func (r foundRelay) copyTo(ctx context.Context, to io.Writer) (bytes int64, err error) {
	show := cli.NewProgress()
	defer show.Clear()
	mail, err := r.copy(ctx, func(n int64) { show.Line("copying the mail: %s", spelling.SizeText(n)) })
	if err != nil {
		return 0, cli.Interrupted(ctx, err)
	}
	defer mail.Close()
	// io.Copy takes no context, so closing its source is the way to interrupt it.
	defer context.AfterFunc(ctx, func() { mail.Close() })()
	count := &cli.Counter{Tell: func(n int64) { show.Line("saving the copy: %s", spelling.SizeText(n)) }}
	bytes, err = io.Copy(io.MultiWriter(to, count), mail)
	if err != nil {
		return 0, cli.Interrupted(ctx, fmt.Errorf("saving the backup: %w", err))
	}
	return bytes, nil
}

func (r foundRelay) copy(ctx context.Context, copied func(bytes int64)) (io.ReadCloser, error) {
	if r.socket != "" {
		return control.NewBackup(ctx, r.socket, copied)
	}
	return server.StoppedBackup(ctx, r.config, copied)
}

// saved records for holdmail status that a backup is complete.
func (r foundRelay) saved(ctx context.Context, bytes int64) (err error) {
	if r.socket != "" {
		err = control.BackupSaved(ctx, r.socket, bytes)
	} else {
		err = backupstate.Record(r.config.DataFolder, status.Backup{Time: time.Now(), Bytes: bytes}, "")
	}
	if err != nil {
		return fmt.Errorf("the backup is complete, but holdmail status will not show it: %w", err)
	}
	return nil
}

// printMissing lists the files on this machine that a backup of the database lacks. Most contain keys, which should be
// stored apart from the mail.
func printMissing(dataFolder, envFile string) {
	var lines []string
	add := func(what, path string) {
		if paths.Exists(path) {
			lines = append(lines, fmt.Sprintf("  %-22s %s", what, terminal.Line(path)))
		}
	}
	add("settings", envFile)
	entries, _ := os.ReadDir(dataFolder) // what this user cannot read is not this user's to back up
	for _, e := range entries {
		// In a container, the settings and the keys are in the data folder.
		if path := filepath.Join(dataFolder, e.Name()); isWorthSaving(e.Name()) && path != envFile && !slices.Contains(keyFolders(), path) {
			add("data of the relay", path)
		}
	}
	add("key of the onion name", installed.OnionFolder())
	for _, folder := range keyFolders() {
		add("identities and keys", folder)
	}
	if len(lines) > 0 {
		fmt.Fprintf(os.Stderr, notInBackup+"\n%s\nholdmail backup --whole saves the relay's files as well.\n", strings.Join(lines, "\n"))
	}
}

// isWorthSaving reports whether another machine needs a file of the data folder, apart from the database and its copies.
// An unknown file counts, because it may be a list of owners or a certificate.
func isWorthSaving(name string) bool {
	dispensable := slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool { return f.Name == name && !f.Needed })
	return !dispensable && !strings.HasPrefix(name, config.DatabaseName) && !strings.HasPrefix(name, ".")
}

// keyFolders returns the folders with the keys of this user and of the user who called sudo.
func keyFolders() (folders []string) {
	if own, err := os.UserConfigDir(); err == nil {
		folders = append(folders, installed.InVolume(filepath.Join(own, "holdmail"), "config"))
	}
	if home, sudo := installed.SudoHome(); sudo {
		folders = append(folders, filepath.Join(home, ".config", "holdmail"))
	}
	return folders
}

// identityAdvice goes with each whole backup. An identity may be on any computer, and restored mail is useless without it.
const identityAdvice = "No backup has your identity, without which you cannot read your mail. Write down its recovery phrase: holdmail identity show --phrase"

// userFolderText says what else no backup of a relay with the settings c has.
func userFolderText(c config.Config) string {
	const text = "The relay's backups also lack ~/.config/holdmail, which has your contacts and the mail that you have read"
	if c.Webhook.On() {
		return text + ", and on a home computer its key and hooks."
	}
	return text + "."
}

// advise prints what holds for every backup, but only at a terminal: cron would mail it each night.
func advise(text string) {
	if cli.IsTerminal(os.Stderr) {
		fmt.Fprintln(os.Stderr, text)
	}
}

func adviseOnDisk(dataFolder, backup string) {
	if paths.SameDisk(dataFolder, backup) {
		advise("It is on the same disk as the mail, so keep a copy elsewhere.")
	}
}

// userAdvice says what no backup of a relay with the settings c has.
func userAdvice(c config.Config) string {
	return identityAdvice + "\n" + userFolderText(c) + " Back that folder up too."
}

// errNotRestorable begins an error whose details may name mailboxes and hooks.
var errNotRestorable = errors.New("no backup was made, because it could not be restored; run holdmail check")

func (b Backup) kind() status.BackupKind {
	switch {
	case b.Nightly || slices.Contains(strings.Split(os.Getenv("STATE_DIRECTORY"), ":"), recovery.UnitFolder):
		return status.NightlyBackup
	case b.given() && b.Keep > 0:
		return status.RotatingWholeBackup
	case b.given():
		return status.WholeBackup
	case b.Keep > 0:
		return status.RotatingDatabaseBackup
	}
	return status.DatabaseBackup
}

// record tells the relay how the backup has ended, or else writes that to its data folder. It returns no error, because
// the result of the backup matters more, and a user who may not make a backup may not record one either.
func (b Backup) record(ctx context.Context, failure error) {
	run := status.BackupResult{Kind: b.kind()}
	switch {
	case failure == nil:
		run.Succeeded = time.Now()
	case ctx.Err() == nil:
		run.Failed = time.Now()
		run.Cause = causeOf(failure)
	case run.Kind == status.NightlyBackup: // systemd calls that a failure
		run.Interrupted = time.Now()
	default:
		return
	}
	ctx = context.WithoutCancel(ctx)
	relay, err := findRelay(ctx, b.RelaySocket) // it may have started or stopped during the backup
	if errors.Is(err, fs.ErrPermission) || err == nil && relay.socket != "" && control.BackupEnded(ctx, relay.socket, run) == nil {
		return
	}
	_ = recordInFolder(b.dataFolder(ctx, relay), run)
}

// recordInFolder records in the data folder of a relay that is not running how a backup has ended, as
// control.BackupEnded does. It writes nothing where no relay has left a file, such as the mount point of a missing disk.
func recordInFolder(folder string, run status.BackupResult) error {
	inUse := folder != "" && slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool {
		_, err := os.Lstat(filepath.Join(folder, f.Name))
		return f.ByRelay && err == nil
	})
	if !inUse {
		return nil
	}
	return (&backupstate.Results{Folder: folder}).Add(run)
}

// dataFolder returns the data folder of a relay that is stopped, hangs, or is too old to record a result. It returns "" if
// that is unknown.
func (b Backup) dataFolder(ctx context.Context, relay foundRelay) string {
	if b.Socket != "" || relay.socket != "" && relay.folder != "" {
		return relay.folder
	}
	if b.given() {
		if whole, _ := findWhole(ctx, b.ServiceSettings, relay.socket); whole.Config.DataFolder != "" {
			return whole.Config.DataFolder
		}
	}
	c, _ := b.Candidates().Stopped() // has the data folder even if a value is wrong
	return c.DataFolder
}

// causeOf returns the text of an error, without the parts that quote settings or name mail.
func causeOf(err error) string {
	switch {
	case errors.Is(err, config.ErrInvalid):
		return "the settings are wrong; run holdmail config check"
	case errors.Is(err, errNotRestorable):
		return errNotRestorable.Error()
	}
	return fmt.Sprintf("%.4096s", err)
}
