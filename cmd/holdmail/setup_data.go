package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/systemd"
)

const (
	dataDropIn  = "/etc/systemd/system/holdmail.service.d/data.conf"
	serviceData = "/var/lib/private/holdmail" // where systemd keeps the data of the service
	dataSetting = "HOLDMAIL_DATA"
)

// plainPath matches the paths that mean the same in a unit, in a settings file and in a shell.
var plainPath = regexp.MustCompile(`^/[A-Za-z0-9/._+-]+$`)

// moveMail makes the relay keep its mail in another folder. It copies the mail there while the relay
// is stopped, and leaves the old copy. If the relay does not start there, it returns to the old one.
func moveMail(ctx context.Context, folder, envFile string) (err error) {
	folder = filepath.Clean(folder)
	if !plainPath.MatchString(folder) {
		return errors.New("--data: want an absolute path of letters, digits and the characters ._+-")
	}
	settings := durable.TextFile{Path: envFile}
	text, err := settings.Read()
	if err != nil {
		return err
	}
	old := dataFolder(text)
	if old == folder {
		return fmt.Errorf("the mail is in %s already", folder)
	}
	unit, err := dataUnit(ctx, folder)
	if err != nil {
		return err
	}
	if err := cli.Run(ctx, "systemctl", "stop", "holdmail"); err != nil {
		return err
	}
	defer func() {
		// The relay must run again, also after Ctrl-C.
		err = errors.Join(err, cli.Run(context.WithoutCancel(ctx), "systemctl", "start", "holdmail"))
	}()
	copied, err := copyMail(ctx, old, folder)
	if err != nil {
		return err
	}
	if err := useFolder(ctx, settings, folder, unit); err != nil {
		return err
	}
	fmt.Println("the relay keeps its mail in", folder)
	if copied {
		fmt.Printf("The old copy is still in %s. It gets no new mail. You can remove it.\n", old)
	}
	return nil
}

// dataUnit returns the drop-in that lets the relay keep its mail in a folder. It returns an error if the disk is not
// there: the folder may be missing, but not the one that it is in.
func dataUnit(ctx context.Context, folder string) (dropInText string, err error) {
	disk, err := mountPoint(ctx, folder)
	if err != nil {
		return "", err
	}
	return folderUnit(folder, disk), nil
}

// mountPoint returns where the disk of a folder is mounted. The folder may be missing, but not the one
// that it is in.
func mountPoint(ctx context.Context, folder string) (string, error) {
	if !cli.Exists(folder) {
		folder = filepath.Dir(folder)
	}
	out, err := exec.CommandContext(ctx, "findmnt", "--noheadings", "--list", "--first-only", "--output", "TARGET", "--target", folder).Output()
	if err != nil {
		return "", fmt.Errorf("%s is not there: mount the disk first", folder)
	}
	return strings.TrimSpace(string(out)), nil
}

// dataFolder returns where the service keeps its mail, according to the text of its settings file.
func dataFolder(settings string) string {
	folder := ""
	for _, variable := range config.Variables(settings) {
		if value, ok := strings.CutPrefix(variable, dataSetting+"="); ok {
			folder = value
		}
	}
	return cmp.Or(folder, serviceData)
}

// copyMail copies everything in the old folder, unless the new one has the mail of a relay and the
// old one has none. The new folder appears only once it is complete and on the disk.
func copyMail(ctx context.Context, old, folder string) (copied bool, err error) {
	if !cli.Exists(filepath.Join(old, config.DatabaseName)) {
		return false, os.MkdirAll(folder, 0o700)
	}
	if cli.Exists(filepath.Join(folder, config.DatabaseName)) {
		return false, fmt.Errorf("there is mail in %s and in %s: move one %s away first", old, folder, config.DatabaseName)
	}
	incomplete := folder + ".incomplete"
	defer func() { err = errors.Join(err, os.RemoveAll(incomplete)) }()
	if err := os.RemoveAll(incomplete); err != nil {
		return false, err
	}
	fmt.Println("copying the mail to", folder)
	if err := cli.Run(ctx, "cp", "--archive", old, incomplete); err != nil {
		return false, err
	}
	if err := cli.Run(ctx, "sync", "--file-system", incomplete); err != nil {
		return false, err
	}
	if err := os.Rename(incomplete, folder); errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.ENOTEMPTY) {
		return false, fmt.Errorf("%s is not empty: name a new folder, such as %s", folder, filepath.Join(folder, "holdmail"))
	} else if err != nil {
		return false, err
	}
	return true, durable.SyncNames(filepath.Dir(folder)) // before the relay uses the folder
}

// useFolder starts the relay with another data folder. If the relay does not start, useFolder undoes
// the change.
func useFolder(ctx context.Context, settings durable.TextFile, folder, dropIn string) error {
	ctx = context.WithoutCancel(ctx) // the relay may take mail from now on
	unit := durable.TextFile{Path: dataDropIn}
	oldSettings, errSettings := settings.Read()
	oldUnit, errUnit := unit.Read()
	if err := errors.Join(errSettings, errUnit); err != nil {
		return err
	}
	err := errors.Join(
		unit.Replace(dropIn),
		settings.Replace(config.SetVariable(oldSettings, dataSetting, folder)),
		cli.Run(ctx, "systemctl", "daemon-reload"),
	)
	if err == nil {
		err = cli.Run(ctx, "systemctl", "start", "holdmail")
	}
	// Ctrl-C ends systemctl, but not the start.
	if err == nil || cli.Run(ctx, "systemctl", "is-active", "--quiet", "holdmail") == nil {
		return nil
	}
	return errors.Join(
		fmt.Errorf("the relay does not start with its mail in %s, so its mail stays where it was; see journalctl -u holdmail: %w", folder, err),
		cli.Run(ctx, "systemctl", "stop", "holdmail"),
		restoreUnit(unit, oldUnit),
		settings.Replace(oldSettings),
		cli.Run(ctx, "systemctl", "daemon-reload"),
	)
}

// restoreUnit puts the old text of a drop-in back. "" means that there was none.
func restoreUnit(unit durable.TextFile, old string) error {
	if old == "" {
		return os.Remove(unit.Path)
	}
	return unit.Replace(old)
}

// folderUnit returns a drop-in that lets the relay write to a folder. The relay's user may have another
// number after each start, so systemd gives it the folder each time. If the disk is not mounted, the
// relay must wait, and not begin an empty store below the mount point.
func folderUnit(folder, disk string) string {
	text := "# By holdmail setup --data\n[Service]\n"
	if disk != "/" {
		text += "ExecStartPre=+mountpoint " + systemd.Quote(disk) + "\n"
	}
	return text + "ExecStartPre=+chown --recursive --reference=" + serviceData + " " + systemd.Quote(folder) + "\n" +
		"BindPaths=" + systemd.QuotePath(folder) + "\n" +
		"ProtectHome=tmpfs\n"
}
