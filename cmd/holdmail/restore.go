package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/storage/bolt"
)

// restore puts a backup in the place of a relay's mail.
type restore struct {
	File   string `arg:"" help:"Backup, as holdmail backup has made it."`
	DryRun bool   `help:"Check the backup and say what would come back, but change nothing."`
	serviceSettings
}

// Run checks the backup before it changes anything. It never removes the mail that is there.
func (r restore) Run(ctx context.Context) (err error) {
	c, err := r.stoppedRelay()
	if err != nil {
		return err
	}
	prepared, err := appliance.PrepareRestore(ctx, c, r.File)
	if errors.Is(err, bolt.ErrInUse) {
		return fmt.Errorf("%w: stop the relay first (systemctl stop holdmail)", err)
	}
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	defer func() { err = errors.Join(err, prepared.Close()) }()
	printRestoration(prepared)
	if r.DryRun {
		return nil
	}
	kept, err := prepared.Replace()
	if err != nil {
		return err
	}
	fmt.Printf("restored in %s; start the relay now\n", c.DataFolder)
	if kept != "" {
		fmt.Printf("The mail that was there is in %s. Remove that file when you no longer need it.\n", kept)
	}
	return nil
}

// printRestoration says what a restore brings back, and what it takes away.
func printRestoration(r *bolt.Restoration) {
	fmt.Printf("messages in the backup: %d (%s)\n", r.Held.Messages, status.Size(r.Held.Bytes))
	if !r.Taken.IsZero() {
		fmt.Printf("time of the backup: %s\n", r.Taken.Local().Format(time.DateTime))
	}
	for _, kind := range r.Counts[1:] { // the first are the messages
		fmt.Printf("%s in the backup: %d\n", kind.Name, kind.Records)
	}
	if !r.Known {
		fmt.Println("All messages that were removed after the backup come back. Nothing here says which they are.")
		return
	}
	fmt.Printf("messages that come back, because they were removed after the backup: %d\n", len(r.Returning))
	for _, m := range r.Returning {
		fmt.Printf("  %s  %s  %d bytes\n", m.ID, m.Received.Local().Format(time.DateTime), m.Bytes)
	}
	if r.Newer > 0 {
		fmt.Printf("messages that arrived after the backup, and are not in it: %d\n", r.Newer)
	}
}
