package backupcmd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
)

// addMail copies the mail and verifies the copy, because this machine cannot read it once it is encrypted. The caller
// calls done after saving the backup.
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
		return nil, errors.Join(fmt.Errorf("%w: %w", errNotRestorable, err), scratch.Close())
	}
	waiting, err := bolt.ReadWaiting(scratch.Path(), clock.System{}, 0, "") // only for the store's id, which rotation needs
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
	count := &cli.Counter{Tell: func(n int64) { size = n; show.Line("saving the backup: %s", status.Size(n)) }}
	to := io.Writer(os.Stdout)
	if file != nil {
		to = file
	}
	if err := whole.Write(io.MultiWriter(untilDone{ctx}, to, sum, count), w.Manifest, w.Files, w.database, w.keys); err != nil || file == nil {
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
	fmt.Printf("%s (%s)\n", path, status.Size(size))
	if w.keys == nil {
		cli.WarnIfReadable(path)
	}
	cli.WarnIfInMemory(path, "the backup")
	if paths.SameDisk(dataFolder, path) {
		fmt.Fprintln(os.Stderr, "It is on the same disk as the mail, so keep a copy elsewhere.")
	}
	return size, nil
}

// untilDone is a writer that discards its input, and fails once its context has ended. In an io.MultiWriter it makes a
// copy interruptible.
type untilDone struct{ ctx context.Context }

// Write implements io.Writer.
func (u untilDone) Write(p []byte) (int, error) { return len(p), u.ctx.Err() }

func (w *wholeBackup) printMissing() {
	fmt.Fprintln(os.Stderr, identityAdvice) // before the list, which firstBackup repeats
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
