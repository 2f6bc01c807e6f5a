// Package paths compares paths, follows their links and mounts, and notices when their files change. It knows no path of a relay.
package paths

import (
	"os"
	"path/filepath"
	"strings"
)

// Exists reports whether a path leads to a file or a folder.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// IsTaken is like Exists, but a link counts even if it leads nowhere.
func IsTaken(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Same reports whether two paths lead to the same existing file or folder.
func Same(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// SameOpen is like Same for open files.
func SameOpen(a, b *os.File) bool {
	infoA, errA := a.Stat()
	infoB, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// Resolve returns the absolute form of a path, without links as far as it exists. It does not follow a link that leads
// nowhere.
func Resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return filepath.Join(SplitExisting(path))
}

// SplitExisting returns the innermost folder of a path that exists, without links, and the rest of the path.
func SplitExisting(path string) (existing, rest string) {
	path, _ = filepath.Abs(path) // "" if the working directory is gone
	for ; filepath.IsAbs(path) && !isRoot(path); path, rest = filepath.Dir(path), filepath.Join(filepath.Base(path), rest) {
		if !Exists(path + "/.") { // the dot makes systemd mount a disk on demand
			continue
		}
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			return resolved, rest
		}
	}
	return filepath.VolumeName(path) + string(filepath.Separator), rest
}

func isRoot(path string) bool { return filepath.Dir(path) == path }

// Below returns the rest of an absolute path that leads through a folder, under whichever name. The rest is "." for the
// folder itself. Both may be missing.
func Below(folder, path string) (rest string, ok bool) {
	if !filepath.IsAbs(path) {
		return "", false
	}
	path, resolved := filepath.Clean(path), Resolve(folder)
	// The outermost match counts, because a link inside the folder may lead back to it.
	for start := path; ; start = filepath.Dir(start) {
		if Same(start, folder) || Resolve(start) == resolved {
			rest, ok = filepath.Join(".", strings.TrimPrefix(path, start)), true
		}
		if isRoot(start) {
			return rest, ok
		}
	}
}

// CutFolder returns the rest of a path whose text begins with a folder. Unlike Below it does not look at the disk, so it
// also works for the paths of another machine.
func CutFolder(folder, path string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(filepath.Clean(path), filepath.Clean(folder)+string(filepath.Separator))
	return rest, ok && folder != ""
}
