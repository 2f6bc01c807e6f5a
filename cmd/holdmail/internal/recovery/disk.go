package recovery

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/lazy"
)

// MountPoint returns where the disk of a folder is mounted. For a missing folder, that is the disk that it would be on.
func MountPoint(folder string) string {
	folder, _ = resolve(folder)
	for folder != "/" && !isMountPoint(folder) {
		folder = filepath.Dir(folder)
	}
	return folder
}

// Resolved returns the absolute form of a path, without links as far as it exists.
func Resolved(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return filepath.Join(resolve(path))
}

// resolve returns the innermost folder of a path that exists, without links, and the rest of the path.
func resolve(path string) (existing, rest string) {
	path, _ = filepath.Abs(path) // "" if the present folder is gone
	for ; filepath.IsAbs(path) && path != "/"; path, rest = filepath.Dir(path), filepath.Join(filepath.Base(path), rest) {
		if _, err := os.Stat(path + "/."); err != nil { // the dot makes systemd mount a disk on demand
			continue
		}
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			return resolved, rest
		}
	}
	return "/", rest
}

func isMountPoint(folder string) bool {
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, folder, 0, 0, &x) == nil && x.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return x.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
	}
	var own, parent unix.Stat_t // before Linux 5.8
	return unix.Stat(folder, &own) == nil && unix.Stat(filepath.Dir(folder), &parent) == nil && own.Dev != parent.Dev
}

var (
	diskPath   = lazy.Regexp(`^/(mnt|media|srv)/`)
	systemPath = lazy.Regexp(`^/(bin|boot|dev|etc|home|lib[^/]*|opt|proc|root|run|sbin|snap|sys|tmp|usr|var)(/|$)`)
	sharedPath = lazy.Regexp(`^/(dev|proc|run|sys|tmp|var/tmp)(/|$)`)
)

// forData reports whether a folder without links is where people keep data, and where no program looks for settings or code.
func forData(folder string) bool {
	return diskPath().MatchString(folder) || !systemPath().MatchString(folder) && MountPoint(folder) != "/"
}
