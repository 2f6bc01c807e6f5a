package guide

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// backups asks where the nightly backups go.
func (d *dialogue) backups(ctx context.Context, s state) error {
	d.heading("Where do backups go?")
	if s.inContainer {
		d.say("A cron job on the host makes the backups of a container: see docs/docker.md.")
		return nil
	}
	if !s.hasTimer {
		d.say("Nightly backups need the system service. docs/backup.md shows how to make them with cron.")
		return nil
	}
	question := "Folder on another disk, such as /mnt/usb/backups (Enter skips):"
	if s.nightly.Folder != "" {
		d.say("Nightly backups go to %s.", s.nightly.Folder)
		question = "Another folder (Enter keeps this one):"
	}
	args, err := d.backupCommand(ctx, question)
	if args == nil {
		return err
	}
	d.lackedKey = d.lackedKey || s.nightly.Keys == nil
	return d.step(ctx, args...)
}

// backupCommand asks for a folder, and returns nil if the user skips.
func (d *dialogue) backupCommand(ctx context.Context, question string) ([]string, error) {
	for {
		folder, err := d.ask(ctx, question, func(answer string) error {
			if !filepath.IsAbs(answer) {
				return errors.New("want a path that begins with /")
			}
			return nil
		})
		if folder == "" {
			return nil, err
		}
		args := []string{"setup", "--backups", folder}
		if !paths.OnSystemDisk(paths.Resolve(folder)) {
			return args, nil
		}
		yes, err := d.confirm(ctx, "That is on the system disk, and would be lost with it. Use it anyway?", false)
		if err != nil {
			return nil, err
		}
		if yes {
			return append(args, "--same-disk"), nil
		}
	}
}
