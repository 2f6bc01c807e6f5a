package datacmd

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/systemd"
)

// DataUnit returns the drop-in that lets the relay keep its mail in a folder, or "" if it needs none. It returns an error
// if the disk is not mounted: the folder may be missing, but its parent must exist.
func DataUnit(ctx context.Context, folder string) (dropInText string, err error) {
	if IsServiceData(folder) {
		return "", nil
	}
	disk, err := mountPoint(ctx, folder)
	if err != nil {
		return "", err
	}
	return folderUnit(folder, disk) + installed.WantsMount(ctx, disk), nil
}

// mountPoint returns where the disk of a folder is mounted.
func mountPoint(ctx context.Context, folder string) (string, error) {
	present := folder
	if !paths.Exists(folder) {
		present = filepath.Dir(folder)
	}
	disk, err := findMount(ctx, "TARGET", "--target", present)
	if err != nil || !paths.Exists(present) {
		return "", fmt.Errorf("%s does not exist: mount the disk first", present)
	}
	// An unmounted disk looks like a plain folder, so look for a line in /etc/fstab between the folder and its current
	// mount.
	for point := paths.Resolve(folder); len(point) > len(disk); point = filepath.Dir(point) {
		if _, err := findMount(ctx, "TARGET", "--fstab", "--mountpoint", point); err == nil {
			return "", fmt.Errorf("/etc/fstab has a disk for %s that is not mounted: mount the disk first", point)
		}
	}
	return disk, nil
}

// findMount returns a column of findmnt for the mount that its other arguments select.
func findMount(ctx context.Context, column string, selection ...string) (string, error) {
	args := append([]string{"--noheadings", "--list", "--first-only", "--direction", "backward", "--output", column}, selection...)
	findmnt := exec.CommandContext(ctx, "findmnt", args...)
	findmnt.Env = append(findmnt.Environ(), "LC_ALL=C.UTF-8") // or it escapes letters beyond ASCII
	out, err := findmnt.Output()
	return strings.TrimSuffix(string(out), "\n"), err
}

// folderUnit returns a drop-in that lets the relay write to a folder. It gives the folder to the relay's user at each
// start, because the disk may come from another machine. If the disk is not mounted, the relay must wait instead of creating
// an empty store below the mount point. The last command then alerts its owner, and must run without the folder.
func folderUnit(folder, disk string) string {
	text := "# By holdmail setup --data\n[Service]\n"
	if disk != "/" {
		text += "ExecStartPre=+mountpoint " + systemd.Quote(disk) + "\n"
	}
	return text + "ExecStartPre=+chown --recursive --reference=" + installed.StateFolder() + " " + systemd.Quote(folder) + "\n" +
		"BindPaths=" + systemd.QuotePath("-"+folder) + "\n" +
		alertLine +
		"ProtectHome=tmpfs\n"
}

const alertLine = "ExecStopPost=-holdmail serve --after-stop\n"
