package sendcmd

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// expandPatterns does for the values of --attach what the shells of Windows leave to each program. It replaces a leading ~
// by the home folder, and a path with * or ? by the files that it matches, in the order of their names. Windows file names
// cannot contain either character. Brackets stay as they are, because a name may have them.
func expandPatterns(typed []string) (files []string, err error) {
	for _, path := range typed {
		if rest, ok := strings.CutPrefix(path, "~"); ok && rest != "" && os.IsPathSeparator(rest[0]) {
			if _, err := os.Stat(path); err != nil {
				home, err := os.UserHomeDir()
				if err != nil {
					return nil, fmt.Errorf("replacing ~: %w; write the full path", err)
				}
				path = home + rest
			}
		}
		found, err := matches(path, false)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("no file matches %s", path)
		}
		files = append(files, found...)
	}
	return files, nil
}

// matches returns the files, or the folders, that a pattern matches. A path without a wildcard stands for itself.
func matches(pattern string, folders bool) (found []string, err error) {
	if !strings.ContainsAny(pattern[len(filepath.VolumeName(pattern)):], "*?") { // a volume may begin with \\?\
		return []string{pattern}, nil
	}
	parents, err := matches(filepath.Dir(pattern), true)
	if err != nil {
		return nil, err
	}
	name := namePattern(filepath.Base(pattern))
	for _, parent := range parents {
		entries, err := os.ReadDir(parent)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			path := filepath.Join(parent, entry.Name())
			if name.MatchString(entry.Name()) && !isHidden(entry) && isFolder(path) == folders {
				found = append(found, path)
			}
		}
	}
	return found, nil
}

// namePattern ignores case. On Windows, *.* also matches a name without a dot.
func namePattern(pattern string) *regexp.Regexp {
	if pattern == "*.*" {
		pattern = "*"
	}
	quoted := regexp.QuoteMeta(strings.ToValidUTF8(pattern, "?"))
	return regexp.MustCompile(`(?is)^` + strings.NewReplacer(`\*`, `.*`, `\?`, `.`).Replace(quoted) + `$`)
}

func isFolder(path string) bool {
	stat, err := os.Stat(path)
	return err == nil && stat.IsDir()
}

// isHidden reports whether Explorer hides a file, such as Thumbs.db. The user does not mean to send it.
func isHidden(entry fs.DirEntry) bool {
	stat, err := entry.Info()
	if err != nil {
		return false
	}
	attributes, ok := stat.Sys().(*syscall.Win32FileAttributeData)
	return ok && attributes.FileAttributes&syscall.FILE_ATTRIBUTE_HIDDEN != 0
}
