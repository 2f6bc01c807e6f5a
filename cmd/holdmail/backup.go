package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// backup saves a copy of the mail of the relay on this machine.
type backup struct {
	File string `arg:"" optional:"" default:"." help:"New file, or - for standard output. In a folder, which is the present one by default, the backup gets the next number."`
	Keep uint   `placeholder:"NUMBER" help:"Remove the oldest backups from the folder, so that this many are left."`
	wholeFlags
	relaySocket
}

// Run makes a backup, whether the relay is running or not.
func (b backup) Run(ctx context.Context) (err error) {
	if b.Nightly {
		if b, err = b.asNightly(); err != nil {
			return err
		}
	}
	if b.File == "-" && cli.IsTerminal(os.Stdout) {
		return errors.New("a backup is not for a terminal: redirect the output, or name a file")
	}
	if info, err := os.Stat(b.File); b.Keep > 0 && (err != nil || !info.IsDir()) {
		return fmt.Errorf("--keep is for a folder, and there is no folder %s", b.File) // its disk may be missing
	}
	relay, err := b.findRelay(ctx)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if b.File != "-" && (sameFile(relay.folder, b.File) || sameFile(relay.folder, filepath.Dir(b.File))) {
		return fmt.Errorf("%s has the mail itself, and would be lost together with it: choose another folder, and best another disk", relay.folder)
	}
	if b.given() {
		return b.saveWhole(ctx, relay)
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

func (b backup) save(ctx context.Context, relay foundRelay, to *backups.File) error {
	bytes, err := relay.copyTo(ctx, to)
	if err != nil {
		return err
	}
	path, err := to.Finish()
	if err != nil {
		return fmt.Errorf("saving the backup: %w", err)
	}
	fmt.Printf("%s (%s)\n", path, status.Size(bytes))
	if sameDisk(relay.folder, path) {
		fmt.Fprintln(os.Stderr, "It is on the same disk as the mail, so keep a copy elsewhere.")
	}
	printMissing(relay.folder, b.EnvFile)
	if err := relay.saved(ctx, bytes); err != nil {
		return err
	}
	if b.Keep > 0 {
		return to.Keep(int(b.Keep))
	}
	return nil
}

// print writes the backup to standard output.
func (b backup) print(ctx context.Context, relay foundRelay) error {
	bytes, err := relay.copyTo(ctx, os.Stdout)
	if err != nil {
		return err
	}
	printMissing(relay.folder, b.EnvFile)
	return relay.saved(ctx, bytes)
}

// foundRelay is a relay on this machine.
type foundRelay struct {
	folder string        // with its data; "" if that is in memory
	socket string        // "" if the relay is not running
	config config.Config // if it is not running
}

// findRelay finds the relay that is running, or the mail of one that is not.
func (s relaySocket) findRelay(ctx context.Context) (foundRelay, error) {
	sockets := s.sockets()
	relay, err := askRelay(ctx, sockets, func(ctx context.Context, socket string) (foundRelay, error) {
		relay := foundRelay{socket: socket}
		status, err := control.Status(ctx, socket)
		if file := status.Store.File; file != "" {
			relay.folder = filepath.Dir(file)
		}
		return relay, err
	})
	if s.Socket == "" && (len(sockets) == 0 || errors.Is(err, errNoRelay)) {
		c, err := s.stoppedRelay()
		return foundRelay{folder: c.DataFolder, config: c}, err
	}
	return relay, err
}

// copyTo writes a copy of the mail, and returns its size.
func (r foundRelay) copyTo(ctx context.Context, to io.Writer) (bytes int64, err error) {
	show := cli.NewProgress()
	defer show.Clear()
	mail, err := r.copy(ctx, func(n int64) { show.Line("copying the mail: %s", status.Size(n)) })
	if err != nil {
		return 0, cli.Interrupted(ctx, err)
	}
	defer mail.Close()
	defer context.AfterFunc(ctx, func() { mail.Close() })()
	count := &cli.Counter{Tell: func(n int64) { show.Line("saving the copy: %s", status.Size(n)) }}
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
	return appliance.StoppedBackup(ctx, r.config, copied)
}

// saved records for holdmail status that a backup is complete.
func (r foundRelay) saved(ctx context.Context, bytes int64) (err error) {
	if r.socket != "" {
		err = control.BackupSaved(ctx, r.socket, bytes)
	} else {
		err = appliance.RecordBackup(r.config, bytes)
	}
	if err != nil {
		return fmt.Errorf("the backup is complete, but holdmail status will not show it: %w", err)
	}
	return nil
}
